// The lessons of `navarch learn`, with the same progress as in the terminal. The gateway serves them.
import { request, resourceNamed, session } from "../api.js";
import { useLive } from "../live.js";
import { hrefTo, namespace } from "../router.js";
import { Command, Failure, addStyle, byName, html, useEffect, useRef, useState } from "../ui.js";

await addStyle(new URL("learn.css", import.meta.url));

const PATH = "/navarch/local/learn";
const LOOK_MS = 3000; // for what was done in the terminal

const keyOf = (course) => [course?.lesson?.name, course?.lesson?.seed, course?.lesson?.solved].join();

/** Returns how things are, and `act(ACTION)`. A new exercise opens the dashboard of its cluster. */
function useCourse() {
  const [state, setState] = useState({});
  const acts = useRef(0); // odd while an action runs
  const change = (changes) => setState((before) => ({ ...before, ...changes }));
  useEffect(() => {
    const look = async (before = acts.current) => {
      const changes = await request(PATH).then((course) => ({ course, lost: null }), (lost) => ({ lost }));
      if (before === acts.current) change(changes);
    };
    const timer = setInterval(() => document.hidden || acts.current % 2 || look(), LOOK_MS);
    look();
    return () => clearInterval(timer);
  }, []);
  const act = async (action) => {
    if (acts.current % 2) return;
    acts.current += 1;
    change({ busy: true, error: null, wrong: null });
    try {
      let course = await request(`${PATH}/${action}`, { method: "POST" });
      change({ course, wrong: course.wrong, checked: keyOf(course) });
      if (/^(start|reset)/.test(action) && course.lesson.task && !course.lesson.here) course = await request(`${PATH}/open`, { method: "POST" });
      if (course.url) location.assign(`${course.url}&route=/learn`);
    } catch (error) {
      change({ error });
    }
    acts.current += 1;
    change({ busy: false });
  };
  return { ...state, error: state.error ?? state.lost, wrong: state.checked === keyOf(state.course) ? state.wrong : null, act };
}

const Words = ({ text }) => text.split("`").map((part, index) => (index % 2 ? html`<code>${part}</code>` : part));
const Lines = ({ lines }) => html`<div class="lines">${lines.map((line) => html`<${Command} text=${line} />`)}</div>`;
const Text = ({ blocks }) =>
  blocks.map(({ text, commands }) => (commands ? html`<${Lines} lines=${text.split("\n")} />` : html`<p><${Words} text=${text} /></p>`));

function Lessons({ course, act }) {
  const chapters = [...new Set(course.lessons.map((each) => each.chapter))];
  const entry = ({ name, title, done }, number) => {
    const current = name === course.lesson?.name;
    return html`<button class="quiet" aria-current=${current} onClick=${() => current || act(`start/${name}`)}>
      <span class=${done ? "done" : ""}>${done ? html`<span role="img" aria-label="done">✓</span>` : number}</span>${title}
    </button>`;
  };
  return html`<nav class="card" aria-label="Lessons">
    ${chapters.map((chapter) => html`<h2>${chapter}</h2>${course.lessons.map((each, index) => each.chapter === chapter && entry(each, index + 1))}`)}
  </nav>`;
}

function Pods({ space }) {
  const { items, columns } = useLive(resourceNamed("pods"), { namespace: space, table: true });
  useEffect(() => namespace.set(space), [space]);
  const shown = ["Ready", "Status", "Node"].map((name) => columns.findIndex((column) => column.name === name)).filter((index) => index >= 0);
  const sorted = items.toSorted(byName);
  return html`<section class="card pods" aria-label="The lesson's pods">
    <h2>Pods now</h2>
    ${sorted.length
      ? html`<table>
          <thead><tr><th>Name</th>${shown.map((index) => html`<th>${columns[index].name}</th>`)}</tr></thead>
          <tbody>
            ${sorted.map((pod) => html`<tr><td><a href=${hrefTo(pod)}>${pod.metadata.name}</a></td>${shown.map((index) => html`<td>${pod.cells[index]}</td>`)}</tr>`)}
          </tbody>
        </table>`
      : html`<p class="muted">There are none.</p>`}
  </section>`;
}

function Task({ lesson, wrong, busy, act }) {
  const [solution, setSolution] = useState(false);
  return html`<section class="card stack" aria-label="Your task" aria-busy=${busy}>
    <div><h2>Your task</h2><p><${Words} text=${lesson.task} /></p></div>
    <div class="row">
      <button class=${lesson.solved ? "" : "primary"} onClick=${() => act("check")}>Check</button>
      <button disabled=${!lesson.hintsLeft} onClick=${() => act("hint")}>Hint</button>
      <button aria-expanded=${solution} onClick=${() => setSolution(!solution)}>Solution</button>
      <button onClick=${() => act("reset")}>Reset</button>
      ${!lesson.here && html`<button onClick=${() => act("open")}>Show the lesson's cluster</button>`}
    </div>
    <div role="status">
      ${busy && html`<p class="muted">One moment…</p>`}
      ${wrong?.length
        ? html`<div class="notice waiting"><b>Not yet.</b>${wrong.map((sentence) => html`<p>${sentence}</p>`)}</div>`
        : lesson.solved && !busy && html`<div class="notice well"><b>Solved.</b><${Text} blocks=${lesson.afterwards} /></div>`}
      ${lesson.hints.map((hint, index) => html`<div class="hint"><h3>Hint ${index + 1}</h3><${Text} blocks=${hint} /></div>`)}
    </div>
    ${solution && html`<div><h3>One way to repair it</h3><${Lines} lines=${lesson.solution} /></div>`}
  </section>`;
}

function Course() {
  const { course, error, wrong, busy, act } = useCourse();
  if (!course) return error && html`<${Failure} error=${error} />`;
  const { lesson } = course;
  const next = (!lesson || lesson.solved) && course.lessons.find((each) => each.name === course.next);
  return html`<div class="learn">
    <div class="stack">
      <h1>${lesson?.heading ?? "Learn Kubernetes"}</h1>
      ${error && html`<${Failure} error=${error} />`}
      <div class="card">
        <${Text} blocks=${lesson?.text ?? [{ text: course.welcome }, { text: "You read and check here, and type the commands in a terminal. A lesson points your kubectl at its cluster, until you type `navarch learn stop`." }]} />
        <div class="muted"><${Text} blocks=${lesson?.where ?? []} /></div>
      </div>
      ${lesson?.task && html`<${Task} key="${lesson.name} ${lesson.seed}" lesson=${lesson} wrong=${wrong} busy=${busy} act=${act} />`}
      ${next && html`<div><button class="primary" disabled=${busy} onClick=${() => act(`start/${next.name}`)}>Start: ${next.title}</button></div>`}
      ${lesson?.here && html`<${Pods} space=${lesson.namespace} />`}
    </div>
    <${Lessons} course=${course} act=${act} />
  </div>`;
}

export function LearnPage() {
  if (session.value.routes.includes("learn")) return html`<${Course} />`;
  return html`<h1>Learn Kubernetes</h1><p>The lessons run on your own machine. Type <code>navarch learn</code> there, or <code>navarch dashboard</code>.</p>`;
}
