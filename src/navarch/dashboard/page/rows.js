// Decides what a list shows: the text of cells, which rows, in which order, and which of them are in sight.
import { rank } from "./health.js";
import { age, duration, naturally } from "./ui.js";

export const ROW_PX = 34;
export const WHY_PX = 20;
const SPARE_ROWS = 15; // above and below those in sight
const MOST_ROWS = 200;
const SECONDS = { s: 1, m: 60, h: 3600, d: 86400, y: 365 * 86400 };
const SPAN = /^(\d+[smhdy])+$/;
const SINCE = new Set(["last seen", "first seen", "last schedule"]);

const seconds = (span) =>
  [...span.matchAll(/(\d+)([smhdy])/g)].reduce((sum, [, count, unit]) => sum + count * SECONDS[unit], 0);
const plain = (value) =>
  value === null || value === undefined ? "" : typeof value === "object" ? JSON.stringify(value) : String(value);
const isAge = (column) => column.name.toLowerCase() === "age";
const isSince = (column) => column.type === "date" || SINCE.has(column.name.toLowerCase());

/** Events are listed by their objects, with the message as a second line. */
export const isEvents = ({ id }) => id === "events" || id === "events.events.k8s.io";

/** Returns the columns to show, each with `value(row)`. Without `wide` they are those that kubectl shows, and a pod's node. */
export function shownColumns(resource, definitions, { wide, namespaces }) {
  const all = definitions.map((column, index) => ({ ...column, value: (row) => row.cells[index] }));
  const isShown = (column) => wide || !column.priority || (resource.id === "pods" && column.name === "Node");
  const shown = all.filter((column) => isShown(column) && !(isEvents(resource) && column.name === "Message"));
  if (isEvents(resource)) shown.sort((a, b) => (b.name === "Object") - (a.name === "Object"));
  return namespaces
    ? [shown[0], { name: "Namespace", value: (row) => row.metadata.namespace }, ...shown.slice(1)]
    : shown;
}

/** Returns a cell's text. The server printed ages when it sent the row, so they are moved on to `now`. */
export function textOf(row, column, now = row.seen) {
  const text = plain(column.value(row));
  const later = (span) => duration(seconds(span) + (now - row.seen) / 1000);
  if (isAge(column)) return age(row.metadata.creationTimestamp, now) || text;
  if (isSince(column) && SPAN.test(text)) return later(text);
  return column.name === "Restarts" ? text.replace(/\((\w+) ago\)/, (_, span) => `(${later(span)} ago)`) : text;
}

/** Keeps the rows that have every word of the filter: in a cell, or as a label where the word is `key=value`. */
export function filtered(rows, filter) {
  const words = filter.split(/\s+/).filter(Boolean);
  const has = (row, word) => {
    const [key, value] = word.split("=");
    if (value !== undefined) return row.metadata.labels?.[key] === value;
    row.text ??= [row.metadata.namespace, row.metadata.name, ...row.cells.map(plain)].join(" ").toLowerCase();
    return row.text.includes(word.toLowerCase());
  };
  return rows.filter((row) => words.every((word) => has(row, word)));
}

function sortKey(row, column) {
  const value = column.value(row);
  if (isAge(column)) return -Date.parse(row.metadata.creationTimestamp);
  if (isSince(column)) return SPAN.test(value) ? seconds(value) * 1000 - row.seen : Number.MAX_VALUE;
  return typeof value === "number" ? value : plain(value);
}

/** Orders rows by a column, or by health without one; then as kubectl does, by namespace and name. */
export function sorted(rows, column, descending, healthOf) {
  const keyed = rows.map((row) => [
    column ? sortKey(row, column) : rank(healthOf(row)),
    `${row.metadata.namespace} ${row.metadata.name}`,
    row,
  ]);
  const compare = (a, b) =>
    a === b ? 0 : typeof a === "number" && typeof b === "number" ? a - b : naturally(a, b);
  keyed.sort((a, b) => compare(a[0], b[0]) * (descending ? -1 : 1) || (a[1] < b[1] ? -1 : 1));
  return keyed.map((each) => each[2]);
}

/** Returns each column's width in characters. They follow from all rows, so that columns stay put while one scrolls. */
export function widths(rows, columns) {
  const longest = (column) =>
    rows.reduce((most, row) => Math.max(most, plain(column.value(row)).length), column.name.length + 1);
  return columns.map((column) => Math.min(52, Math.max(6, longest(column))));
}

/** Returns where each row begins, and last where they end. */
export function tops(rows, hasSecondLine) {
  const found = [0];
  for (const row of rows) found.push(found.at(-1) + ROW_PX + (hasSecondLine(row) ? WHY_PX : 0));
  return found;
}

/** Returns the numbers of the rows to put into the page, `[first, end)`, and of those in sight, `[from, to)`. */
export function inSight(tops, scrolled, height) {
  const above = (place) => Math.max(0, tops.findLastIndex((top) => top <= place));
  const count = tops.length - 1;
  const [from, to] = [above(scrolled), Math.min(count, above(scrolled + height) + 1)];
  const first = Math.max(0, from - SPARE_ROWS);
  return { first, end: Math.min(count, to + SPARE_ROWS, first + MOST_ROWS), from, to };
}
