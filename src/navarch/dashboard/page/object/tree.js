// The owner tree, live: the owners above an object, and below it what it owns, selects, leads to or runs.
import { fieldIs, resourceFor, resourceNamed, resources } from "../api.js";
import { cellReader, isUnwell, judge, rank } from "../health.js";
import { backendsOf } from "../layout.js";
import { useLive } from "../live.js";
import { Mark, byName, counted, html, useState } from "../ui.js";
import { Why } from "../why.js";
import { Link } from "./parts.js";
import { isOwnedBy } from "./pods.js";

const SHOWN = 12; // of one kind below one object, until more are asked for
const MOST_SHOWN = 200;
const DEEPEST = 5; // owners may form a circle
const MOST_KINDS = 24;
const OWNS = {
  "deployments.apps": ["replicasets.apps"],
  "replicasets.apps": ["pods"],
  replicationcontrollers: ["pods"],
  "statefulsets.apps": ["pods"],
  "daemonsets.apps": ["pods"],
  "cronjobs.batch": ["jobs.batch"],
  "jobs.batch": ["pods"],
};
const OPERATORS_MAKE = ["deployments.apps", "statefulsets.apps", "daemonsets.apps", "cronjobs.batch", "jobs.batch", "pods", "services", "ingresses.networking.k8s.io", "persistentvolumeclaims", "configmaps", "secrets"];

const isCustom = ({ group }) => group.includes(".") && !/^[^.]+\.(authorization\.|apiserver\.)?k8s\.io$/.test(group);

/** Returns the kinds that an object may own. Nobody knows those of a custom kind, so the usual ones and its group's are looked at. */
function kindsBelow(resource) {
  const siblings = resources.value.filter(({ group, verbs }) => group === resource.group && verbs.includes("list"));
  const kinds = isCustom(resource) ? [...OPERATORS_MAKE.map(resourceNamed), ...siblings] : (OWNS[resource.id] ?? []).map(resourceNamed);
  return kinds.filter(Boolean).slice(0, MOST_KINDS);
}

/** Returns the names of the Services in its own namespace that an Ingress or a route leads to. */
const servicesOf = (object) => backendsOf(object).filter((to) => to.namespace === object.metadata.namespace).map((to) => to.name);

/** Says in a few words how a row is. */
function stateOf(row, columns) {
  const cell = (name) => cellReader(columns)(row, name);
  const ready = cell("desired") === undefined ? cell("ready") : `${cell("ready")}/${cell("desired")}`;
  const restarts = parseInt(cell("restarts"));
  const parts = [cell("status"), /^\d+\/\d+$/.test(ready) && cell("status") !== "Completed" && `${ready} ready`, restarts > 0 && counted(restarts, "restart")];
  return parts.filter(Boolean).join(" · ");
}

function Member({ resource, row, columns = [], here = false, note = "" }) {
  const health = row.cells && judge(resource, columns)(row);
  return html`<div class="member ${here ? "here" : ""}">
    <${Mark} health=${health} />
    <div>
      <span><small>${row.kind}</small> ${here ? html`<b>${row.metadata.name}</b>` : html`<${Link} to=${row} />`}</span>
      <small>${note || (row.cells && stateOf(row, columns))}</small>
    </div>
    ${!here && row.kind === "Pod" && isUnwell(health) && html`<${Why} object=${row} brief />`}
  </div>`;
}

/** Shows the objects of one kind that `belongs` accepts, the worst first, each with what it owns. */
function Branches({ resource, scope, belongs = () => true, depth = 0 }) {
  const { items, columns } = useLive(resource, { ...scope, table: "Metadata" });
  const [all, setAll] = useState(false);
  const health = judge(resource, columns);
  const rows = items.filter(belongs).sort((one, other) => rank(health(one)) - rank(health(other)) || byName(one, other));
  const limit = all ? MOST_SHOWN : SHOWN;
  const branch = (row) => html`<li key=${row.metadata.uid}>
    <${Member} resource=${resource} row=${row} columns=${columns} />
    ${depth < DEEPEST && html`<ul><${Owned} resource=${resource} owner=${row} labels=${scope.labels} depth=${depth + 1} /></ul>`}
  </li>`;
  const more = rows.length - limit;
  return html`${rows.slice(0, limit).map(branch)}
    ${more > 0 && html`<li><div class="member more">${all ? html`<small>and ${more} more</small>` : html`<button class="quiet" onClick=${() => setAll(true)}>Show ${more} more</button>`}</div></li>`}`;
}

function Owned({ resource, owner, labels, depth }) {
  const scope = { namespace: owner.metadata.namespace, labels: isCustom(resource) || resource.id === "cronjobs.batch" ? "" : labels };
  return kindsBelow(resource).map((kind) => html`<${Branches} key=${kind.id} resource=${kind} scope=${scope} belongs=${(row) => isOwnedBy(row, owner)} depth=${depth} />`);
}

function Below({ resource, object, own }) {
  const { namespace, name } = object.metadata;
  const backends = servicesOf(object);
  const pods = (scope) => html`<${Branches} resource=${resourceNamed("pods")} scope=${scope} />`;
  if (resource.id === "nodes") return pods({ fields: fieldIs("spec.nodeName", name) });
  if (resource.id === "services") return own.labels && pods({ namespace, labels: own.labels });
  if (backends.length) return html`<${Branches} resource=${resourceNamed("services")} scope=${{ namespace }} belongs=${(row) => backends.includes(row.metadata.name)} />`;
  return html`<${Owned} resource=${resource} owner=${object} labels=${own.labels} depth=${0} />`;
}

/** Puts `inner` below the owners of an object, and those below theirs. Only the first owner, which is the controller, is followed. */
function Owners({ of: { metadata }, inner, depth = 0 }) {
  const [first, ...others] = (metadata.ownerReferences ?? []).toSorted((one, other) => Boolean(other.controller) - Boolean(one.controller));
  const resource = first && depth < DEEPEST && resourceFor(first.apiVersion, first.kind);
  const { items, columns, loaded, error } = useLive(resource, { namespace: metadata.namespace, name: first?.name, table: "Metadata" });
  if (!first) return inner;
  const named = (owner) => ({ ...owner, metadata: { namespace: metadata.namespace, name: owner.name } });
  const row = items.find((each) => each.metadata.uid === first.uid);
  const above = html`${others.map((owner) => html`<li><${Member} row=${named(owner)} note="also an owner" /></li>`)}
    <li><${Member} resource=${resource} row=${row ?? named(first)} columns=${columns} note=${loaded && !error && !row ? "gone" : ""} /><ul>${inner}</ul></li>`;
  return row ? html`<${Owners} of=${row} inner=${above} depth=${depth + 1} />` : above;
}

/** `table` has the object's own row, if the viewer may list it. */
export function Tree({ resource, object, own, table }) {
  const here = html`<li>
    <${Member} resource=${resource} row=${table.items[0] ?? object} columns=${table.columns} here />
    <ul><${Below} resource=${resource} object=${object} own=${own} /></ul>
  </li>`;
  return html`<ul class="tree"><${Owners} of=${object} inner=${here} /></ul>`;
}

/** Whether an object can have anything above or below it. */
export const hasFamily = (resource, object) =>
  Boolean(object.metadata.ownerReferences?.length || kindsBelow(resource).length || servicesOf(object).length || ["nodes", "services"].includes(resource.id));
