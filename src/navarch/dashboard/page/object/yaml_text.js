// Finds places in YAML by its indentation. Only the server reads and writes YAML; this relies on the plain form that it writes.
import { repeatsObject } from "./parts.js";

const MANAGED = /^ {2}managedFields:\n(?:(?: {2}- | {3})[^\n]*\n)*/m;
const ANNOTATIONS = /^ {2}annotations:\n(?:(?: {3}[^\n]*)?\n)*/m;
const DATA = /^data:\n(?:(?: [^\n]*)?\n)*/m;

/** Changes only what is below the top-level `metadata`, since a ConfigMap may have the same names among its keys. */
const inMetadata = (text, change) => text.replace(/^metadata:\n(?:(?: [^\n]*)?\n)*/m, change);

/** Leaves out the managed fields, as kubectl does. The server keeps them when an update has none. */
export const withoutManagedFields = (text) => inMetadata(text, (metadata) => metadata.replace(MANAGED, ""));

/** Hides a Secret's values, also where an annotation repeats them. */
export function withoutValues(text, { data = {}, metadata: { annotations = {} } }) {
  const block = (name, indent, entries) => `${indent}${name}:\n${entries.map(([key, value]) => `${indent}  ${key}: ${value}\n`).join("")}`;
  const notes = Object.entries(annotations).map(([key, value]) => [key, repeatsObject(key) ? "(hidden)" : JSON.stringify(value)]);
  const hidden = text.replace(DATA, () => block("data", "", Object.keys(data).map((key) => [key, "(hidden)"])));
  return inMetadata(hidden, (metadata) => metadata.replace(ANNOTATIONS, () => block("annotations", "  ", notes)));
}

export const withVersion = (text, version) => inMetadata(text, (metadata) => metadata.replace(/^ {2}resourceVersion: .*$/m, `  resourceVersion: "${version}"`));

/** Returns the number of the line that has a field such as `spec.containers[0].image`, or else the nearest field above it; 0 for none. */
function lineOf(text, field) {
  const wanted = `.${field.replace(/\[([^\]]*[^\]\d][^\]]*)\]/g, ".$1")}.`;
  const open = []; // the mappings and lists that a line is in
  let best = { number: 0, length: 0 };
  for (const [index, line] of text.split("\n").entries()) {
    const [, spaces, dash, key] = line.match(/^( *)(- +)?(?:["']?([^\s"'#:][^"':]*)["']?:(?: |$))?/);
    if (!dash && !key) continue;
    if (dash) {
      while (open.at(-1)?.indent > spaces.length + 0.5) open.pop();
      const item = open.at(-1)?.indent === spaces.length + 0.5 ? open.pop().item + 1 : 0;
      open.push({ indent: spaces.length + 0.5, item, step: `[${item}]` });
    }
    if (key) {
      const indent = spaces.length + (dash?.length ?? 0);
      while (open.at(-1)?.indent >= indent) open.pop();
      open.push({ indent, step: `.${key}` });
    }
    for (let path = "", depth = 0; depth < open.length; depth += 1) {
      path += open[depth].step;
      if (path.length > best.length && (wanted.startsWith(`${path}.`) || wanted.startsWith(`${path}[`))) best = { number: index + 1, length: path.length };
    }
  }
  return best.number;
}

/** Returns what a refusal says against a text, as `{field, message, line}`. */
export function problemsOf({ message, details }, text) {
  const causes = (details?.causes ?? []).filter((cause) => cause.field);
  const unknown = [...message.matchAll(/unknown field "([^"]+)"/g)].map(([, field]) => ({ field, message: "There is no such field." }));
  const mistyped = [...message.matchAll(/cannot unmarshal (\w+).* field \w*\.(\S+) of type (\S+)/g)].map(([, is, field, type]) => ({ field, message: `It must be of type ${type}, not ${is}.` }));
  const found = [...causes, ...unknown, ...mistyped].map((cause) => ({ ...cause, line: lineOf(text, cause.field) }));
  return found.length ? found : [{ message, line: Number(message.match(/\bline (\d+):/)?.[1] ?? 0) }];
}
