// An object as YAML, and its editor. The server validates: strictly, and on request as a dry run.
import { can, pathOf, request, send, withQuery } from "../api.js";
import { Failure, html, useAsync, useEffect, useRef, useState } from "../ui.js";
import { Differences, differences } from "./differences.js";
import { Switch, isSecret, useAction } from "./parts.js";
import { problemsOf, withVersion, withoutManagedFields, withoutValues } from "./yaml_text.js";

const YAML = "application/yaml";
const ATTEMPTS = 5;
const UNANSWERED = [502, 504];
const MOST_COLOURED = 3000; // lines

const textOf = async (path, signal) => withoutManagedFields(await request(path, { accept: YAML, signal }));

/** Returns `{base, text}`. The object is fetched first, so that it is no newer than the text. */
const draftOf = async (path) => ({ base: await request(path), text: await textOf(path) });

/**
 * Sends a draft. Returns `{fields, warning}`, or `{theirs, current}` where somebody else has changed the object since `base`.
 * A status that has moved on is no conflict, where the update would leave it alone.
 */
async function submit(resource, path, { base, text }, dryRun) {
  const status = !resource.subresources.includes("status");
  const target = withQuery(path, { fieldValidation: "Strict", fieldManager: "navarch-dashboard", dryRun: dryRun && "All" });
  for (let left = ATTEMPTS; ; ) {
    const current = await request(path);
    const theirs = differences(base, current, { status });
    if (theirs.length) return { theirs, current };
    try {
      const response = await send(target, { method: "PUT", type: YAML, body: withVersion(text, current.metadata.resourceVersion) });
      return { fields: differences(current, await response.json(), { status }), warning: response.headers.get("Warning")?.replace(/299 - /g, "") };
    } catch (error) {
      if (error.code !== 409 || !--left) throw error;
    }
  }
}

function Coloured({ text }) {
  const lines = text.split("\n");
  const coloured = (line) => {
    const [, lead, key, rest] = line.match(/^( *(?:- )*)([\w./-]+):( .*|)$/) ?? [];
    return key ? html`${lead}<b>${key}</b>:${rest + "\n"}` : `${line}\n`;
  };
  return html`<pre class="yaml card" tabindex="0" role="group" aria-label="The object as YAML">${lines.length > MOST_COLOURED ? text : lines.map(coloured)}</pre>`;
}

/** Selects a line of the editor; with 0 it goes to the beginning. */
function showLine(area, number) {
  const lines = area.value.split("\n");
  const start = lines.slice(0, Math.max(0, number - 1)).reduce((sum, line) => sum + line.length + 1, 0);
  area.focus();
  area.setSelectionRange(start, start + (lines[number - 1]?.length ?? 0));
  area.scrollTop = (area.scrollHeight * number) / lines.length - area.clientHeight / 2;
}

function Outcome({ outcome: { problems, theirs, fields, warning }, onLine, onOverwrite, onRestart }) {
  const problem = ({ field, message, line }) => html`<li>
    ${line > 0 && html`<button onClick=${() => onLine(line)}>Line ${line}</button>`}
    <span>${field && html`<code>${field}</code>: `}${message}</span>
  </li>`;
  if (problems) return html`<div class="notice failing" role="alert"><b>The server refuses this. Nothing was changed.</b><ul class="problems">${problems.map(problem)}</ul></div>`;
  if (theirs) {
    return html`<div class="notice waiting" role="alert">
      <b>Somebody has changed this since you began. Nothing of yours was saved.</b>
      <${Differences} fields=${theirs} />
      <div class="row"><button onClick=${onRestart}>Start again from theirs</button><button class="danger" onClick=${onOverwrite}>Save mine over theirs</button></div>
    </div>`;
  }
  return html`<div class="notice well" role="status"><b>The server would accept this.</b>${warning && html`<p>Warning: ${warning}</p>`}<${Differences} fields=${fields} /></div>`;
}

function Editor({ resource, path, first, onDone }) {
  const [draft, setDraft] = useState(first);
  const [outcome, setOutcome] = useState(null);
  const [run, { busy, error }] = useAction();
  const area = useRef();
  useEffect(() => showLine(area.current, 0), []);
  const attempt = (dryRun, base = draft.base) =>
    busy ||
    run(async () => {
      const { value: text } = area.current;
      setOutcome(null);
      const answer = await submit(resource, path, { base, text }, dryRun).catch((error) => {
        if (error.code && !UNANSWERED.includes(error.code)) return { problems: problemsOf(error, text) };
        throw dryRun ? error : new Error(`It is not known whether this was saved: ${error.message}`);
      });
      return answer.fields && !dryRun ? onDone(answer) : setOutcome(answer);
    });
  const restart = () => run(() => draftOf(path).then(setDraft).then(() => setOutcome(null)));
  return html`<div class="row">
      <button class="primary" onClick=${() => attempt(false)}>Save</button>
      <button onClick=${() => attempt(true)}>Check</button>
      <button class="quiet" onClick=${() => onDone(null)}>Cancel</button>
      <span class="muted">Check asks the server what would change, and changes nothing.</span>
    </div>
    ${error && html`<${Failure} error=${error} />`}
    ${outcome && html`<${Outcome} outcome=${outcome} onLine=${(line) => showLine(area.current, line)} onOverwrite=${() => attempt(false, outcome.current)} onRestart=${restart} />`}
    <textarea key=${draft.base.metadata.resourceVersion} ref=${area} class="yaml" aria-label="The object as YAML" wrap="off" spellcheck=${false} autocapitalize="off" defaultValue=${draft.text}></textarea>`;
}

export function Yaml({ resource, namespace, name, object }) {
  const path = pathOf(resource, namespace, name);
  const [draft, setDraft] = useState(null);
  const [saved, setSaved] = useState(null);
  const [revealed, setRevealed] = useState(false);
  const [run, { error: refusal }] = useAction();
  const { value: mayEdit } = useAsync(() => resource.verbs.includes("update") && can("update", resource, namespace, name), [path]);
  const { value, error } = useAsync((signal) => !draft && textOf(path, signal), [object.metadata.resourceVersion, draft]);
  const [last, edit] = [useRef(""), useRef()];
  const text = (last.current = value || last.current);
  const done = (outcome) => {
    setDraft(null);
    setSaved(outcome);
    setTimeout(() => edit.current?.focus());
  };
  if (draft) return html`<${Editor} resource=${resource} path=${path} first=${draft} onDone=${done} />`;
  const hides = isSecret(object) && !revealed;
  return html`<div class="row">
      ${mayEdit && html`<button ref=${edit} onClick=${() => run(() => draftOf(path).then(setDraft))}>${hides ? "Show values and edit" : "Edit"}</button>`}
      ${mayEdit === false && html`<span class="muted">You may read this, but not change it.</span>`}
      ${isSecret(object) && html`<${Switch} label="Show values" on=${revealed} onSwitch=${setRevealed} />`}
    </div>
    ${saved && html`<div class="notice well" role="status"><b>Saved.</b>${saved.warning && html`<p>Warning: ${saved.warning}</p>`}<${Differences} fields=${saved.fields} /></div>`}
    ${(error ?? refusal) && html`<${Failure} error=${error ?? refusal} />`}
    ${text && html`<${Coloured} text=${hides ? withoutValues(text, object) : text} />`}`;
}
