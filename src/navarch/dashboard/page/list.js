// The list of a kind: the Table that kubectl prints, live, with only the rows in the page that are in sight.
import { fieldIs, resources } from "./api.js";
import { cellReader, isUnwell, judge } from "./health.js";
import { titleOf } from "./kinds.js";
import { useLive } from "./live.js";
import { namespace, objectHref, route, setQuery } from "./router.js";
import { filtered, inSight, isEvents, shownColumns, sorted, textOf, tops, widths } from "./rows.js";
import { Command, Failure, Mark, grouped, html, useLayoutEffect, useMemo, useNow, useRef, useShared, useState } from "./ui.js";
import { Why } from "./why.js";

const TINTED = new Set(["Ready", "Status"]);

/** Quotes a word for a shell: a link can put any text into the address. */
const quoted = (word) => (/^[\w.=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** Says that the viewer may not list something, and what may help. */
export function Refused({ resource, error }) {
  const everywhere = error.code === 403 && resource.namespaced && !namespace.value;
  return html`<div class="stack">
    <${Failure} error=${error} />
    ${everywhere && html`<p class="notice">You may have rights in one namespace. Choose it at the top of the page.</p>`}
  </div>`;
}

function tint(text, column, health) {
  if (text === "<none>" || column === "Namespace") return "muted";
  return isUnwell(health) && ((TINTED.has(column) && text !== "Running") || text === "Warning") ? health : "";
}

/** Returns where a row leads. An event leads to its object, which its cell names as `kind/name`. */
function hrefOfRow(resource, row, cell) {
  const [kind, name] = isEvents(resource) ? cell(row, "object").split("/") : [];
  const about = name && resources.value.find((each) => each.kind.toLowerCase() === kind);
  return objectHref(about || resource, row.metadata.namespace, about ? name : row.metadata.name);
}

function Row({ resource, row, cell, number, columns, health, height, explained, now }) {
  const [first, ...others] = columns.map((column) => textOf(row, column, now));
  return html`<tr aria-rowindex=${number + 2} style=${{ height: `${height}px` }}>
    <td><${Mark} health=${health} /></td>
    <th scope="row">
      <a href=${hrefOfRow(resource, row, cell)} title=${first}>${first || row.metadata.name}</a>
      ${isEvents(resource) && html`<span class="message" title=${cell(row, "message")}>${cell(row, "message")}</span>`}
      ${explained && html`<${Why} object=${row} brief />`}
    </th>
    ${others.map((text, index) => html`<td class=${tint(text, columns[index + 1].name, health)} title=${text.length > 40 ? text : null}>${text}</td>`)}
  </tr>`;
}

function Heading({ name, sort, hidden }) {
  const order = sort === name ? "ascending" : sort === `-${name}` ? "descending" : null;
  return html`<th scope="col" aria-sort=${order}>
    <button onClick=${() => setQuery({ sort: order === "ascending" ? `-${name}` : name })}><span class=${hidden && "unseen"}>${name}</span></button>
  </th>`;
}

/** Moves the focus to the next or the last row's link. */
function onArrow(event) {
  const row = event.target.closest("tr");
  const link = { ArrowDown: row?.nextElementSibling, ArrowUp: row?.previousElementSibling }[event.key]?.querySelector("a");
  if (!link) return;
  event.preventDefault();
  link.focus();
}

function Table({ resource, rows, cell, columns, sizes, sort, healthOf }) {
  const box = useRef();
  const [view, setView] = useState({ scrolled: 0, height: innerHeight });
  const look = () => box.current && setView({ scrolled: box.current.scrollTop, height: box.current.clientHeight });
  useLayoutEffect(() => {
    const observer = new ResizeObserver(look);
    observer.observe(box.current);
    return () => observer.disconnect();
  }, []);
  const now = useNow();
  const places = useMemo(() => tops(rows, (row) => isEvents(resource) || isUnwell(healthOf(row))), [rows]);
  const { first, end, from, to } = inSight(places, view.scrolled, view.height);
  const gap = (key, pixels) =>
    pixels > 0 && html`<tr key=${key} aria-hidden="true" style=${{ height: `${pixels}px` }}></tr>`;
  const line = (row, index) => {
    const [number, health] = [first + index, healthOf(row)];
    const explained = isUnwell(health) && !isEvents(resource) && number >= from && number < to;
    const height = places[number + 1] - places[number];
    return html`<${Row} key="${row.metadata.namespace}/${row.metadata.name}" ...${{ resource, row, cell, number, columns, health, height, explained, now }} />`;
  };
  return html`<div class="rows card" ref=${box} onScroll=${look} onKeyDown=${onArrow}>
    <table aria-label=${titleOf(resource)} aria-rowcount=${rows.length + 1}>
      <colgroup><col style="width: 30px" />${sizes.map((size) => html`<col style="width: calc(${size * 0.92}ch + 26px)" />`)}</colgroup>
      <thead>
        <tr aria-rowindex="1"><${Heading} name="Health" hidden sort=${sort} />${columns.map(({ name }) => html`<${Heading} name=${name} sort=${sort} />`)}</tr>
      </thead>
      <tbody>${gap("above", places[first])}${rows.slice(first, end).map(line)}${gap("below", places.at(-1) - places[end])}</tbody>
    </table>
  </div>`;
}

function Tools({ query, hasWide }) {
  const toggle = (name, label) =>
    html`<button aria-pressed=${!!query[name]} onClick=${() => setQuery({ [name]: query[name] ? "" : "yes" })}>${label}</button>`;
  return html`<div class="row tools">
    <input type="search" aria-label="Filter" placeholder="Filter by text, or label=value" value=${query.filter ?? ""} onInput=${(event) => setQuery({ filter: event.target.value })} />
    ${query.node && toggle("node", `On ${query.node}`)} ${toggle("unwell", "Not well")} ${hasWide && toggle("wide", "More columns")}
  </div>`;
}

export function ListPage({ resource }) {
  const { query } = useShared(route);
  const chosen = useShared(namespace);
  const fields = resource.id === "pods" && query.node ? fieldIs("spec.nodeName", query.node) : "";
  const { items, columns: definitions, loaded, error } = useLive(resource, { namespace: chosen, fields, table: true });
  const { filter = "", unwell, wide, sort = isEvents(resource) ? "Last Seen" : "Health" } = query;
  const namespaces = resource.namespaced && !chosen;
  const healthOf = useMemo(() => judge(resource, definitions), [definitions]);
  const columns = useMemo(
    () => (definitions.length ? shownColumns(resource, definitions, { wide, namespaces }) : []),
    [definitions, wide, namespaces],
  );
  const sizes = useMemo(() => widths(items, columns), [items, columns]);
  const rows = useMemo(() => {
    const kept = filtered(unwell ? items.filter((row) => isUnwell(healthOf(row))) : items, filter);
    return sorted(
      kept,
      columns.find(({ name }) => name === sort.replace(/^-/, "")),
      sort.startsWith("-"),
      healthOf,
    );
  }, [items, columns, filter, unwell, sort]);
  const scope = namespaces ? " -A" : resource.namespaced ? ` -n ${quoted(chosen)}` : "";
  const count = (rows.length === items.length ? "" : `${grouped(rows.length)} of `) + grouped(items.length);
  const none = items.length
    ? "None fits the filter."
    : `There are none${resource.namespaced && chosen ? ` in the namespace ${chosen}` : ""}.`;
  return html`<div class="list-page">
    <div class="row heading">
      <h1>${titleOf(resource)}</h1>
      ${loaded && !error && html`<span class="chip" role="status">${count}</span>`}
      <${Command} text="kubectl get ${resource.id}${scope}${fields && ` --field-selector ${quoted(fields)}`}${wide ? " -o wide" : ""}" />
    </div>
    <${Tools} query=${query} hasWide=${definitions.some((column) => column.priority)} />
    ${error && html`<${Refused} resource=${resource} error=${error} />`}
    ${rows.length > 0 && html`<${Table} cell=${cellReader(definitions)} ...${{ resource, rows, columns, sizes, sort, healthOf }} />`}
    ${!rows.length && !error && html`<p class="empty card">${loaded ? none : "Loading…"}</p>`}
  </div>`;
}
