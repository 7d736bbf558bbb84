// CPU and memory over the last hour, as the nodes have kept them. The charts are loaded when there is something to draw.
import { request, withQuery } from "../api.js";
import { Command, Failure, counted, html, useAsync, usePolled, useState } from "../ui.js";
import { Card } from "./parts.js";
import { isBuiltIn } from "./pods.js";

const MOST_LINES = 8;
const [TIME, CORES, BYTES] = [0, 1, 2]; // the parts of a point
const NEAR_SECONDS = 45;

const rounded = (number) => Number(number.toPrecision(3));
const cores = (amount) => (amount >= 1 ? `${rounded(amount)} CPU` : `${rounded(amount * 1000)}m`);
function bytes(amount) {
  const power = Math.min(4, Math.floor(Math.log2(amount || 1) / 10));
  const scaled = amount / 1024 ** power;
  return `${scaled >= 100 ? Math.round(scaled) : rounded(scaled)}${["", "Ki", "Mi", "Gi", "Ti"][power]}`;
}

const MEASURES = [
  { title: "CPU", part: CORES, format: cores, resource: "cpu", least: 0.004 },
  { title: "Memory", part: BYTES, format: bytes, resource: "memory", least: 1 << 20, binary: true },
];

const shown = (measure, amount) => (typeof amount === "number" ? measure.format(amount) : "–");
const peak = ({ points }, part) => points.reduce((most, point) => (point[part] === null ? most : Math.max(most ?? 0, point[part])), null);
const latest = (series, part) => (series.running ? series.points.at(-1)?.[part] : null);

function nearest({ points }, time, part) {
  const away = (point) => Math.abs(point[TIME] - time);
  const found = points.reduce((best, point) => (away(point) < away(best) ? point : best), points[0]);
  return found && away(found) <= NEAR_SECONDS ? found[part] : null;
}

/** Returns what is used now, together. It is unknown while that of a pod or of a node is. */
function total({ series, silent, more }, part) {
  const amounts = series.filter((each) => each.running).map((each) => latest(each, part));
  const whole = amounts.length && !silent.length && (!more || !series.at(-1).running) && amounts.every((amount) => typeof amount === "number");
  return whole ? amounts.reduce((sum, amount) => sum + amount) : null;
}

/** Chooses the series that are drawn: those with the highest peaks, of CPU and of memory in turn. */
function largest(series) {
  const [byCpu, byMemory] = [CORES, BYTES].map((part) => series.toSorted((one, other) => peak(other, part) - peak(one, part)));
  const chosen = new Set([...new Set(byCpu.flatMap((each, index) => [each, byMemory[index]]))].slice(0, MOST_LINES));
  return series.filter((each) => chosen.has(each));
}

/** Says what a node has, or what the only container of a pod asks for. */
function allowance({ kind, spec, status }, { resource }) {
  const containers = (spec?.jobTemplate?.spec.template.spec ?? spec?.template?.spec ?? spec)?.containers;
  const { requests, limits } = containers?.length === 1 ? (containers[0].resources ?? {}) : {};
  const capacity = kind === "Node" && status?.capacity?.[resource];
  const parts = [requests?.[resource] && `requests ${requests[resource]}`, limits?.[resource] && `is limited to ${limits[resource]}`].filter(Boolean);
  if (capacity) return `The node has ${/^\d+Ki$/.test(capacity) ? bytes(parseInt(capacity) * 1024) : capacity}.`;
  return parts.length ? `${kind === "Pod" ? "It" : "Each pod"} ${parts.join(" and ")}.` : "";
}

/** The charts' legend, and their figures for those who do not see them. `at` is the time under the pointer. */
function Figures({ series, at }) {
  const when = at ? new Date(at * 1000).toLocaleTimeString(undefined, { timeStyle: "short" }) : "now";
  const cells = (each, measure) => html`<td>${shown(measure, at ? nearest(each, at, measure.part) : latest(each, measure.part))}</td><td>${shown(measure, peak(each, measure.part))}</td>`;
  return html`<table class="figures">
    <thead><tr><th scope="col">Name</th>${MEASURES.map(({ title }) => html`<th scope="col">${title} ${when}</th><th scope="col">${title} peak</th>`)}</tr></thead>
    <tbody>
      ${series.map((each, index) => html`<tr>
        <th scope="row"><i style="color: var(--series-${index})"></i>${each.name}${!each.running && html` <span class="muted">ended</span>`}</th>
        ${MEASURES.map((measure) => cells(each, measure))}
      </tr>`)}
    </tbody>
  </table>`;
}

function Charts({ answer, object }) {
  const { value: module, error } = useAsync(() => import("./chart.js"), []);
  const [at, setAt] = useState(null);
  const [series, count] = [largest(answer.series), answer.series.length + answer.more];
  const chart = (measure) => html`<${Card} title=${measure.title}>
    <p class="amount"><b>${shown(measure, total(answer, measure.part))}</b> <span class="muted">now${count > 1 && ", together"}. ${allowance(object, measure)}</span></p>
    ${module && html`<${module.Chart} series=${series} measure=${measure} now=${answer.time} onPoint=${setAt} />`}
  <//>`;
  return html`${error && html`<${Failure} error=${error} />`}
    <div class="halves">${MEASURES.map(chart)}</div>
    <div class="card flush"><${Figures} series=${series} at=${at} /></div>
    <p class="muted foot">
      ${count > series.length && `These are the ${series.length} that have used most, of ${count} pods. `}
      A node takes a reading every minute, and more while somebody looks. It keeps them for an hour, or until it restarts. 1000m is one CPU.
    </p>`;
}

export function Usage({ resource, namespace, name, object, own }) {
  const query = { nodes: { node: name }, namespaces: { namespace: name }, pods: { namespace, pod: name } }[resource.id] ?? (own.labels && { namespace, labelSelector: own.labels });
  const path = query && withQuery("/navarch/usage", query);
  const lacksRate = (answer) => answer?.series?.some((each) => each.running && each.points.length < 2);
  const { value: answer, error } = usePolled((signal) => path && request(path, { signal }), [path], (last) => (lacksRate(last) ? 2 : 15));
  if (error?.code === 403) return html`<p class="notice waiting">You have no right to these figures: ${error.message}</p>`;
  if (error) return html`<${Failure} error=${error} />`;
  if (path && !answer) return null;
  const silent = answer?.silent ?? [];
  const builtIn = own.pods.some(isBuiltIn) || (resource.id === "namespaces" && name === "kube-system");
  const ofParts = html`<div>
    <p>No hour is kept of the parts that run inside Navarch's processes. This says what they use now:</p>
    <${Command} text="kubectl top pods -n kube-system" />
  </div>`;
  return html`${builtIn && ofParts}
    ${silent.length > 0 && html`<p class="notice waiting">No figures have come from ${counted(silent.length, "node")}: ${silent.slice(0, 5).join(", ")}${silent.length > 5 && " and others"}. A node that is down or hollow has none.</p>`}
    ${answer?.series?.length ? html`<${Charts} answer=${answer} object=${object} />` : !silent.length && !builtIn && html`<p class="empty">The nodes have no readings of this from the last hour.</p>`}`;
}
