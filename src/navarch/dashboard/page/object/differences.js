// Shows how two states of an object differ, field by field. Of a Secret it says which values differ, and not what they are.
import { html } from "../ui.js";
import { isSecret, repeatsObject } from "./parts.js";

const BOOKKEEPING = ["uid", "resourceVersion", "generation", "creationTimestamp", "managedFields"].map((name) => `metadata.${name}`);
const MOST_FIELDS = 100;
const LONGEST = 4000; // characters of a value

const isTree = (value) => typeof value === "object" && value !== null;
const isNamed = (list) => list.every((item) => typeof item?.name === "string") && new Set(list.map((item) => item.name)).size === list.length;

/** Returns the children of two lists or mappings as `[step, before, after]`. Items are matched by name, if they have kept their order. */
function pairs(before, after) {
  const own = (tree, key) => (Object.hasOwn(tree, key) ? tree[key] : undefined);
  if (!Array.isArray(before)) return [...new Set([...Object.keys(before), ...Object.keys(after)])].sort().map((key) => [`.${key}`, own(before, key), own(after, key)]);
  if (isNamed(before) && isNamed(after)) {
    const [old, fresh] = [before, after].map((list) => new Map(list.map((item) => [item.name, item])));
    const shared = (one, other) => JSON.stringify([...one.keys()].filter((name) => other.has(name)));
    if (shared(old, fresh) === shared(fresh, old)) return [...new Set([...old.keys(), ...fresh.keys()])].map((name) => [`[${name}]`, old.get(name), fresh.get(name)]);
  }
  return Array.from({ length: Math.max(before.length, after.length) }, (_, index) => [`[${index}]`, before[index], after[index]]);
}

function* walk(path, before, after) {
  const tree = [before, after].find((side) => isTree(side) && Object.keys(side).length);
  const fits = (side) => side === undefined || (isTree(side) && Array.isArray(side) === Array.isArray(tree));
  if (BOOKKEEPING.includes(path) || (path.startsWith("metadata.annotations.") && repeatsObject(path))) return;
  if (tree && fits(before) && fits(after)) {
    const empty = Array.isArray(tree) ? [] : {};
    for (const [step, old, fresh] of pairs(before ?? empty, after ?? empty)) yield* walk(path ? path + step : step.slice(1), old, fresh);
  } else if (JSON.stringify(before) !== JSON.stringify(after)) yield { path, before, after };
}

/** Returns `{path, before, after}` for each field that differs. An object or a field that is not there is undefined. */
export function differences(before, after, { status = true } = {}) {
  const found = [...walk("", before ?? undefined, after ?? undefined)].filter(({ path }) => status || !/^status\b/.test(path));
  const hidden = (value) => (value === undefined ? value : "(hidden)");
  const hide = (field) => (/^(data|stringData)\b/.test(field.path) ? { ...field, before: hidden(field.before), after: hidden(field.after) } : field);
  return isSecret(before ?? after) ? found.map(hide) : found;
}

/** Returns two values as text. Of texts with several lines, those that both begin and end with are left out. */
function texts(before, after) {
  const [old, fresh] = [before, after].map((value) => (value === undefined ? [] : (value && typeof value === "string" ? value : JSON.stringify(value)).split("\n")));
  const [whole, shortest] = [old.length + fresh.length <= 2, Math.min(old.length, fresh.length)];
  let [head, tail] = [0, 0];
  while (!whole && head < shortest && old[head] === fresh[head]) head += 1;
  while (!whole && head + tail < shortest && old.at(-1 - tail) === fresh.at(-1 - tail)) tail += 1;
  const cut = (text) => (text.length > LONGEST ? `${text.slice(0, LONGEST)} …` : text);
  const changed = (lines) => (lines.length > head + tail ? cut(lines.slice(head, lines.length - tail).join("\n")) || " " : "");
  return { line: head + tail ? head + 1 : 0, old: changed(old), fresh: changed(fresh) };
}

function Field({ path, before, after }) {
  const { line, old, fresh } = texts(before, after);
  return html`<li>
    <code>${path}${line ? `, from line ${line}` : ""}</code>
    <span>
      ${old && html`<del><span class="unseen">was </span>${old}</del>`}
      ${old && fresh && html`<i aria-hidden="true">→</i>`}
      ${fresh && html`<ins><span class="unseen">becomes </span>${fresh}</ins>`}
    </span>
  </li>`;
}

export function Differences({ fields }) {
  if (!fields.length) return html`<p class="muted">No field differs.</p>`;
  return html`<ul class="differences">
    ${fields.slice(0, MOST_FIELDS).map((field) => html`<${Field} ...${field} />`)}
    ${fields.length > MOST_FIELDS && html`<li class="muted">and ${fields.length - MOST_FIELDS} more fields</li>`}
  </ul>`;
}
