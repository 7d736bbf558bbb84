// What every view is built from: preact with htm, hooks, and a few small components.
// Text from the cluster is only ever a child or an attribute of an element; the content security policy refuses HTML strings.
import { h } from "./packages/preact.js";
import { useEffect, useLayoutEffect, useReducer, useState } from "./packages/hooks.js";
import htm from "./packages/htm.js";
import { visible } from "./shared.js";

export { render } from "./packages/preact.js";
export * from "./packages/hooks.js";
export const html = htm.bind(h);

export function useShared(shared) {
  const [, redraw] = useReducer((count) => count + 1, 0);
  const seen = shared.value;
  useLayoutEffect(() => {
    shared.listeners.add(redraw);
    if (shared.value !== seen) redraw();
    return () => shared.listeners.delete(redraw);
  }, [shared]);
  return seen;
}

const outcomeOf = (result) => Promise.resolve(result).then((value) => ({ value }), (error) => ({ error }));

/** Runs `work(signal)` whenever `inputs` change. Returns `{value}` or `{error}`, and `{}` until then. */
export function useAsync(work, inputs) {
  const [state, setState] = useState({ inputs: [] });
  useLayoutEffect(() => {
    const control = new AbortController();
    outcomeOf(work(control.signal)).then((outcome) => control.signal.aborted || setState({ ...outcome, inputs }));
    return () => control.abort();
  }, inputs);
  return inputs.every((input, index) => input === state.inputs[index]) ? state : {};
}

/** Runs `work(signal)` now, and again after `pause(value)` seconds while the tab is seen. Returns the newest `{value}` or `{error}`. */
export function usePolled(work, inputs, pause) {
  const [state, setState] = useState({});
  const isSeen = useShared(visible);
  useEffect(() => {
    if (!isSeen) return;
    const control = new AbortController();
    let timer;
    const run = async () => {
      const outcome = await outcomeOf(work(control.signal));
      if (control.signal.aborted) return;
      setState(outcome);
      timer = setTimeout(run, 1000 * pause(outcome.value));
    };
    run();
    return () => {
      control.abort();
      clearTimeout(timer);
    };
  }, [...inputs, isSeen]);
  return state;
}

/** Returns the time in milliseconds, and redraws every five seconds while the tab is seen. */
export function useNow() {
  const [, redraw] = useReducer((count) => count + 1, 0);
  const isSeen = useShared(visible);
  useEffect(() => {
    const timer = isSeen && setInterval(redraw, 5000);
    return () => clearInterval(timer);
  }, [isSeen]);
  return Date.now();
}

/** Adds a style sheet, as in `await addStyle(new URL("object.css", import.meta.url))`. */
export function addStyle(url) {
  return new Promise((done) => {
    document.head.append(Object.assign(document.createElement("link"), { rel: "stylesheet", href: url, onload: done, onerror: done }));
  });
}

/** Returns a span of seconds as kubectl prints an age. */
export function duration(span) {
  const seconds = Math.max(0, Math.floor(span));
  const [minutes, hours, days] = [60, 3600, 86400].map((unit) => Math.floor(seconds / unit));
  const both = (large, unit, small, smallUnit) => `${large}${unit}${small ? small + smallUnit : ""}`;
  if (seconds < 120) return `${seconds}s`;
  if (minutes < 180) return both(minutes, "m", minutes < 10 && seconds % 60, "s");
  if (hours < 48) return both(hours, "h", hours < 8 && minutes % 60, "m");
  if (days < 730) return both(days, "d", days < 8 && hours % 24, "h");
  return both(Math.floor(days / 365), "y", days < 8 * 365 && days % 365, "d");
}

export const age = (timestamp, now = Date.now()) => (timestamp ? duration((now - Date.parse(timestamp)) / 1000) : "");

/** Returns a count as "5,000". `toLocaleString` is slow the first time, which would be in the first view. */
export const grouped = (count) => String(count).replace(/\B(?=(\d{3})+$)/g, ",");
export const counted = (count, word) => `${grouped(count)} ${word}${count === 1 ? "" : "s"}`;

/** Orders texts as people do: web-2 before web-10. */
export const naturally = new Intl.Collator("en", { numeric: true }).compare;
export const byName = (one, other) => naturally(one.metadata.name, other.metadata.name);

const HEALTH_WORDS = { well: "well", waiting: "waiting", failing: "not well", done: "finished" };

/** Shows health by colour and by shape: "well", "waiting", "failing" or "done". Without one it only keeps the place. */
export const Mark = ({ health }) =>
  health ? html`<span class="mark ${health}" role="img" aria-label=${HEALTH_WORDS[health]}></span>` : html`<span class="mark"></span>`;

/** Shows an error, such as the API server's refusal. */
export const Failure = ({ error }) => html`<p class="notice failing" role="alert">${error.message}</p>`;

/** Shows a command, with a button that copies it. Control characters, which a link may bring, would press keys in a terminal. */
export function Command({ text: given }) {
  const text = given.replace(/\p{C}/gu, "?");
  const [copied, setCopied] = useState("");
  const copy = () => navigator.clipboard.writeText(text).then(() => setCopied(text), () => setCopied(""));
  return html`<span class="command">
    <code>${text}</code>
    <button class="quiet" onClick=${copy} aria-label="Copy ${text}">${copied === text ? "Copied" : "Copy"}</button>
  </span>`;
}
