// Finds the pods that belong to an object: those whose logs, usage, shell and ports its page has.
import { resourceNamed } from "../api.js";
import { useLive } from "../live.js";
import { byName } from "../ui.js";

const WITH_SELECTOR = ["deployments.apps", "replicasets.apps", "statefulsets.apps", "daemonsets.apps", "jobs.batch"];
const WITH_LABELS = ["services", "replicationcontrollers"];

function textOf({ matchLabels = {}, matchExpressions = [] }) {
  const expression = ({ key, operator, values }) => ({ Exists: key, DoesNotExist: `!${key}` })[operator] ?? `${key} ${operator.toLowerCase()} (${values})`;
  return [...Object.entries(matchLabels).map((pair) => pair.join("=")), ...matchExpressions.map(expression)].join();
}

/** Returns the selector of an object's pods as text; "" where it has none. A custom kind that scales has it in its status. */
function selectorOf(resource, { spec, status }) {
  if (WITH_SELECTOR.includes(resource.id)) return textOf(spec.selector ?? {});
  if (WITH_LABELS.includes(resource.id)) return textOf({ matchLabels: spec.selector });
  return resource.subresources.includes("scale") && typeof status?.selector === "string" ? status.selector : "";
}

export const isOwnedBy = (object, owner) => object.metadata.ownerReferences?.some(({ uid }) => uid === owner.metadata.uid);

/** Returns `{applies, labels, pods, loaded, error}`; `labels` selects the pods, unless the object is one itself. */
export function usePods(resource, object) {
  const namespace = object?.metadata.namespace;
  const isCronJob = Boolean(object) && resource.id === "cronjobs.batch";
  const jobs = useLive(isCronJob && resourceNamed("jobs.batch"), { namespace, table: "Metadata" });
  const names = jobs.items.filter((job) => isOwnedBy(job, object)).map((job) => job.metadata.name);
  const labels = names.length ? `batch.kubernetes.io/job-name in (${names})` : object ? selectorOf(resource, object) : "";
  const { items, loaded, error } = useLive(labels && resourceNamed("pods"), { namespace, labels });
  if (object && resource.id === "pods") return { applies: true, pods: [object], loaded: true };
  return { applies: isCronJob || Boolean(labels), labels, pods: items.toSorted(byName), loaded: labels ? loaded : jobs.loaded, error: error ?? jobs.error };
}

/** Returns a pod's containers in the order in which they start, each with its `status` if it has one. */
export function containersOf({ spec, status = {} }) {
  const statuses = [status.initContainerStatuses, status.containerStatuses, status.ephemeralContainerStatuses].flatMap((list) => list ?? []);
  const all = [spec.initContainers?.map((each) => ({ ...each, init: true })), spec.containers, spec.ephemeralContainers].flatMap((list) => list ?? []);
  return all.map((container) => ({ ...container, status: statuses.find(({ name }) => name === container.name) }));
}

/** Whether a pod stands for a part of the cluster that runs inside one of Navarch's processes, as `api/built_in.py` has it. */
export const isBuiltIn = ({ kind, spec }) => kind === "Pod" && Boolean(spec?.containers?.[0]?.image?.startsWith("navarch.local/built-in/"));

export const runningPods = (pods) => pods.filter((pod) => containersOf(pod).some(({ status }) => status?.state?.running));

/** Returns the pod with a name, or else the first. */
export const podNamed = (pods, name) => pods.find((pod) => pod.metadata.name === name) ?? pods[0];
