// An object's earlier revisions, from Navarch's history, and undo as `navarch undo --revision` does it.
import { ApiError, can, pathOf, request, withQuery } from "../api.js";
import { Command, Failure, counted, html, useAsync, useEffect, usePolled, useState } from "../ui.js";
import { merge } from "./actions.js";
import { Differences, differences } from "./differences.js";
import { Ago, Confirm, Switch } from "./parts.js";

const PAGE = 20;
const MOST = 200;
const ATTEMPTS = 5;
const MANAGER = "navarch-undo";
const DONE = { create: "Created", update: "Changed", delete: "Deleted", terminate: "Deleted" };

const ask = (what, { resource, namespace, name }, query, signal) =>
  request(withQuery(`/navarch/history/${what}`, { kind: resource.id, namespace, name, ...query }), { signal });
const fieldsOf = (step) => differences(step.before, step.after);

/** Makes the write of an undo's step, in the version that its objects have. */
async function write(target, { before, after, preconditions, managedFields }) {
  const resource = { ...target.resource, apiVersion: (before ?? after).apiVersion };
  const path = pathOf(resource, target.namespace, target.name);
  const send = (to, method, body) => request(withQuery(to, { fieldManager: MANAGER }), { method, body });
  if (!after) return request(path, { method: "DELETE", body: { preconditions, propagationPolicy: "Background" } });
  if (before) return send(path, "PUT", { ...after, metadata: { ...after.metadata, ...preconditions } });
  await send(pathOf(resource, target.namespace), "POST", after);
  if (managedFields?.length) await merge(path, { metadata: { managedFields } }, MANAGER).catch(() => {}); // the object is back all the same
}

/** Carries out the step that was shown. Where the object has moved on, it plans again, and goes on only if the same is to be done. */
async function carryOut(target, revision, shown) {
  for (let step = shown, left = ATTEMPTS; ; ) {
    try {
      return await write(target, step);
    } catch (error) {
      if (error.code !== 409 || !--left) throw error;
    }
    [step] = (await ask("undo", target, { revision })).items;
    const told = (each) => each && JSON.stringify([fieldsOf(each), each.conflicts, each.preconditions?.uid]);
    if (told(step) !== told(shown)) throw new ApiError({ code: 409, message: "Somebody has changed it meanwhile. Cancel, and look again." });
  }
}

function Undo({ target, revision, onClose }) {
  const { value, error } = useAsync((signal) => ask("undo", target, { revision }, signal), []);
  if (!value && !error) return null;
  const steps = value?.items ?? [];
  const step = steps.length === 1 ? steps[0] : null;
  const changes = step && fieldsOf(step).length > 0;
  const [verb, sentence] = !changes ? ["Undo"] : !step.after ? ["Delete", "This deletes the object."] : !step.before ? ["Bring back", "The object comes back, with a new uid. The data of a volume does not."] : ["Undo"];
  return html`<${Confirm} title="Undo revision ${revision}?" verb=${verb} danger=${verb === "Delete"} disabled=${!changes} act=${() => carryOut(target, revision, step)} onClose=${onClose}>
    ${error && html`<${Failure} error=${error} />`}
    ${value && !steps.length && html`<p>There is nothing to undo: the object is as it would be without this change.</p>`}
    ${steps.length > 1 && html`<p>This concerns ${counted(steps.length, "object")}. The terminal shows them all, and asks:</p><${Command} text="navarch undo --revision ${revision}" />`}
    ${changes && (sentence ? html`<p>${sentence}</p>` : html`<${Differences} fields=${fieldsOf(step)} />`)}
    ${step?.conflicts.map((conflict) => html`<p class="notice waiting">This stays as it is: ${conflict}</p>`)}
    ${step?.warning && html`<p class="notice waiting">${step.warning}</p>`}
  <//>`;
}

function Change({ change, onUndo }) {
  const { revision, action, time, user, manager, before, after, unknown } = change;
  const fields = differences(before, after);
  const isStatus = before && after && !differences(before, after, { status: false }).length;
  const shown = html`<${Differences} fields=${fields} />`;
  return html`<li class="card">
    <div class="row">
      <div class="grow">
        <h2>${DONE[action] ?? action} <${Ago} time=${time} /></h2>
        <span class="muted">${user && `by ${user}`}${manager && ` with ${manager}`} · revision ${revision}</span>
      </div>
      ${onUndo && !unknown && !isStatus && html`<button aria-label="Undo revision ${revision}" onClick=${() => onUndo(revision)}>Undo</button>`}
    </div>
    ${unknown ? html`<p class="muted">${unknown}</p>` : before && after ? shown : html`<details><summary class="muted">${counted(fields.length, "field")}</summary>${shown}</details>`}
  </li>`;
}

function Refusal({ error }) {
  if (error.code === 403) return html`<p class="notice waiting">You have no right to this object's history: ${error.message}</p>`;
  if (error.code === 404) return html`<p class="empty">This server keeps no history. It is a fork, has no data folder, or was started with <code>--history-age 0</code>.</p>`;
  return error.code === 400 ? html`<p class="empty">There is no history here: ${error.message}.</p>` : html`<${Failure} error=${error} />`;
}

/** Returns a value once it has stayed the same for a moment. */
function useSettled(value) {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), 500);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}

export function History(target) {
  const { resource, namespace, name, object } = target;
  const [system, setSystem] = useState(Boolean(object?.metadata.ownerReferences?.length));
  const [limit, setLimit] = useState(PAGE);
  const [undoing, setUndoing] = useState(0);
  const version = useSettled(object?.metadata.resourceVersion);
  const { value, error } = usePolled((signal) => ask("changes", target, { objects: true, system, limit }, signal), [version, system, limit], () => 60);
  const verb = object ? "update" : "create";
  const { value: mayUndo } = useAsync(() => can(verb, resource, namespace, name), [verb]);
  if (!value) return error && html`<${Refusal} error=${error} />`;
  return html`<div class="row">
      <span class="muted grow">Complete since ${new Date(value.completeSince.time).toLocaleString()}.${value.gap && " Before that it has a gap."}${mayUndo === false && " You have no right to undo."}</span>
      <${Switch} label="Also what the cluster did itself" on=${system} onSwitch=${setSystem} />
    </div>
    ${!value.items.length && html`<p class="empty">No change is known.</p>`}
    <ol class="changes">${value.items.map((change) => html`<${Change} key=${change.revision} change=${change} onUndo=${mayUndo && setUndoing} />`)}</ol>
    ${value.more && html`<div>${limit < MOST ? html`<button onClick=${() => setLimit(limit + PAGE)}>Show earlier changes</button>` : html`<p class="muted"><code>navarch history</code> has the earlier ones.</p>`}</div>`}
    ${undoing > 0 && html`<${Undo} target=${target} revision=${undoing} onClose=${() => setUndoing(0)} />`}`;
}
