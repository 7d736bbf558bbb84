// Port-forward: the gateway of `navarch dashboard` opens a port on its machine that leads to a pod.
import { request, resourceNamed, session, withQuery } from "../api.js";
import { objectHref } from "../router.js";
import { Command, Failure, Mark, html, usePolled, useState } from "../ui.js";
import { Card, Choice, useAction } from "./parts.js";
import { containersOf, podNamed, runningPods } from "./pods.js";

const FORWARDS = "/navarch/local/forwards";

/** Returns the TCP ports of a pod that are known: those that a Service leads to, or else those that its containers name. */
function portsOf(pod, service) {
  const isTcp = ({ protocol = "TCP" }) => protocol === "TCP";
  const named = containersOf(pod).flatMap(({ ports = [] }) => ports.filter(isTcp));
  const target = ({ targetPort }) => (typeof targetPort === "string" ? named.find(({ name }) => name === targetPort)?.containerPort : targetPort);
  return [...new Set(service ? (service.spec.ports ?? []).filter(isTcp).map(target) : named.map((port) => port.containerPort))].filter(Boolean);
}

function Forward({ forward: { local, namespace, pod, port, problem }, onStop }) {
  return html`<li>
    <${Mark} health=${problem ? "failing" : "well"} />
    <div>
      <a class="mono" href="http://127.0.0.1:${local}/" target="_blank" rel="noopener noreferrer">127.0.0.1:${local}</a>
      <p>leads to port ${port} of <a href=${objectHref(resourceNamed("pods"), namespace, pod)}>${pod}</a> in ${namespace}</p>
      ${problem && html`<p>The last connection failed: ${problem}</p>`}
    </div>
    <button aria-label="Stop forwarding port ${local}" onClick=${onStop}>Stop</button>
  </li>`;
}

function Forwarding({ namespace, pods, pod, ports, onChoose }) {
  const [changes, setChanges] = useState(0);
  const { value } = usePolled((signal) => request(FORWARDS, { signal }), [changes], () => 3);
  const [run, { busy, error }] = useAction();
  const ask = (method, path) => busy || run(() => request(path, { method }).then(() => setChanges(changes + 1)));
  const start = (event) => {
    event.preventDefault();
    const { port, local } = event.target.elements;
    ask("POST", withQuery(FORWARDS, { namespace, pod: pod.metadata.name, port: port.value, local: local.value }));
  };
  const stop = (forward) => () => ask("DELETE", `${FORWARDS}/${forward.local}`);
  return html`${pod
      ? html`<form class="row controls" onSubmit=${start}>
          ${pods.length > 1 && html`<${Choice} label="Pod" names=${pods.map((each) => each.metadata.name)} value=${pod.metadata.name} onChoose=${onChoose} />`}
          <label class="field"><span>Port of the pod</span><input name="port" type="number" min="1" max="65535" required list="ports" defaultValue=${String(ports[0] ?? "")} /></label>
          <datalist id="ports">${ports.map((port) => html`<option value=${port} />`)}</datalist>
          <label class="field"><span>Local port</span><input name="local" type="number" min="1" max="65535" placeholder="any" /></label>
          <button class="primary">Forward</button>
        </form>`
      : html`<p class="empty">No container is running.</p>`}
    ${error && html`<${Failure} error=${error} />`}
    <div role="status">
      ${value?.items.length > 0 && html`<${Card} title="Forwarded ports"><ul class="entries">${value.items.map((forward) => html`<${Forward} key=${forward.local} forward=${forward} onStop=${stop(forward)} />`)}</ul><//>`}
    </div>
    <p class="muted foot">The port is opened on the machine where <code>navarch dashboard</code> runs, for all its users, until you stop it or the command.</p>`;
}

export function Ports({ resource, namespace, object, own }) {
  const [chosen, setChosen] = useState("");
  const pods = runningPods(own.pods);
  const pod = podNamed(pods, chosen);
  const ports = pod ? portsOf(pod, resource.id === "services" && object) : [];
  if (own.error) return html`<${Failure} error=${own.error} />`;
  if (!own.loaded) return null;
  if (session.value.routes.includes("forwards")) return html`<${Forwarding} namespace=${namespace} pods=${pods} pod=${pod} ports=${ports} onChoose=${setChosen} />`;
  return html`<div>
    <p>A page cannot open a port on your machine. Open the dashboard with <code>navarch dashboard</code>${pod ? ", or run:" : "."}</p>
    ${pod && html`<${Command} text="kubectl port-forward ${pod.metadata.name} -n ${namespace} :${ports[0] ?? "PORT"}" />`}
  </div>`;
}
