// Finds the custom resources that are not well, for the map, which loads this after its first view.
// The engine of `navarch why` judges them, a kind at a time: a cluster may have hundreds of kinds, too many to watch.
import { request, resources, withQuery } from "./api.js";
import { canBeListed, isCustom } from "./kinds.js";
import { keyOf } from "./layout.js";

const MOST_KINDS = 40; // in one round; those that have waited longest come first
const PAUSE_MS = { least: 10000, most: 60000, times: 100 }; // after a round, so many times what it took
const EMPTY_MS = 60000; // a kind without objects, or one that may not be listed, is left alone for so long
const STATES = { failed: ["failing", "Not well"], waiting: ["waiting", "Waiting"] };

function entriesOf({ apiVersion, kind }, { troubles, more }) {
  return troubles.map(({ result, metadata, owner }, place) => {
    const [object, [health, state]] = [{ apiVersion, kind, metadata }, STATES[result]];
    const count = place === troubles.length - 1 ? more + 1 : 1;
    return { object, key: `${apiVersion}/${keyOf(object)}`, name: metadata.name, health, state, count, owner };
  });
}

/** Returns the troubles of all kinds, without those whose owner is among them and speaks for them. */
function gathered(known) {
  const all = resources.value.flatMap(({ id }) => known.get(id)?.troubles ?? []);
  const uids = new Set(all.map(({ object }) => object.metadata.uid));
  return all.filter(({ owner }) => !owner || !uids.has(owner));
}

/** Calls `tell` with the troubles of a namespace, or of the cluster, whenever they change, until `signal` ends it. */
export function follow(namespace, tell, signal) {
  const known = new Map();
  const due = ({ id }) => known.get(id)?.due ?? 0;
  const isWanted = (kind) => isCustom(kind) && canBeListed(kind) && (kind.namespaced || !namespace);
  let [timer, told] = [null, ""];

  async function ask(resource) {
    const { id, apiVersion, kind } = resource;
    const path = withQuery("/navarch/explain", { apiVersion, kind, namespace, unwell: true });
    const answer = await request(path, { signal }).catch((error) => ({ troubles: [], error }));
    // A cluster that does not answer has mended nothing, and may be back by the next round.
    if ([0, 502].includes(answer.error?.code)) return known.set(id, { ...known.get(id), due: Date.now() });
    known.set(id, { troubles: entriesOf(resource, answer), due: Date.now() + (answer.lookedAt ? 0 : EMPTY_MS) });
  }

  function publish() {
    const found = gathered(known);
    const text = JSON.stringify(found);
    if (!signal.aborted && text !== told) tell(found);
    told = text;
  }

  async function round() {
    timer = clearTimeout(timer);
    const began = Date.now();
    const kinds = resources.value.filter((kind) => isWanted(kind) && due(kind) <= began).sort((a, b) => due(a) - due(b));
    for (const kind of kinds.slice(0, MOST_KINDS)) if (!document.hidden && !signal.aborted) await ask(kind);
    publish();
    const pause = Math.min(PAUSE_MS.most, Math.max(PAUSE_MS.least, PAUSE_MS.times * (Date.now() - began)));
    const isFirstLook = !document.hidden && kinds.some((kind) => !due(kind));
    if (!signal.aborted) timer = setTimeout(round, isFirstLook ? 1000 : pause);
  }

  const onReturn = () => !document.hidden && timer && round();
  document.addEventListener("visibilitychange", onReturn, { signal });
  signal.addEventListener("abort", () => clearTimeout(timer));
  round();
}
