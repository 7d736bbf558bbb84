// The map: what is not well and why, the ways in, and nodes as boxes with their pods in them.
import { resourceNamed } from "./api.js";
import { rank } from "./health.js";
import { atMost, boxes, doors, entries, isClusters, serviceWays, troubles, workloadOf } from "./layout.js";
import { Refused } from "./list.js";
import { useLive } from "./live.js";
import { go, hrefOf, hrefTo, namespace } from "./router.js";
import { Command, Mark, counted, grouped, html, useAsync, useMemo, useShared, useState } from "./ui.js";
import { Remedy, afterName, failureOf, useWhy } from "./why.js";

const NAMED_PODS = 150; // where there are more, a pod is a small square
const MOST = { boxes: 120, podsInBox: 300, ways: 30, troubles: 3, moreTroubles: 30 };
const [ACROSS, CELL] = [20, 12];
const SHAPES = {
  well: "h10v10h-10z",
  waiting: "m1 5a4 4 0 1 0 8 0a4 4 0 1 0-8 0",
  failing: "m5 0l5.5 10h-11z",
  done: "m0 3.5h10v3h-10z",
};
const OTHERS = ["deployments.apps", "statefulsets.apps", "daemonsets.apps", "jobs.batch", "persistentvolumeclaims"];
const DOORS = [
  "ingresses.networking.k8s.io",
  "gateways.gateway.networking.k8s.io",
  "httproutes.gateway.networking.k8s.io",
];

const WITH_OWNERS = ["services", "jobs.batch"]; // brief rows have none

function useList(id, table = WITH_OWNERS.includes(id) ? "Metadata" : true) {
  const resource = resourceNamed(id);
  return { resource, ...useLive(resource, { namespace: useShared(namespace), table }) };
}

function Trouble({ trouble: { object, name, health, state, count } }) {
  const answer = useWhy(object);
  const { cause, remedy, caution } = answer ?? {};
  const said = cause ? afterName(cause, object) : failureOf(answer);
  return html`<li>
    <${Mark} health=${health} />
    <div>
      <a href=${hrefTo(object)}>${name}</a>
      <small>${object.kind}${object.metadata.namespace && ` in ${object.metadata.namespace}`}${count > 1 && `, and ${count - 1} like it`}</small>
    </div>
    <span class="state ${health}">${state}</span>
    <div class="cause">${said && html`<p>${said}</p>`}${cause && remedy && html`<${Remedy} text=${remedy} caution=${caution} />`}</div>
  </li>`;
}

function Troubles({ found }) {
  const [more, setMore] = useState(false);
  const shown = found.slice(0, more ? MOST.moreTroubles : MOST.troubles);
  return html`<section aria-labelledby="troubles">
    <div class="row">
      <h2 id="troubles">Not well <span class="chip">${found.length}</span></h2>
      ${more && found.length > shown.length && html`<a href="#/list/pods?unwell=yes">All pods that are not well</a>`}
      ${found.length > MOST.troubles && html`<button class="quiet" aria-expanded=${more} onClick=${() => setMore(!more)}>${more ? "Show fewer" : "Show more"}</button>`}
    </div>
    <ul class="card troubles">${shown.map((trouble) => html`<${Trouble} key=${trouble.key} trouble=${trouble} />`)}</ul>
  </section>`;
}

function Way({ way, lit, pressed, onPoint, onPress }) {
  const { object, name, health, note, pods, ready } = way;
  const behind = pods ? `${ready}/${pods.length}` : "";
  return html`<li class="way ${lit ? "lit" : ""}" onMouseEnter=${() => onPoint(way.key)} onMouseLeave=${() => onPoint("")}>
    <${Mark} health=${health} />
    <div>
      <a href=${hrefTo(object)}>${name}</a>${!namespace.value && html` <span class="muted">${object.metadata.namespace}</span>`}
      <small title=${note}>${object.kind === "Service" ? note : `${object.kind} ${note}`}</small>
    </div>
    ${pods && html`<button aria-pressed=${pressed} title="Pods that are ready. Press to mark them." aria-label="${behind} pods of ${object.kind} ${name} are ready; mark them" onClick=${onPress}>${behind}</button>`}
  </li>`;
}

function Ways({ ways, shown, pinned, setPointed, setPinned }) {
  const some = atMost(ways, MOST.ways);
  const line = (way) => html`<${Way} key=${way.key} way=${way} lit=${way === shown || shown?.services?.includes(way.key)} pressed=${way.key === pinned}
    onPoint=${setPointed} onPress=${() => setPinned(way.key === pinned ? "" : way.key)} />`;
  return html`<section class="ways" aria-labelledby="ways">
    <h2 id="ways">Ways in</h2>
    ${some.length ? html`<ul class="card">${some.map(line)}</ul>` : html`<p class="card muted">No Service or Ingress leads here.</p>`}
    ${ways.length > some.length && html`<p><a href="#/list/services">${ways.length - some.length} more</a></p>`}
  </section>`;
}

function NamedPod({ pod: { object, name, health, cell }, lit }) {
  const stem = workloadOf(object);
  const short = stem === name ? "" : name.slice(name.lastIndexOf("-"));
  return html`<li>
    <a class="pod ${health} ${lit ? "lit" : ""}" href=${hrefTo(object)} title="${object.metadata.namespace}/${name}: ${cell("status")}">
      <${Mark} health=${health} /><span>${stem}<span class="muted">${short}</span></span>${lit && html`<span class="unseen">marked</span>`}
    </a>
  </li>`;
}

/** Shows the pods of applications, and below them the cluster's own. */
function NamedPods({ pods, lit }) {
  const list = (some) =>
    some.length > 0 && html`<ul>${some.map((pod) => html`<${NamedPod} key=${pod.key} pod=${pod} lit=${lit?.has(pod)} />`)}</ul>`;
  const parts = pods.filter(isClusters);
  return html`${list(pods.filter((pod) => !isClusters(pod)))}
  ${parts.length > 0 && html`<p class="parts muted">The cluster's own parts (kube-system)</p>`}${list(parts)}`;
}

/** Shows many pods as shapes, with one path for all that look alike. It is a picture for the mouse; the box's link lists the same pods. */
function Squares({ pods, lit }) {
  const told = [...Map.groupBy(pods, (pod) => pod.cell("status"))]
    .map(([status, some]) => `${some.length} ${status}`)
    .join(", ");
  const drawn = (number) =>
    `M${(number % ACROSS) * CELL} ${Math.floor(number / ACROSS) * CELL}${SHAPES[pods[number].health]}`;
  const alike = Map.groupBy(pods.keys(), (number) => pods[number].health + (lit?.has(pods[number]) ? " lit" : ""));
  const podAt = ({ currentTarget, clientX, clientY }) => {
    const { left, top, width } = currentTarget.getBoundingClientRect();
    const [column, row] = [clientX - left, clientY - top].map((offset) => Math.floor((offset / width) * ACROSS));
    return pods[row * ACROSS + column];
  };
  const name = (event) => {
    const pod = podAt(event);
    event.currentTarget.title = pod ? `${pod.object.metadata.namespace}/${pod.name}: ${pod.cell("status")}` : "";
  };
  return html`<div class="squares" role="img" aria-label=${told} onMouseMove=${name} onClick=${(event) => podAt(event) && go(hrefTo(podAt(event).object))}>
    <svg viewBox="0 0 ${ACROSS * CELL} ${Math.ceil(pods.length / ACROSS) * CELL}">
      ${[...alike].map(([look, numbers]) => html`<path class=${look} d=${numbers.map(drawn).join("")} />`)}
    </svg>
  </div>`;
}

function Box({ box: { name, node, pods }, lit, named }) {
  const some = atMost(pods, MOST.podsInBox);
  const marked = lit ? some.filter((pod) => lit.has(pod)) : [];
  const inside = useMemo(() => html`<${named ? NamedPods : Squares} pods=${some} lit=${lit} />`, [named, ...some, ...marked]);
  const notes = node
    ? [node.cell("roles"), ...node.cell("status").split(",")].filter((note) => note !== "<none>" && note !== "Ready")
    : [];
  return html`<div class="box card ${name ? (node?.health ?? "") : "nowhere"}">
    <div class="row">
      ${node && html`<${Mark} health=${node.health} />`}
      <h3>${node ? html`<a href=${hrefTo(node.object)}>${name}</a>` : name || "On no node"}</h3>
      ${notes.map((note) => html`<span class="chip">${note}</span>`)}
      <a class="count" href=${hrefOf(["list", "pods"], name ? { node: name } : { unwell: "yes" })}>${counted(pods.length, "pod")}</a>
    </div>
    ${pods.length > 0 && inside}
  </div>`;
}

function Nodes({ found, lit, named }) {
  return html`<section aria-labelledby="nodes">
    <h2 id="nodes">Nodes and their pods</h2>
    <div class="boxes ${lit ? "marking" : ""} ${named ? "" : "dense"}">
      ${found.slice(0, MOST.boxes).map((box) => html`<${Box} key=${box.name} box=${box} lit=${lit} named=${named} />`)}
    </div>
    ${!found.length && html`<p class="card muted">There is no node and no pod to show.</p>`}
    ${found.length > MOST.boxes && html`<p><a href="#/list/nodes">${counted(found.length - MOST.boxes, "more node")}</a></p>`}
  </section>`;
}

function Summary({ nodes, pods }) {
  const words = { well: "ready", waiting: "waiting", failing: "failing", done: "finished" };
  const groups = Map.groupBy(pods, (pod) => pod.health);
  return html`<p class="summary">
    <span>${nodes.length > 0 && `${counted(nodes.length, "node")}, `}${counted(pods.length, "pod")}</span>
    ${Object.entries(words).map(([health, word]) => groups.has(health) && html`<span><span class="mark ${health}"></span> ${grouped(groups.get(health).length)} ${word}</span>`)}
  </p>`;
}

function useMap() {
  const lists = ["pods", "nodes", "services", ...OTHERS].map((id) => useList(id));
  const [ingresses, gateways, routes] = DOORS.map((id) => useList(id, false).items);
  const loaded = lists.every((list) => list.loaded || !list.resource); // with only some, it would tell of troubles that are none
  const drawn = useMemo(() => {
    const [pods, nodes, services, ...others] = lists.map((list) => (loaded ? entries(list) : []));
    const inner = serviceWays(services, pods, others.flat());
    const known = !lists[2].error; // else every door would seem to lead nowhere
    const toPods = inner.filter((way) => way.pods || !isClusters(way) || namespace.value === "kube-system");
    const ways = [...(known ? doors({ ingresses, gateways, routes }, inner, namespace.value) : []), ...toPods];
    return {
      pods,
      nodes,
      ways,
      boxes: boxes(nodes, pods),
      troubles: troubles({ nodes, pods, ways, others: others.flat() }),
    };
  }, [...lists.map((list) => list.items), ingresses, gateways, routes]);
  return { ...drawn, list: { ...lists[0], loaded } };
}

/** Returns the custom resources that are not well. Nothing is loaded for them before the map is `drawn`. */
function useCustomTroubles(drawn) {
  const [space, [known, setKnown]] = [useShared(namespace), useState({})];
  const tell = (found) => setKnown({ space, found });
  useAsync((signal) => drawn && import("./custom.js").then(({ follow }) => follow(space, tell, signal)), [drawn, space]);
  return known.space === space ? known.found : [];
}

/** Says how to start pods; or else that the chosen namespace is gone, as that of a lesson is after the next start. */
function Empty() {
  const space = useShared(namespace);
  const spaces = useLive(resourceNamed("namespaces"), { table: true });
  const takesPods = ({ metadata, cells }) => metadata.name === space && cells[1] !== "Terminating";
  if (space && spaces.loaded && !spaces.error && !spaces.items.some(takesPods))
    return html`<p class="notice">Namespace ${space} is not in this cluster, or is being deleted. Choose another at the top of the page.
      ${space.startsWith("learn-") && html` <a href="#/learn">Learn</a> leads to your present lesson.`}</p>`;
  const first = `kubectl create deployment web --image=nginx --replicas=2${space && ` -n ${space}`}`;
  return html`<div class="notice row">Nothing of yours runs here yet. This starts two pods: <${Command} text=${first} /></div>`;
}

export function MapPage() {
  const map = useMap();
  const unwell = [...map.troubles, ...useCustomTroubles(map.list.loaded)].sort((a, b) => rank(a.health) - rank(b.health));
  const [pointed, setPointed] = useState("");
  const [pinned, setPinned] = useState("");
  const shown = map.ways.find((way) => way.key === (pointed || pinned));
  const { loaded, error, resource } = map.list;
  const heading = html`<div class="row heading"><h1>Map</h1>${loaded && !error && html`<${Summary} nodes=${map.nodes} pods=${map.pods} />`}</div>`;
  if (!loaded || error)
    return html`<div class="stack">${heading}${error ? html`<${Refused} resource=${resource} error=${error} />` : html`<p class="empty">Loading…</p>`}</div>`;
  return html`<div class="stack map">
    ${heading} ${unwell.length > 0 && html`<${Troubles} found=${unwell} />`}
    ${!unwell.length && map.pods.every((pod) => isClusters(pod) && !namespace.value) && html`<${Empty} />`}
    <div class="plan">
      <${Ways} ways=${map.ways} ...${{ shown, pinned, setPointed, setPinned }} />
      <${Nodes} found=${map.boxes} lit=${shown?.pods && new Set(shown.pods)} named=${map.pods.length <= NAMED_PODS} />
    </div>
  </div>`;
}
