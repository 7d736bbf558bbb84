// Small things that several tabs of an object's page use.
import { hrefTo } from "../router.js";
import { Failure, age, html, useLayoutEffect, useNow, useRef, useState } from "../ui.js";

/** Returns `[run, {busy, error}]`; `run(work)` is for a click that asks the server. */
export function useAction() {
  const [state, setState] = useState({});
  const run = async (work) => {
    setState({ busy: true });
    setState(await work().then(() => ({}), (error) => ({ error })));
  };
  return [run, state];
}

/** Asks before something is done. `act(form)` does it; its failure is shown, and its success closes the dialog. */
export function Confirm({ title, verb, danger = false, disabled = false, act, onClose, children }) {
  const dialog = useRef();
  const [run, { busy, error }] = useAction();
  useLayoutEffect(() => dialog.current.showModal(), []);
  const close = () => dialog.current?.close();
  const submit = (event) => {
    event.preventDefault();
    if (!busy) run(() => act(event.target.elements).then(close));
  };
  return html`<dialog ref=${dialog} class="confirm" aria-label=${title} onClose=${onClose}>
    <form class="stack" onSubmit=${submit}>
      <h2>${title}</h2>
      ${children} ${error && html`<${Failure} error=${error} />`}
      <div class="row end">
        <button type="button" onClick=${close}>Cancel</button>
        <button class=${danger ? "primary danger" : "primary"} disabled=${disabled}>${verb}</button>
      </div>
    </form>
  </dialog>`;
}

export const Card = ({ title, children }) => html`<div class="card panel"><h2>${title}</h2>${children}</div>`;

export function Ago({ time }) {
  const now = useNow();
  return time && html`<time datetime=${time} title=${new Date(time).toLocaleString()}>${age(time, now)} ago</time>`;
}

/** Names an object, as a link where the server has its kind. */
export const Link = ({ to }) => html`<a href=${hrefTo(to)}>${to.metadata.name}</a>`;

/** A labelled choice among names. `all` names the choice of none. */
export function Choice({ label, names, value, all, onChoose }) {
  return html`<label class="field">
    <span>${label}</span>
    <select value=${value} onChange=${(event) => onChoose(event.target.value)}>
      ${all && html`<option value="">${all}</option>`}
      ${names.map((name) => html`<option key=${name} value=${name}>${name}</option>`)}
    </select>
  </label>`;
}

export function Switch({ label, on, onSwitch }) {
  return html`<label class="switch"><input type="checkbox" checked=${on} onChange=${(event) => onSwitch(event.target.checked)} /> ${label}</label>`;
}

export const isSecret = (object) => object?.apiVersion === "v1" && object.kind === "Secret";

/** Whether an annotation repeats its whole object, and so a Secret's values too. */
export const repeatsObject = (annotation) => /\/last-(applied|handled)-configuration$/.test(annotation);
