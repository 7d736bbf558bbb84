// The events of an object and of its pods, newest first.
import { fieldIs, resourceNamed } from "../api.js";
import { useLive } from "../live.js";
import { Failure, Mark, html } from "../ui.js";
import { Ago, Link } from "./parts.js";
import { isOwnedBy } from "./pods.js";

const MOST = 200;
const timeOf = (event) => event.series?.lastObservedTime ?? event.lastTimestamp ?? event.eventTime ?? event.metadata.creationTimestamp;
const newestFirst = (one, other) => Date.parse(timeOf(other)) - Date.parse(timeOf(one)) || other.metadata.resourceVersion - one.metadata.resourceVersion;

function Event({ event, isOwn }) {
  const { type, reason, message, involvedObject: about } = event;
  const count = event.series?.count ?? event.count;
  return html`<li>
    <${Mark} health=${type === "Warning" ? "failing" : "well"} />
    <div>
      <b>${reason}</b>
      ${!isOwn && html` <span class="muted">${about.kind}</span> <${Link} to=${{ ...about, metadata: about }} />`}
      <p>${message}</p>
    </div>
    <span class="muted"><${Ago} time=${timeOf(event)} />${count > 1 && `, ${count} times`}</span>
  </li>`;
}

export function Events({ resource, namespace, name, object, own }) {
  const wide = own.applies && resource.id !== "pods";
  const fields = wide ? "" : `involvedObject.kind=${resource.kind},${fieldIs("involvedObject.name", name)}`;
  const { items, loaded, error } = useLive(resourceNamed("events"), { namespace, fields });
  // A workload that cannot make pods says why in the events of its ReplicaSet or Job.
  const between = { "deployments.apps": "replicasets.apps", "cronjobs.batch": "jobs.batch" }[resource.id];
  const { items: middle } = useLive(object && resourceNamed(between), { namespace, labels: between === "jobs.batch" ? "" : own.labels, table: "Metadata" });
  const owned = middle.filter((each) => isOwnedBy(each, object));
  const family = new Set([...own.pods, ...owned].map((each) => each.metadata.uid));
  const isOwn = ({ involvedObject: about }) => about.kind === resource.kind && about.name === name;
  const events = items.filter((event) => isOwn(event) || family.has(event.involvedObject.uid)).sort(newestFirst);
  if (error) return html`<${Failure} error=${error} />`;
  if (!events.length) return loaded && html`<p class="empty">No events. They are kept for an hour.</p>`;
  return html`<ul class="card entries">${events.slice(0, MOST).map((event) => html`<${Event} key=${event.metadata.uid} event=${event} isOwn=${isOwn(event)} />`)}</ul>
    ${events.length > MOST && html`<p class="muted">These are the newest ${MOST} of ${events.length}.</p>`}`;
}
