// The logs of all of an object's pods together, live.
import { pathOf, resourceNamed } from "../api.js";
import { visible } from "../shared.js";
import { Failure, counted, html, useEffect, useLayoutEffect, useMemo, useRef, useShared, useState } from "../ui.js";
import { LogBook, MOST_LINES } from "./log_book.js";
import { Choice, Switch } from "./parts.js";
import { containersOf } from "./pods.js";

const MOST_SOURCES = 20;
const COLOURS = 8;
const CLOCK = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });

/** Returns the containers that have a log. One that waits to start again has that of its last run. */
function sourcesOf(pods, wanted, previous) {
  return pods.flatMap((pod) => {
    const { namespace, name, uid } = pod.metadata;
    const path = pathOf(resourceNamed("pods"), namespace, name, "log");
    return containersOf(pod).flatMap(({ name: container, status }) => {
      const last = status?.lastState?.terminated;
      const run = previous || status?.state?.waiting ? last && (last.containerID ?? last.finishedAt) : status && (status.containerID ?? "first");
      if (!run || (wanted && wanted !== container)) return [];
      return [{ key: `${uid}/${container}`, path, query: { container, previous }, pod: name, container, run, running: !previous && Boolean(status.state?.running) }];
    });
  });
}

function useLogs(sources, choice, paused) {
  const book = useMemo(() => new LogBook(), [choice]);
  const rests = !useShared(visible) || paused;
  useEffect(() => book.pause(rests), [book, rests]);
  useEffect(() => book.follow(sources), [book, JSON.stringify(sources)]);
  useEffect(() => () => book.follow([]), [book]);
  return useShared(book);
}

/** Shows lines, and stays at their end unless the viewer has scrolled away from it. */
function Lines({ lines, labelOf, style }) {
  const [box, atEnd, colours] = [useRef(), useRef(true), useRef(new Map()).current];
  const drawn = useMemo(() => new WeakMap(), [style]); // preact passes over an element that it has seen
  useLayoutEffect(() => {
    if (atEnd.current) box.current.scrollTop = box.current.scrollHeight;
  });
  const draw = (line) => {
    const label = labelOf(line);
    if (!colours.has(label)) colours.set(label, colours.size % COLOURS);
    const time = Date.parse(line.time) ? CLOCK.format(new Date(line.time)) : "";
    const source = label && html`<b style="color: var(--series-${colours.get(label)})" title="${line.pod}/${line.container}">${label}</b>`;
    return html`<div key=${line.id}><time>${time}</time>${source}<span>${line.text}</span></div>`;
  };
  const scrolled = ({ target }) => (atEnd.current = target.scrollHeight - target.scrollTop - target.clientHeight < 40);
  return html`<div ref=${box} class="log card" role="log" aria-live="off" aria-label="Log lines" tabindex="0" onScroll=${scrolled}>
    ${lines.map((line) => drawn.get(line) ?? drawn.set(line, draw(line)).get(line))}
  </div>`;
}

export function Logs({ resource, name, own }) {
  const [choice, setChoice] = useState({ pod: "", container: "", previous: false });
  const [filter, setFilter] = useState("");
  const [paused, setPaused] = useState(false);
  const choose = (field) => (value) => setChoice({ ...choice, [field]: value });
  const podNames = [...new Set([...own.pods.map((pod) => pod.metadata.name), choice.pod])].filter(Boolean);
  const containers = [...new Set(own.pods.flatMap(containersOf).map((container) => container.name))];
  const pods = own.pods.filter((pod) => !choice.pod || pod.metadata.name === choice.pod);
  const sources = sourcesOf(pods, choice.container, choice.previous).sort((one, other) => other.running - one.running);
  const { lines, problems } = useLogs(sources.slice(0, MOST_SOURCES), choice, paused);
  const words = filter.toLowerCase();
  const shown = words ? lines.filter((line) => line.text.toLowerCase().includes(words)) : lines;
  const [severalPods, severalContainers] = [resource.id !== "pods" && !choice.pod, containers.length > 1 && !choice.container];
  const short = (pod) => (pod.startsWith(`${name}-`) ? pod.slice(pod.lastIndexOf("-") + 1) : pod);
  const labelOf = (line) => [severalPods && short(line.pod), severalContainers && line.container].filter(Boolean).join("/");
  const nothing = choice.previous ? "No container has been restarted." : "No container has started yet.";
  if (own.error) return html`<${Failure} error=${own.error} />`;
  return html`<div class="row controls">
      <label class="field grow"><span>Filter</span><input type="search" value=${filter} onInput=${(event) => setFilter(event.target.value)} /></label>
      ${resource.id !== "pods" && html`<${Choice} label="Pod" all="All pods" names=${podNames} value=${choice.pod} onChoose=${choose("pod")} />`}
      ${containers.length > 1 && html`<${Choice} label="Container" all="All containers" names=${containers} value=${choice.container} onChoose=${choose("container")} />`}
      <${Switch} label="Before the last restart" on=${choice.previous} onSwitch=${choose("previous")} />
      <${Switch} label="Pause" on=${paused} onSwitch=${setPaused} />
    </div>
    ${problems.slice(0, 3).map((message) => html`<${Failure} key=${message} error=${{ message }} />`)}
    ${sources.length > MOST_SOURCES && html`<p class="notice waiting">These are ${MOST_SOURCES} of ${sources.length} containers. Choose a pod to see another.</p>`}
    ${!sources.length && !lines.length
      ? own.loaded && html`<p class="empty">${nothing}</p>`
      : html`<${Lines} lines=${shown} labelOf=${labelOf} style="${severalPods} ${severalContainers}" />
          <p class="muted foot">${words && `${shown.length} of `}${counted(lines.length, "line")}${lines.length >= MOST_LINES && ", the newest"}</p>`}`;
}
