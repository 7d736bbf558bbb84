// Decides what the map shows: which pods are in which box, what stands behind each way in, and what is not well.
import { controllerOf } from "./api.js";
import { cellReader, isUnwell, judge, rank } from "./health.js";
import { naturally } from "./ui.js";

export const keyOf = ({ kind, metadata }) => `${kind}/${metadata.namespace ?? ""}/${metadata.name}`;
const byKey = (a, b) => (a.key < b.key ? -1 : 1);
const worstFirst = (a, b) => rank(a.health) - rank(b.health) || byKey(a, b);

/** Returns what the map knows of each row of a list: `{object, key, name, health, cell(name)}`. */
export function entries({ resource, items, columns }) {
  const [cell, healthOf] = [cellReader(columns), judge(resource, columns)];
  return items.map(
    (row) =>
      (row.entry ??= {
        object: row,
        key: keyOf(row),
        name: row.metadata.name,
        health: healthOf(row),
        cell: (name) => cell(row, name),
      }),
  );
}

/** Returns the name of what made a pod, as far as its metadata tells: "web" for web-548f5c9687-c6tsg. */
export function workloadOf({ metadata: { name, generateName, labels } }) {
  const hash = labels?.["pod-template-hash"];
  const stem = generateName?.replace(/-$/, "") ?? name;
  return hash && stem.endsWith(`-${hash}`) ? stem.slice(0, -hash.length - 1) : stem;
}

/** Tells whether a pod or a Service is a part of the cluster itself, and not of somebody's application. */
export const isClusters = ({ object: { kind, metadata } }) =>
  metadata.namespace === "kube-system" || (kind === "Service" && metadata.namespace === "default" && metadata.name === "kubernetes");

/** Returns `{name, node, pods}` for each node, and one for the pods that have none. A node that is not listed is known by its pods. */
export function boxes(nodes, pods) {
  const placed = Map.groupBy(pods, (pod) => pod.cell("node").replace("<none>", ""));
  const listed = new Map(nodes.map((node) => [node.name, node]));
  const names = [...new Set([...placed.keys(), ...listed.keys()])].sort(naturally);
  const found = names.map((name) => ({ name, node: listed.get(name), pods: (placed.get(name) ?? []).sort(byKey) }));
  const isCalm = (box) =>
    !!box.name && !isUnwell(box.node?.health) && !box.pods.some((pod) => pod.health === "failing");
  return found.length > 12 ? found.sort((a, b) => isCalm(a) - isCalm(b)) : found.sort((a, b) => !a.name - !b.name);
}

function podsByLabel(pods, wanted) {
  const index = new Map();
  for (const pod of pods) {
    const { namespace, labels = {} } = pod.object.metadata;
    for (const label in labels) {
      if (!wanted.has(label)) continue;
      const key = `${namespace} ${label}=${labels[label]}`;
      index.get(key)?.push(pod) ?? index.set(key, [pod]);
    }
  }
  return index;
}

/** Whether a Service is meant to have no pods: an operator has made it, or its workload is scaled to 0. */
function isIdle(service, selector, resting) {
  const selects = ({ object, name, cell }) =>
    object.metadata.namespace === service.object.metadata.namespace &&
    (name === service.name || selector.every((pair) => cell("selector")?.split(",").includes(pair)));
  return controllerOf(service.object)?.apiVersion.includes(".") || resting.some(selects);
}

/** Returns each Service as a way in: its entry with `pods`, how many are `ready`, and a `note`. One without a selector has `pods` null. */
export function serviceWays(services, pods, workloads) {
  const resting = workloads.filter(({ cell }) => cell("ready") === "0/0");
  const selectorOf = ({ cell }) => (cell("selector") === "<none>" ? [] : cell("selector").split(","));
  const index = podsByLabel(pods, new Set(services.flatMap(selectorOf).map((pair) => pair.split("=")[0])));
  return services.toSorted(byKey).map((service) => {
    const selector = selectorOf(service);
    const [fewest] = selector
      .map((pair) => index.get(`${service.object.metadata.namespace} ${pair}`) ?? [])
      .sort((a, b) => a.length - b.length);
    const pairs = selector.map((pair) => pair.split("="));
    const behind =
      fewest?.filter(
        ({ object, health }) =>
          health !== "done" && pairs.every(([key, value]) => object.metadata.labels[key] === value),
      ) ?? null;
    const ready = behind?.filter((pod) => pod.health === "well").length;
    const note = `${service.cell("type")} ${service.cell("port(s)").replaceAll("/TCP", "").replace("<none>", "")}`;
    const unserved = () => (!behind.length && isIdle(service, selector, resting) ? "done" : "failing");
    return {
      ...service,
      pods: behind,
      ready,
      note,
      health: ready === 0 ? unserved() : (service.health ?? (behind && "well")),
    };
  });
}

function door({ object, note, backends, hasAddress }, services) {
  const keys = [...new Set(backends.map((metadata) => keyOf({ kind: "Service", metadata })))];
  const behind = keys.map((key) => services.get(key));
  const pods = [...new Set(behind.flatMap((service) => service?.pods ?? []))];
  const health = behind.some((service) => !service || service.ready === 0)
    ? "failing"
    : hasAddress
      ? "well"
      : "waiting";
  return {
    object,
    key: keyOf(object),
    name: object.metadata.name,
    note,
    services: keys,
    lost: behind.includes(undefined),
    pods,
    ready: pods.filter((pod) => pod.health === "well").length,
    health,
  };
}

/** Returns the Services that an Ingress or a route sends requests to, as `{namespace, name}`; none for another kind. */
export function backendsOf({ kind, spec, metadata: { namespace } }) {
  const rules = spec?.rules ?? [];
  const ofIngress = () => [spec?.defaultBackend, ...rules.flatMap((rule) => rule.http?.paths ?? []).map((path) => path.backend)].map((to) => to?.service);
  const ofRoute = () => rules.flatMap((rule) => rule.backendRefs ?? []).filter((to) => (to.kind ?? "Service") === "Service");
  const found = kind === "Ingress" ? ofIngress() : /^(HTTP|GRPC)Route$/.test(kind) ? ofRoute() : [];
  return found.filter(Boolean).map((to) => ({ namespace, ...to }));
}

function ofIngress(ingress) {
  const note = [...new Set(ingress.spec?.rules?.map((rule) => rule.host ?? "*"))].join(", ");
  return { object: ingress, note, backends: backendsOf(ingress), hasAddress: ingress.status?.loadBalancer?.ingress?.length };
}

function ofGateway(gateway, routes) {
  const own = routes.filter(({ spec, metadata }) =>
    spec?.parentRefs?.some(
      ({ kind = "Gateway", name, namespace = metadata.namespace }) =>
        keyOf({ kind, metadata: { name, namespace } }) === keyOf(gateway),
    ),
  );
  const addresses = gateway.status?.addresses?.map((address) => address.value) ?? [];
  const hosts = [...new Set(own.flatMap((route) => route.spec.hostnames ?? []))];
  return {
    object: gateway,
    note: (hosts.length ? hosts : addresses).join(", "),
    backends: own.flatMap(backendsOf),
    hasAddress: addresses.length,
  };
}

/** Returns Ingresses and Gateways as ways in, each with the `services` and `pods` behind it. `shown` is the map's namespace. */
export function doors({ ingresses, gateways, routes }, serviceWays, shown) {
  const services = new Map(serviceWays.map((service) => [service.key, service]));
  const found = [...ingresses.map(ofIngress), ...gateways.map((gateway) => ofGateway(gateway, routes))];
  return found.map((each) =>
    door({ ...each, backends: each.backends.filter(({ namespace }) => !shown || namespace === shown) }, services),
  );
}

/** Returns a test for failures that are over: of a Job that has completed since or has a later one that has, or an evicted pod that is replaced. */
function history(others) {
  const jobs = others.filter(({ object }) => object.kind === "Job");
  const over = new Set();
  for (const runs of Map.groupBy(jobs, (job) => controllerOf(job.object)?.uid ?? job.key).values()) {
    const created = (job) => job.object.metadata.creationTimestamp;
    const last = runs.filter((job) => job.health === "done").map(created).sort().at(-1) ?? "";
    const ofCron = (job) => controllerOf(job.object)?.kind === "CronJob";
    for (const job of runs) if (job.health === "done" || (ofCron(job) && job.health === "failing" && created(job) < last)) over.add(job.key);
  }
  const whole = new Set(others.filter(({ health }) => health === "well").map(({ key }) => key));
  return ({ object, key, cell }) => {
    if (object.kind !== "Pod") return over.has(key);
    const { namespace, labels } = object.metadata;
    const keyFor = (kind, name) => keyOf({ kind, metadata: { namespace, name } });
    const evicted = /^(Evicted|ContainerStatusUnknown)$/.test(cell("status"));
    return over.has(keyFor("Job", labels?.["job-name"] ?? "")) || (evicted && whole.has(keyFor("Deployment", workloadOf(object))));
  };
}

/**
 * Returns what is not well, the worst first, and each trouble once: the pods of one workload that have the same status are one
 * entry with a `count`, and a workload or a way in is left out where a pod or a Service that is listed accounts for it.
 */
export function troubles({ nodes, pods, others, ways }) {
  const isOver = history(others);
  const unwell = (found) => found.filter((entry) => isUnwell(entry.health) && !isOver(entry));
  const workload = (pod) => `${pod.object.metadata.namespace}/${workloadOf(pod.object)}`;
  const alike = Map.groupBy(unwell(pods).sort(byKey), (pod) => `${workload(pod)} ${pod.cell("status")}`);
  const told = new Set(unwell(pods).map(workload));
  const failingWays = new Set(ways.filter((way) => way.health === "failing").map((way) => way.key));
  const isAccountedFor = (way) =>
    (way.health === "failing" && way.ready === 0 && way.pods.length > 0) ||
    way.services?.some((key) => failingWays.has(key));
  const stateOf = ({ cell }) =>
    cell("status") ?? `${[cell("ready"), cell("desired")].filter((part) => part !== undefined).join("/")} ready`;
  const wayState = (way) => (way.health === "waiting" ? "No address" : way.lost ? "No Service" : "No pods");
  const isUntold = ({ object, name }) =>
    object.kind === "PersistentVolumeClaim" || !told.has(`${object.metadata.namespace}/${name}`);
  const found = [
    ...unwell(nodes).map((node) => ({ ...node, state: stateOf(node) })),
    ...[...alike.values()].map(([pod, ...more]) => ({
      ...pod,
      count: more.length + 1,
      state: stateOf(pod).replace("Running", "Not ready"),
    })),
    ...unwell(others)
      .filter(isUntold)
      .map((entry) => ({ ...entry, state: stateOf(entry) })),
    ...unwell(ways)
      .filter((way) => !isAccountedFor(way))
      .map((way) => ({ ...way, state: wayState(way) })),
  ];
  return found.sort((a, b) => rank(a.health) - rank(b.health));
}

/** Returns at most `most` entries in their order; where there are more, the unwell come first. */
export const atMost = (found, most) => (found.length > most ? found.toSorted(worstFirst).slice(0, most) : found);
