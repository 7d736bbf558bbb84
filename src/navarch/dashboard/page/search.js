// The search: finds kinds, and objects of the common kinds by their names. It lists those only while it is open.
import { resourceNamed, resources } from "./api.js";
import { judge } from "./health.js";
import { canBeListed, titleOf } from "./kinds.js";
import { useLive } from "./live.js";
import { go, listHref, namespace, objectHref } from "./router.js";
import { Mark, html, useLayoutEffect, useRef, useState } from "./ui.js";

const SEARCHED = [
  "deployments.apps", "statefulsets.apps", "daemonsets.apps", "cronjobs.batch", "jobs.batch", "services", "ingresses.networking.k8s.io",
  "nodes", "namespaces", "pods", "configmaps", "secrets", "persistentvolumeclaims",
];
const MOST_KINDS = 6;
const MOST_FOUND = 30;

function kindsFor(words) {
  const names = (resource) => [resource.id, resource.kind.toLowerCase(), ...resource.shortNames];
  const isExact = (resource) => names(resource).includes(words.join(" "));
  const found = resources.value.filter(
    (resource) => canBeListed(resource) && words.every((word) => names(resource).some((name) => name.startsWith(word))),
  );
  found.sort((a, b) => isExact(b) - isExact(a));
  return found
    .slice(0, MOST_KINDS)
    .map((resource) => ({ name: titleOf(resource), note: resource.apiVersion, href: listHref(resource) }));
}

function objectsFor(words, resource, { items, columns }) {
  const healthOf = judge(resource, columns);
  const fits = ({ kind, metadata }) =>
    words.some((word) => metadata.name.includes(word)) &&
    words.every((word) => `${kind.toLowerCase()} ${metadata.namespace ?? ""}/${metadata.name}`.includes(word));
  return items
    .filter(fits)
    .slice(0, MOST_FOUND)
    .map((row) => {
      const { namespace, name } = row.metadata;
      return {
        name,
        health: healthOf(row),
        note: namespace ? `${row.kind} in ${namespace}` : row.kind,
        href: objectHref(resource, namespace, name),
      };
    });
}

export function Search({ onClose }) {
  const dialog = useRef();
  const [text, setText] = useState("");
  const [cursor, setCursor] = useState(0);
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  const lists = SEARCHED.map(resourceNamed).map((resource) => [
    resource,
    useLive(resource, { namespace: namespace.value, table: true }),
  ]);
  const found = words.length
    ? [...kindsFor(words), ...lists.flatMap((list) => objectsFor(words, ...list))].slice(0, MOST_FOUND)
    : [];
  const chosen = Math.min(cursor, found.length - 1);
  useLayoutEffect(() => dialog.current.showModal(), []);
  useLayoutEffect(
    () => void document.getElementById(`found-${chosen}`)?.scrollIntoView({ block: "nearest" }),
    [chosen],
  );
  const open = ({ href }) => {
    dialog.current.close();
    onClose();
    go(href);
  };
  const onKey = (event) => {
    const step = { ArrowDown: 1, ArrowUp: found.length - 1, Enter: 0 }[event.key];
    if (step === undefined || !found.length) return;
    event.preventDefault();
    if (event.key === "Enter") open(found[chosen]);
    else setCursor((chosen + step) % found.length);
  };
  const onInput = (event) => {
    setText(event.target.value);
    setCursor(0);
  };
  const where = namespace.value ? `the namespace ${namespace.value}` : "all namespaces";
  const loading = lists.some(([resource, list]) => resource && !list.loaded);
  const nothing = loading ? "Searching…" : `Nothing found in ${where}.`;
  return html`<dialog class="search" aria-label="Search" ref=${dialog} onClose=${onClose} onClick=${(event) => event.target === dialog.current && dialog.current.close()}>
    <input role="combobox" aria-label="A kind or a name" placeholder="A kind or a name" autocomplete="off" spellcheck=${false} value=${text} onInput=${onInput} onKeyDown=${onKey}
      aria-controls="found" aria-expanded=${found.length > 0} aria-activedescendant=${found.length ? `found-${chosen}` : null} />
    <ul id="found" role="listbox" aria-label="Found" hidden=${!found.length}>
      ${found.map(
        (each, index) => html`<li id="found-${index}" role="option" aria-selected=${index === chosen} onClick=${() => open(each)}>
          <${Mark} health=${each.health} /><b>${each.name}</b><span class="muted">${each.note}</span>
        </li>`,
      )}
    </ul>
    <p class="muted" role="status">${words.length && !found.length ? nothing : `Searches ${where}. Arrows choose, Enter opens.`}</p>
  </dialog>`;
}
