// What is around every view: the navigation, the namespace, the search, who looks, and whether the cluster answers.
import { discover, resourceNamed, resources, session, token } from "./api.js";
import { sections, titleOf } from "./kinds.js";
import { connected, useLive } from "./live.js";
import { listHref, namespace, route } from "./router.js";
import { Search } from "./search.js";
import { Shared } from "./shared.js";
import { html, useEffect, useLayoutEffect, useRef, useShared, useState } from "./ui.js";

const ICONS = {
  menu: "M2.5 4h11M2.5 8h11M2.5 12h11",
  search: "M11 7a4 4 0 1 1-8 0 4 4 0 0 1 8 0zM10 10l3.5 3.5",
  user: "M10.5 5.5a2.5 2.5 0 1 1-5 0 2.5 2.5 0 0 1 5 0zM3 13.5c.5-4.3 9.5-4.3 10 0",
};
const Icon = ({ name }) =>
  html`<svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path d=${ICONS[name]} /></svg>`;

/** "light", "dark", or "" for that of the system. */
const theme = new Shared(localStorage.getItem("theme") ?? "");
const applyTheme = () => localStorage.setItem("theme", (document.documentElement.dataset.theme = theme.value));
theme.listeners.add(applyTheme);
applyTheme();

function Navigation({ open, onChoose }) {
  const [view = "", id] = useShared(route).parts;
  const link = (href, label, current) =>
    html`<li><a href=${href} aria-current=${current ? "page" : null} onClick=${onChoose}>${label}</a></li>`;
  return html`<nav id="navigation" class=${open && "open"} aria-label="Views and kinds">
    <div class="brand"><img src="icon.svg" alt="" width="26" height="26" /><b>Navarch</b><small title="Context">${session.value.context}</small></div>
    <ul>${link("#/", "Map", view === "")} ${link("#/learn", "Learn", view === "learn")} ${link("#/kinds", "All kinds", view === "kinds")}</ul>
    ${sections(useShared(resources)).map(
      ([title, members, more]) => html`<p aria-hidden="true">${title}</p>
        <ul aria-label=${title}>${members.map((resource) => link(listHref(resource), titleOf(resource), id === resource.id))}${more > 0 && link("#/kinds", `${more} more…`)}</ul>`,
    )}
  </nav>`;
}

/** Asks again what is served whenever a definition of a custom resource changes. */
function useFreshDiscovery() {
  const { items, loaded, error } = useLive(resourceNamed("customresourcedefinitions.apiextensions.k8s.io"), { table: true });
  const known = useRef(false);
  useEffect(() => {
    const changed = known.current || items.some((row) => !resourceNamed(row.metadata.name));
    if (changed && !error) discover().catch(() => {}); // a server that is gone is told of by the lists
    known.current = loaded;
  }, [items]);
}

/** A choice among all namespaces; for a viewer who may not list them, a field to type one into. */
function NamespaceChooser() {
  const chosen = useShared(namespace);
  const { items, error } = useLive(resourceNamed("namespaces"), { table: true });
  const choose = (event) => namespace.set(event.target.value.trim());
  if (error?.code === 403)
    return html`<input class="namespace" aria-label="Namespace" placeholder="Type a namespace" value=${chosen} onChange=${choose} />`;
  const names = [...new Set([...items.map((row) => row.metadata.name), chosen])].filter(Boolean).sort();
  return html`<select class="namespace" aria-label="Namespace" value=${chosen} onChange=${choose}>
    <option value="">All namespaces</option>
    ${names.map((name) => html`<option key=${name} value=${name}>${name}</option>`)}
  </select>`;
}

function Viewer() {
  const { user, context } = session.value;
  return html`<button class="quiet viewer" popovertarget="viewer"><${Icon} name="user" /><span>${user.username}</span></button>
    <div id="viewer" class="card" popover="auto">
      <p>You are <b>${user.username}</b> in ${context}, and see what you have the rights for.</p>
      <p class="row">${user.groups?.map((group) => html`<span class="chip">${group}</span>`)}</p>
      <div class="row">
        <select aria-label="Colours" value=${useShared(theme)} onChange=${(event) => theme.set(event.target.value)}>
          <option value="">System's colours</option><option value="light">Light</option><option value="dark">Dark</option>
        </select>
        <button onClick=${() => token.set("")}>Sign out</button>
      </div>
    </div>`;
}

function Connection() {
  const live = useShared(connected);
  return html`<span class="connection ${live ? "" : "lost"}" role="status">
    <span class="mark ${live ? "well" : "failing"}"></span>
    <span>${live ? "Live" : "The cluster does not answer. What you see may be old. Trying again…"}</span>
  </span>`;
}

/** Opens the search at "/" and at Ctrl-K, unless somebody types. */
function useSearchKey(open) {
  useLayoutEffect(() => {
    const onKey = (event) => {
      const asked = event.key === "k" ? event.ctrlKey || event.metaKey : event.key === "/";
      if (!asked || event.target.closest("input, textarea, select, dialog")) return;
      event.preventDefault();
      open();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
}

/** Gives a new view its title and the focus, as a browser does with a new page. */
function useArrival(main, arrived) {
  const [view, id, , name] = useShared(route).parts;
  const place = route.value.parts.slice(0, 4).join("/");
  const first = useRef(true);
  useLayoutEffect(() => {
    const resource = resourceNamed(id);
    document.title = `${resource ? (name ?? titleOf(resource)) : (view ?? "map").replace(/^./, (letter) => letter.toUpperCase())} · Navarch`;
    if (!first.current) {
      main.current.focus({ preventScroll: true });
      main.current.scrollTop = 0;
      arrived();
    }
    first.current = false;
  }, [place]);
}

export function Frame({ children }) {
  const [menu, setMenu] = useState(false);
  const [searching, setSearching] = useState(false);
  const main = useRef();
  useFreshDiscovery();
  useSearchKey(() => setSearching(true));
  useArrival(main, () => setMenu(false));
  return html`<div class="frame" onKeyDown=${(event) => event.key === "Escape" && setMenu(false)}>
    <header>
      <button class="skip" onClick=${() => main.current.focus()}>Skip to the content</button>
      <button class="quiet menu" aria-label="Menu" aria-controls="navigation" aria-expanded=${menu} onClick=${() => setMenu(!menu)}><${Icon} name="menu" /></button>
      <${NamespaceChooser} />
      <button class="find" aria-keyshortcuts="/" onClick=${() => setSearching(true)}><${Icon} name="search" /><span>Search</span><kbd aria-hidden="true">/</kbd></button>
      <${Connection} />
      <${Viewer} />
    </header>
    <${Navigation} open=${menu} onChoose=${() => setMenu(false)} />
    <main ref=${main} tabindex="0" onClick=${() => setMenu(false)}>${children}</main>
    ${searching && html`<${Search} onClose=${() => setSearching(false)} />`}
  </div>`;
}
