// A shell in a container. The terminal is loaded when one is opened.
import { can, pathOf, resourceNamed, withQuery } from "../api.js";
import { Command, Failure, html, useAsync, useEffect, useRef, useState } from "../ui.js";
import { Choice, Switch } from "./parts.js";
import { containersOf, isBuiltIn, podNamed, runningPods } from "./pods.js";

const COMMAND = ["sh", "-c", "export TERM=xterm-256color; command -v bash >/dev/null && exec bash; exec sh"];

function Session({ target, readable, leaveTo }) {
  const [box, terminal] = [useRef(), useRef()];
  const [ending, setEnding] = useState(null);
  const { value: module, error } = useAsync(() => import("./terminal.js"), []);
  useEffect(() => {
    if (!module) return;
    const path = pathOf(resourceNamed("pods"), target.namespace, target.pod, "exec");
    const query = { container: target.container, command: COMMAND, stdin: true, stdout: true, tty: true };
    terminal.current = module.connect(box.current, withQuery(path, query), { onEnd: setEnding, onLeave: () => leaveTo.current?.focus() });
    return terminal.current.close;
  }, [module]);
  useEffect(() => terminal.current?.setReadable(readable), [module, readable]);
  const noShell = /executable file.*not found/.test(ending?.message);
  const debug = `kubectl debug -it ${target.pod} -n ${target.namespace} --image=busybox --target=${target.container}`;
  return html`${error && html`<${Failure} error=${error} />`}
    <div role="status" hidden=${!ending}>
      ${ending && html`<div class="notice ${ending.failed ? "failing" : ""}">${noShell ? html`This image has no shell. This adds a container that has one: <${Command} text=${debug} />` : ending.message}</div>`}
    </div>
    <div class="terminal-frame"><div ref=${box}></div></div>
    <p class="muted foot">${target.pod}/${target.container}. Shift+Tab leaves the terminal.</p>`;
}

export function Shell({ namespace, own }) {
  const [choice, setChoice] = useState({});
  const [target, setTarget] = useState(null);
  const [readable, setReadable] = useState(false);
  const button = useRef();
  const pods = runningPods(own.pods);
  const pod = podNamed(pods, choice.pod);
  const podName = pod?.metadata.name;
  const names = pod ? containersOf(pod).filter(({ status }) => status?.state?.running).sort((one, other) => Boolean(one.init) - Boolean(other.init)).map(({ name }) => name) : [];
  const container = [choice.container, pod?.metadata.annotations?.["kubectl.kubernetes.io/default-container"], names[0]].find((name) => names.includes(name));
  const { value: may } = useAsync(() => can("create", resourceNamed("pods"), namespace, podName, "exec"), [podName]);
  const toggle = () => setTarget(target ? null : { namespace, pod: podName, container });
  if (own.error) return html`<${Failure} error=${own.error} />`;
  if (!target && !pod) return own.loaded && html`<p class="empty">No container is running.</p>`;
  if (!target && isBuiltIn(pod)) {
    return html`<div>
      <p>This part runs inside one of Navarch's processes, so it has no container to enter. This gives a shell on its node:</p>
      <${Command} text="kubectl debug node/${pod.spec.nodeName} -it --image=busybox" />
    </div>`;
  }
  if (!target && may === false) return html`<p class="notice waiting">You have no right to a shell here. It takes the right to create <code>pods/exec</code>.</p>`;
  return html`<div class="row controls">
      ${!target && pods.length > 1 && html`<${Choice} label="Pod" names=${pods.map((each) => each.metadata.name)} value=${podName} onChoose=${(name) => setChoice({ ...choice, pod: name })} />`}
      ${!target && names.length > 1 && html`<${Choice} label="Container" names=${names} value=${container} onChoose=${(name) => setChoice({ ...choice, container: name })} />`}
      <button ref=${button} class=${target ? "" : "primary"} onClick=${toggle}>${target ? "Close the shell" : "Open a shell"}</button>
      <${Switch} label="For a screen reader" on=${readable} onSwitch=${setReadable} />
    </div>
    ${target
      ? html`<${Session} target=${target} readable=${readable} leaveTo=${button} />`
      : html`<div><p class="muted">In a terminal, this does the same:</p><${Command} text="kubectl exec -it ${podName} -n ${namespace} -c ${container} -- sh" /></div>`}`;
}
