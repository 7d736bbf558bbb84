// The first tab: what kubectl would print of the object, its conditions, containers, data, labels and family.
import { useLive } from "../live.js";
import { shownColumns, textOf } from "../rows.js";
import { Mark, counted, html, useNow, useState } from "../ui.js";
import { Ago, Card, Link, isSecret, repeatsObject } from "./parts.js";
import { containersOf } from "./pods.js";
import { Tree, hasFamily } from "./tree.js";

const LEFT_OUT = /^(name|age|created at|containers|images|restarts)$/i; // columns that the page has elsewhere
const BAD_WHEN_TRUE = /Pressure$|Unavailable$|Unhealthy$|Not(Ready|Available|Healthy)$|Fail|Error|Degraded|Stalled|Conflicted|Denied|^DisruptionTarget$|Remaining$/;
const GOOD_WHEN_TRUE = /Ready|Available$|^Initialized$|Scheduled$|Accepted$|^Programmed$|^ResolvedRefs$|^Established$|^Complete$|^Approved$|^AbleToScale$|^ScalingActive$|Healthy$/;
const DENIAL = /^Not?(?!Ready|Available|Healthy)[A-Z]/; // NoError
const LONGEST = 20000; // characters of a value that are shown

const Facts = ({ facts }) => html`<dl class="facts">${facts.filter(([, value]) => value || value === 0).map(([name, value]) => html`<dt>${name}</dt><dd>${value}</dd>`)}</dl>`;
const cut = (text) => (text.length > LONGEST ? `${text.slice(0, LONGEST)} … (the YAML has the rest)` : text);

function Details({ resource, object, table: { items, columns } }) {
  const now = useNow();
  const { creationTimestamp, labels = {}, finalizers } = object.metadata;
  const cells = shownColumns(resource, items.length ? columns : [], { wide: true })
    .map((column) => [column.name, textOf(items[0], column, now)])
    .filter(([name, cell]) => !LEFT_OUT.test(name) && cell !== "<none>");
  const chips = (texts) => texts?.length > 0 && html`<span class="chips">${texts.map((text) => html`<span class="chip">${text}</span>`)}</span>`;
  const node = (name) => html`<${Link} to=${{ apiVersion: "v1", kind: "Node", metadata: { name } }} />`;
  const shown = ([name, cell]) => [name, name === "Node" && object.kind === "Pod" ? node(cell) : name === "Selector" && cell ? chips(String(cell).split(/,(?![^(]*\))/)) : cell];
  const taints = resource.id === "nodes" ? object.spec?.taints?.map(({ key, value, effect }) => `${key}${value ? `=${value}` : ""}:${effect}`) : [];
  const facts = [...cells.map(shown), ["Created", html`<${Ago} time=${creationTimestamp} />`], ["Taints", chips(taints)], ["Labels", chips(Object.entries(labels).map((pair) => pair.join("=")))], ["Finalizers", chips(finalizers)]];
  const annotations = Object.entries(object.metadata.annotations ?? {}).filter(([name]) => !repeatsObject(name));
  return html`<${Card} title="Details">
    <${Facts} facts=${facts} />
    ${annotations.length > 0 &&
    html`<details>
      <summary class="muted">${counted(annotations.length, "annotation")}</summary>
      <dl class="annotations">${annotations.map(([name, value]) => html`<dt>${name}</dt><dd class="mono">${cut(value)}</dd>`)}</dl>
    </details>`}
  <//>`;
}

/** Returns the health that a condition stands for; "" where its name does not tell whether true is good. */
function healthOf({ type, status, reason }, object) {
  const isGood = GOOD_WHEN_TRUE.test(type) || (type === "Progressing" && object.kind === "Deployment"); // others stop progressing when they are done
  const good = DENIAL.test(type) ? "" : BAD_WHEN_TRUE.test(type) ? "False" : isGood ? "True" : "";
  if (reason === "PodCompleted" || (object.kind === "Pod" && object.status.phase === "Succeeded" && status === "False")) return "done";
  return good && (status === good ? "well" : status === "Unknown" ? "waiting" : "failing");
}

function Condition({ type, status, reason, message, lastTransitionTime }, object) {
  const health = healthOf({ type, status, reason }, object);
  return html`<li>
    <${Mark} health=${health} />
    <div><b>${String(type)}</b> <span class="muted">${[status, reason].filter(Boolean).join(" · ")}</span>${message && html`<p>${typeof message === "string" ? message : JSON.stringify(message)}</p>`}</div>
    <span class="muted"><${Ago} time=${lastTransitionTime} /></span>
  </li>`;
}

/** Returns a container's health and its state in words. */
function stateOf({ state: { running, waiting, terminated } = {}, ready }) {
  if (running) return [ready ? "well" : "waiting", ready ? "Running" : "Running, not ready"];
  if (terminated) return [terminated.exitCode ? "failing" : "done", endOf(terminated)];
  return [/^(ContainerCreating|PodInitializing|)$/.test(waiting?.reason ?? "") ? "waiting" : "failing", waiting?.reason ?? "Waiting"];
}

const endOf = ({ reason, exitCode }) => `${reason ?? "Ended"}, exit code ${exitCode}`;
const amounts = (resources = {}) => Object.entries(resources).map((pair) => pair.join(" ")).join(", ");

function Container({ name, init, image, command = [], args = [], ports = [], resources = {}, status }) {
  const [health, state] = status ? stateOf(status) : [];
  const last = status?.lastState?.terminated;
  const facts = [
    ["Image", html`<code>${image}</code>`],
    ["Command", command.length + args.length > 0 && html`<code class="words">${cut([...command, ...args].join(command.length + args.length > 2 ? "\n" : " "))}</code>`],
    ["Ports", ports.map((port) => `${port.containerPort}/${port.protocol ?? "TCP"}`).join(", ")],
    ["Requests", amounts(resources.requests)],
    ["Limits", amounts(resources.limits)],
    ["Restarts", status?.restartCount || ""],
    ["Last run", last && html`${endOf(last)}, <${Ago} time=${last.finishedAt} />`],
  ];
  return html`<li>
    <${Mark} health=${health} />
    <div><b>${name}</b> <span class="muted">${[init && "init", state].filter(Boolean).join(" · ")}</span><${Facts} facts=${facts} /></div>
  </li>`;
}

function decoded(base64) {
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    return `${counted(bytes.length, "byte")} that are no text`;
  }
}

function Value({ name, value, secret }) {
  const [revealed, setRevealed] = useState(false);
  return html`<li>
    <div class="row">
      <b class="grow">${name}</b>
      ${secret && html`<button aria-label="${revealed ? "Hide" : "Show"} ${name}" onClick=${() => setRevealed(!revealed)}>${revealed ? "Hide" : "Show"}</button>`}
    </div>
    ${(revealed || !secret) && html`<pre tabindex="0">${cut(secret ? decoded(value ?? "") : value)}</pre>`}
  </li>`;
}

export function Summary({ resource, namespace, name, object, own }) {
  const table = useLive(resource, { namespace, name, table: "Metadata" });
  const { spec, status, data = {} } = object;
  const conditions = Array.isArray(status?.conditions) ? status.conditions.filter((each) => each?.type) : [];
  const template = ["", "apps", "batch"].includes(resource.group) && (resource.id === "pods" ? object : { spec: (spec?.jobTemplate?.spec ?? spec ?? object).template?.spec });
  const values = ["configmaps", "secrets"].includes(resource.id) ? Object.entries(data) : [];
  return html`<div class="halves">
    <div class="stack">
      <${Details} resource=${resource} object=${object} table=${table} />
      ${template?.spec && html`<${Card} title="Containers"><ul class="entries">${containersOf(template).map((container) => html`<${Container} ...${container} />`)}</ul><//>`}
    </div>
    <div class="stack">
      ${hasFamily(resource, object) && html`<${Card} title="What belongs together"><${Tree} resource=${resource} object=${object} own=${own} table=${table} /><//>`}
      ${conditions.length > 0 && html`<${Card} title="Conditions"><ul class="entries">${conditions.map((each) => Condition(each, object))}</ul><//>`}
      ${values.length > 0 && html`<${Card} title="Data"><ul class="values">${values.map(([key, value]) => html`<${Value} key=${key} name=${key} value=${value} secret=${isSecret(object)} />`)}</ul><//>`}
    </div>
  </div>`;
}
