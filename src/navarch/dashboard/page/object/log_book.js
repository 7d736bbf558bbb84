// Follows the logs of several containers over WebSockets, and keeps their newest lines in the order of their times.
import { request, socket, withQuery } from "../api.js";
import { Shared } from "../shared.js";

export const MOST_LINES = 2000;
const LONGEST_LINE = 4000;
const TAIL = 500;
const REDRAW_MS = 200;
const RETRY_MS = 5000;
const ESCAPES = /\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\))/g;
const CONTROLS = /[\x00-\x08\x0a-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g;

/** Drops a terminal's colours and commands, and marks what else could hide or reorder text. */
const harmless = (text) => text.replace(/\r$/, "").replace(ESCAPES, "").replace(CONTROLS, "\ufffd");

/** Makes times comparable as text: a runtime may leave out a fraction's last zeros. */
const padded = (time) => time.replace(/(:\d\d)(?:\.(\d+))?Z$/, (_, seconds, fraction = "") => `${seconds}.${fraction.padEnd(9, "0")}Z`);

/** One container's log. A `source` is `{key, path, query, pod, container, run, running}`, where `run` is the container's id. */
class Reader {
  newest = "";
  problem = "";

  constructor(book) {
    this.book = book;
  }

  /** Reads from where it has been, or else the last lines. */
  start() {
    this.stop();
    const { path, query, running } = this.source;
    const [decoder, known] = [new TextDecoder(), this.newest];
    let [rest, opened] = ["", false];
    const asked = { ...query, timestamps: true, follow: running, tailLines: known ? MOST_LINES : TAIL, sinceTime: known && `${known.slice(0, 19)}Z` };
    this.socket = Object.assign(socket(withQuery(path, asked), ["binary.k8s.io"]), { binaryType: "arraybuffer" });
    this.socket.onopen = () => {
      opened = true;
      this.tell("");
    };
    this.socket.onmessage = ({ data }) => {
      const lines = (rest + decoder.decode(data, { stream: true })).split("\n");
      rest = lines.pop().slice(0, LONGEST_LINE + 1);
      for (const line of lines.slice(-MOST_LINES)) this.take(line, known);
    };
    this.socket.onclose = () => {
      if (rest) this.take(rest, known);
      // A browser does not tell why a socket was refused; a plain request does.
      if (!opened) request(withQuery(path, { ...query, limitBytes: 1 }), { accept: "*/*" }).catch((error) => this.tell(error.message));
      if (!opened || this.source.running) this.timer = setTimeout(() => this.start(), RETRY_MS);
    };
  }

  stop() {
    clearTimeout(this.timer);
    if (this.socket) Object.assign(this.socket, { onopen: null, onmessage: null, onclose: null }).close();
  }

  take(line, known) {
    const [, stamp, text] = line.slice(0, LONGEST_LINE).match(/^(\d{4}-\S+) (.*)/s) ?? [];
    if (!stamp) return this.book.add(this.source, this.newest, harmless(line.slice(0, LONGEST_LINE)));
    const time = padded(stamp);
    if (time <= known) return;
    if (time > this.newest) this.newest = time;
    this.book.add(this.source, time, harmless(text) + (line.length > LONGEST_LINE ? " …" : ""));
  }

  tell(problem) {
    this.problem = problem;
    this.book.changed();
  }
}

/** Its value is `{lines, problems}`; a line is `{id, time, pod, container, text}`. */
export class LogBook extends Shared {
  readers = new Map();
  lines = [];
  count = 0;

  constructor() {
    super({ lines: [], problems: [] });
  }

  /** Reads these sources from now on. The lines of others stay, and a container that has started again is read on. */
  follow(sources) {
    const keys = new Set(sources.map(({ key }) => key));
    for (const [key, reader] of this.readers) if (!keys.has(key) && this.readers.delete(key)) reader.stop();
    for (const source of sources) {
      const reader = this.readers.get(source.key) ?? new Reader(this);
      const isNew = reader.source?.run !== source.run;
      this.readers.set(source.key, Object.assign(reader, { source }));
      if (isNew && !this.paused) reader.start();
    }
  }

  pause(paused) {
    if (paused === Boolean(this.paused)) return;
    this.paused = paused;
    for (const reader of this.readers.values()) paused ? reader.stop() : reader.start();
  }

  add({ pod, container }, time, text) {
    this.lines.push({ id: (this.count += 1), time, pod, container, text });
    if (this.lines.length > 2 * MOST_LINES) this.trim();
    this.changed();
  }

  trim() {
    this.lines = this.lines.sort((one, other) => (one.time < other.time ? -1 : one.time > other.time ? 1 : one.id - other.id)).slice(-MOST_LINES);
  }

  changed() {
    this.redraw ??= setTimeout(() => {
      this.redraw = null;
      this.trim();
      const problems = new Set([...this.readers.values()].map((reader) => reader.problem).filter(Boolean));
      this.set({ lines: [...this.lines], problems: [...problems] });
    }, REDRAW_MS);
  }
}
