// Lists that follow the cluster: a list, then a watch over a WebSocket. Components that ask for the same share one.
import { TABLE, fieldIs, pathOf, request, socket, takeAhead, token, withQuery } from "./api.js";
import { Shared, visible } from "./shared.js";
import { useLayoutEffect, useShared } from "./ui.js";

const REDRAW_MS = 250; // changes are gathered for so long
const LINGER_MS = 5000; // a list that nobody shows is kept for so long, since the next view often wants it
const POLL_MS = 15000; // for what cannot be watched
const LONGEST_PAUSE_MS = 8000;
const REFUSALS = [400, 401, 403, 404, 405, 406];
const NOTHING = new Shared({ items: [], columns: [], loaded: false, error: null });
const lists = new Map();
let listing = 0; // requests under way

/** Whether the server answers. */
export const connected = new Shared(true);

const keyOf = ({ metadata }) => `${metadata.namespace ?? ""}/${metadata.name}`;

class List extends Shared {
  users = 0;
  pause = 0;
  version = "";
  entries = new Map();
  columns = [];

  constructor(resource, path, query, table) {
    super(NOTHING.value);
    Object.assign(this, { resource, path, query, table });
  }

  /** Lists, unless it knows where to go on, and watches. */
  async start() {
    this.stop();
    const { signal } = (this.control = new AbortController());
    try {
      if (!this.version) await this.list(signal);
      if (this.resource.verbs.includes("watch") && !this.foreign) this.watchSoon();
      else this.again(POLL_MS);
    } catch (error) {
      if (signal.aborted) return;
      if (error.code === 400 && this.query.includeObject) {
        // An extension server knows neither brief rows nor Tables over a WebSocket.
        return Object.assign(this, { foreign: true, query: { ...this.query, includeObject: "" } }).start();
      }
      const refused = REFUSALS.includes(error.code);
      const unreached = !error.code || error.code === 502;
      connected.set(!unreached);
      if (refused) this.entries.clear();
      if (!unreached) this.publish(error);
      this.again(refused ? 4 * POLL_MS : this.longerPause());
    }
  }

  stop() {
    this.control?.abort();
    clearTimeout(this.timer);
    if (this.socket) Object.assign(this.socket, { onclose: null, onmessage: null }).close();
    this.socket = null;
  }

  again(milliseconds, relist = true) {
    if (relist) this.version = "";
    this.timer = setTimeout(() => visible.value && this.start(), milliseconds);
  }

  longerPause() {
    return (this.pause = Math.min(LONGEST_PAUSE_MS, this.pause * 2 || 500));
  }

  async list(signal) {
    const path = withQuery(this.path, { ...this.query, pretty: "false" }); // browsers get indented answers otherwise
    const asked = takeAhead(path) ?? request(path, { accept: this.table ? TABLE : undefined, signal });
    listing += 1;
    const answer = await asked.finally(() => (listing -= 1));
    signal.throwIfAborted();
    this.columns = answer.columnDefinitions ?? [];
    this.entries = new Map(this.itemsOf(answer, answer.items ?? []).map((item) => [keyOf(item), item]));
    this.version = answer.metadata.resourceVersion;
    connected.set(true);
    this.publish();
  }

  /** A row of a Table looks like an object that has `cells`; `seen` is when they were printed. */
  itemsOf(answer, objects) {
    const { apiVersion, kind } = this.resource;
    const seen = Date.now();
    if (!this.table) return objects.map((object) => ({ ...object, apiVersion, kind }));
    return (answer.rows ?? []).map(({ cells, object }) => ({ apiVersion, kind, metadata: object.metadata, cells, seen }));
  }

  /** Lets the lists that a view waits for go first, for a second at most. The watch then tells what has happened meanwhile. */
  watchSoon(tries = 10) {
    this.timer = setTimeout(() => (listing && tries ? this.watchSoon(tries - 1) : this.watch()), 100);
  }

  watch() {
    const path = withQuery(this.path, { ...this.query, watch: true, resourceVersion: this.version, allowWatchBookmarks: true });
    const began = Date.now();
    this.socket = socket(path, [this.table ? "table.navarch.io" : "watch.navarch.io"]);
    this.socket.onmessage = ({ data }) => this.take(JSON.parse(data));
    this.socket.onclose = ({ wasClean }) => {
      const lasted = Date.now() - began > LONGEST_PAUSE_MS;
      if (lasted) this.pause = 0;
      this.again(this.longerPause(), !(wasClean && lasted)); // a browser does not tell why a socket failed; a list does
    };
  }

  take({ type, object }) {
    this.version = type === "ERROR" ? "" : object.metadata.resourceVersion;
    if (type === "ERROR" || type === "BOOKMARK") return;
    for (const item of this.itemsOf(object, [object])) {
      if (type === "DELETED") this.entries.delete(keyOf(item));
      else this.entries.set(keyOf(item), item);
    }
    this.redraw ??= setTimeout(() => this.publish(), REDRAW_MS);
  }

  publish(error = null) {
    clearTimeout(this.redraw);
    this.redraw = null;
    this.set({ items: [...this.entries.values()], columns: this.columns, loaded: true, error });
  }
}

/**
 * Returns `{items, columns, loaded, error}`, and redraws when they change. Without a resource it returns nothing.
 * `labels` and `fields` are selectors. With `table` the items are rows: `{apiVersion, kind, metadata, cells}`.
 * Their metadata is brief, unless `table` is "Metadata".
 */
export function useLive(resource, { namespace = "", name = "", labels = "", fields = "", table = false } = {}) {
  const fieldSelector = [fields, name && fieldIs("metadata.name", name)].filter(Boolean).join();
  const query = { labelSelector: labels, fieldSelector, includeObject: table === true ? "Brief" : table };
  const path = resource && pathOf(resource, namespace);
  const key = resource && withQuery(path, query);
  if (key && !lists.has(key)) lists.set(key, new List(resource, path, query, table));
  const list = lists.get(key);
  useLayoutEffect(() => list && hold(key, list), [list]);
  return useShared(list ?? NOTHING);
}

function hold(key, list) {
  clearTimeout(list.ending);
  list.users += 1;
  if (!list.control && visible.value) list.start();
  return () => {
    if (--list.users) return;
    list.ending = setTimeout(() => {
      if (lists.get(key) === list) lists.delete(key);
      list.stop();
    }, LINGER_MS);
  };
}

// Whoever signs in next sees nothing of what was listed before.
token.listeners.add(() => {
  for (const list of lists.values()) list.stop();
  lists.clear();
});

visible.listeners.add(() => {
  for (const list of lists.values()) visible.value ? list.start() : list.stop();
});
