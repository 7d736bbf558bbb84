// Judges a row of a Table by its cells, as somebody would who reads `kubectl get`. Why it is so, the server says.
const POD_WAITS = /^(Pending|ContainerCreating|PodInitializing|Init:\d+\/\d+|Terminating|SchedulingGated|NotReady)$/;
const WORDS = [
  ["failing", /^(NotReady|Unknown|Failed|PartiallyFailed|FailureTarget|Lost|Unhealthy|Denied|False|Error|Degraded)\b/i],
  ["waiting", /^(Pending|Terminating|Progressing|Released|Suspended|Paused)\b/i],
  ["done", /^(Complete|Completed|Succeeded|SuccessCriteriaMet)\b/i],
  ["well", /^(Ready|Active|Bound|Available|Healthy|Running|Approved|True)\b/i],
];
const TELLING = ["ready", "health status", "status", "phase", "available", "programmed", "condition"];

/** Returns a function that gives a row's cell by its column's name, in lower case. */
export function cellReader(columns) {
  const places = new Map(columns.map(({ name }, index) => [name.toLowerCase(), index]));
  return (row, name) => row.cells[places.get(name)];
}

const byCount = (ready, wanted) => (wanted === 0 ? "done" : ready >= wanted ? "well" : ready ? "waiting" : "failing");

function ofPod(row, cell) {
  const status = cell(row, "status");
  const [ready, all] = cell(row, "ready").split("/");
  if (status === "Running") return ready === all ? "well" : "waiting";
  if (status === "Completed" || status === "Succeeded") return "done";
  return POD_WAITS.test(status) ? "waiting" : "failing";
}

function ofAny(row, cell) {
  const fraction = /^(\d+)\/(\d+)$/.exec(cell(row, "ready"));
  if (fraction) return byCount(+fraction[1], +fraction[2]);
  if (Number.isInteger(cell(row, "desired")) && Number.isInteger(cell(row, "ready")))
    return byCount(cell(row, "ready"), cell(row, "desired"));
  if (cell(row, "ready") === "Unknown") return "waiting"; // as controllers say while they are at work
  for (const name of TELLING) {
    const found = WORDS.find(([, pattern]) => pattern.test(cell(row, name) ?? ""));
    if (found) return found[0];
  }
  return null;
}

const JUDGES = new Map([
  ["pods", ofPod],
  ["events", (row, cell) => (cell(row, "type") === "Warning" ? "failing" : null)],
  ["events.events.k8s.io", (row, cell) => (cell(row, "type") === "Warning" ? "failing" : null)],
  ["services", (row, cell) => (cell(row, "external-ip") === "<pending>" ? "waiting" : null)],
  ["ingresses.networking.k8s.io", (row, cell) => (cell(row, "address") ? null : "waiting")],
  [
    "horizontalpodautoscalers.autoscaling",
    (row, cell) => (cell(row, "targets").includes("<unknown>") ? "waiting" : "well"),
  ],
]);

/** Returns a function from a row to "well", "waiting", "failing", "done", or null where its cells tell nothing. */
export function judge(resource, columns) {
  const [cell, own] = [cellReader(columns), JUDGES.get(resource?.id) ?? ofAny];
  return (row) => (row.health ??= row.metadata.deletionTimestamp ? "waiting" : own(row, cell));
}

export const isUnwell = (health) => health === "failing" || health === "waiting";

/** Orders healths, the worst first. */
export const rank = (health) => (health === "failing" ? 0 : health === "waiting" ? 1 : health === "done" ? 3 : 2);
