// Scale, restart and delete: each is offered to those who may, and asks first.
import { can, controllerOf, pathOf, request, withQuery } from "../api.js";
import { Failure, html, useAsync, useState } from "../ui.js";
import { Confirm } from "./parts.js";
import { isBuiltIn } from "./pods.js";

const RESTARTS = ["deployments.apps", "statefulsets.apps", "daemonsets.apps"];

/** Kinds whose deletion takes much along. Their name must be typed. */
const GRAVE = {
  namespaces: "Everything in it is deleted with it.",
  nodes: "Its pods are deleted with it.",
  persistentvolumes: "Its data may be deleted with it, and no undo brings that back.",
  persistentvolumeclaims: "The data of its volume may be deleted with it, and no undo brings that back.",
  "customresourcedefinitions.apiextensions.k8s.io": "Every object of this kind is deleted with it.",
};

const pathTo = (resource, { metadata }, subresource) => pathOf(resource, metadata.namespace, metadata.name, subresource);
export const merge = (path, body, fieldManager = "navarch-dashboard") => request(withQuery(path, { fieldManager }), { method: "PATCH", type: "application/merge-patch+json", body });

function Scale({ resource, object, onClose }) {
  const path = pathTo(resource, object, "scale");
  const { value: scale, error } = useAsync((signal) => request(path, { signal }), []);
  const owner = controllerOf(object);
  const act = ({ replicas }) => merge(path, { spec: { replicas: replicas.valueAsNumber } });
  if (!scale && !error) return null;
  return html`<${Confirm} title="Scale ${object.metadata.name}" verb="Scale" act=${act} disabled=${!scale} onClose=${onClose}>
    ${error && html`<${Failure} error=${error} />`}
    ${scale && html`<label class="field"><span>Replicas</span><input name="replicas" type="number" min="0" required defaultValue=${String(scale.spec.replicas ?? 0)} /></label>`}
    ${owner && html`<p>It belongs to the ${owner.kind} ${owner.name}, which may set the number back.</p>`}
  <//>`;
}

function Restart({ resource, object, onClose }) {
  const act = () => {
    const annotations = { "kubectl.kubernetes.io/restartedAt": new Date().toISOString().replace(/\.\d+/, "") };
    return merge(pathTo(resource, object), { spec: { template: { metadata: { annotations } } } });
  };
  const { paused, updateStrategy, strategy } = object.spec;
  const how = { Recreate: "All its pods end, and then new ones start.", OnDelete: "Its pods are replaced only when you delete them." };
  return html`<${Confirm} title="Restart ${object.metadata.name}?" verb="Restart" act=${act} disabled=${paused} onClose=${onClose}>
    <p>${paused ? "It is paused. First resume it, with kubectl rollout resume." : (how[(updateStrategy ?? strategy)?.type] ?? "New pods replace the present ones, step by step.")}</p>
  <//>`;
}

function Delete({ resource, object, onClose }) {
  const [{ name, uid }] = useState(object.metadata); // the one that was asked about, even if another takes its name
  const [typed, setTyped] = useState("");
  const [grave, owner] = [GRAVE[resource.id], controllerOf(object)];
  const act = () => request(pathTo(resource, object), { method: "DELETE", body: { preconditions: { uid }, propagationPolicy: "Background" } });
  const usual = owner ? `It belongs to the ${owner.kind} ${owner.name}, which may make a new one.` : "Whatever it owns is deleted with it.";
  return html`<${Confirm} title="Delete the ${resource.kind} ${name}?" verb="Delete" danger act=${act} disabled=${grave && typed !== name} onClose=${onClose}>
    <p>${grave ?? (isBuiltIn(object) ? "This restarts that part of the cluster." : usual)}</p>
    ${grave && html`<label class="field"><span>Type its name</span><input autocomplete="off" onInput=${(event) => setTyped(event.target.value)} /></label>`}
  <//>`;
}

const ACTIONS = [
  { title: "Scale", view: Scale, verb: "patch", subresource: "scale", fits: (resource) => resource.subresources.includes("scale") },
  { title: "Restart", view: Restart, verb: "patch", fits: (resource) => RESTARTS.includes(resource.id) },
  { title: "Delete", view: Delete, verb: "delete", fits: (resource) => resource.verbs.includes("delete") },
];

export function Actions({ resource, object }) {
  const { namespace, name } = object.metadata;
  const [open, setOpen] = useState(null);
  const { value: allowed = [] } = useAsync(async () => {
    const answers = await Promise.all(ACTIONS.map((each) => each.fits(resource) && can(each.verb, resource, namespace, name, each.subresource)));
    return ACTIONS.filter((_, index) => answers[index]);
  }, [resource]);
  return html`<div class="row">
    ${allowed.map((action) => html`<button class=${action.view === Delete ? "danger" : ""} onClick=${() => setOpen(action)}>${action.title}</button>`)}
    ${open && html`<${open.view} resource=${resource} object=${object} onClose=${() => setOpen(null)} />`}
  </div>`;
}
