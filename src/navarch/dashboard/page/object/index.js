// The page of one object, of any kind: its heading, what can be done to it, and its tabs.
import { pathOf, request } from "../api.js";
import { useLive } from "../live.js";
import { listHref, objectHref, route } from "../router.js";
import { Failure, addStyle, html, useErrorBoundary, usePolled, useRef, useShared } from "../ui.js";
import { Why } from "../why.js";
import { Actions } from "./actions.js";
import { Events } from "./events.js";
import { History } from "./history.js";
import { Logs } from "./logs.js";
import { usePods } from "./pods.js";
import { Ports } from "./ports.js";
import { Shell } from "./shell.js";
import { Summary } from "./summary.js";
import { Usage } from "./usage.js";
import { Yaml } from "./yaml.js";

await addStyle(new URL("object.css", import.meta.url));

const POLL_SECONDS = 15;
const hasPods = ({ own }) => own.applies;

/** A tab that `stays` is kept while another is shown, since it holds what was typed. One that `outlasts` is there for a deleted object. */
const TABS = [
  { id: "", title: "Summary", view: Summary },
  { id: "events", title: "Events", view: Events, outlasts: true },
  { id: "logs", title: "Logs", view: Logs, when: hasPods },
  { id: "usage", title: "Usage", view: Usage, when: (facts) => hasPods(facts) || ["nodes", "namespaces"].includes(facts.resource.id) },
  { id: "shell", title: "Shell", view: Shell, when: hasPods, stays: true },
  { id: "ports", title: "Ports", view: Ports, when: hasPods },
  { id: "yaml", title: "YAML", view: Yaml, stays: true },
  { id: "history", title: "History", view: History, outlasts: true },
];

/** Returns `{object, loaded, error}`. Who may get the object but not list its kind has it fetched now and then. */
function useObject(resource, namespace, name) {
  const live = useLive(resource, { namespace, name });
  const refused = Boolean(live.error);
  const polled = usePolled((signal) => refused && request(pathOf(resource, namespace, name), { signal }), [refused], () => POLL_SECONDS);
  if (!refused) return { object: live.items[0], loaded: live.loaded };
  const gone = polled.error?.code === 404;
  return { object: polled.value || undefined, loaded: Boolean(polled.value || polled.error), error: gone ? null : polled.error };
}

function Heading({ resource, namespace, name, object }) {
  return html`<div class="object-head">
    <div>
      <p class="muted">
        <a href=${listHref(resource)}>${resource.kind}</a>${namespace && ` in ${namespace}`}
        ${object?.metadata.deletionTimestamp && html` <span class="chip">being deleted</span>`}
      </p>
      <h1>${name}</h1>
    </div>
    ${object && html`<${Actions} resource=${resource} object=${object} />`}
  </div>`;
}

/** Keeps the other tabs usable where one fails: a custom object can have anything in fields with well-known names. */
function Guarded({ children }) {
  const [error] = useErrorBoundary(reportError);
  return error ? html`<${Failure} error=${{ message: `This cannot be shown (${error.message}). The YAML has the whole object.` }} />` : children;
}

export function ObjectPage({ resource, namespace, name }) {
  const { object, loaded, error } = useObject(resource, namespace, name);
  const facts = { resource, namespace, name, object, own: usePods(resource, object) };
  const wanted = useShared(route).query.tab ?? "";
  const opened = useRef(new Set()).current;
  const heading = html`<${Heading} ...${facts} />`;
  if (!loaded || error) return html`<div class="object stack">${heading}${error && html`<${Failure} error=${error} />`}</div>`;

  const tabs = TABS.filter((tab) => (object ? (tab.when?.(facts) ?? true) : tab.outlasts));
  const shown = tabs.find((tab) => tab.id === wanted) ?? (object ? tabs[0] : tabs.at(-1));
  opened.add(shown);
  const link = (tab) => html`<a key=${tab.id} href=${objectHref(resource, namespace, name, { tab: tab.id })} aria-current=${tab === shown ? "page" : null}>${tab.title}</a>`;
  const panel = (tab) => html`<section key=${tab.id} class="stack" aria-label=${tab.title} hidden=${tab !== shown}><${Guarded}><${tab.view} ...${facts} /><//></section>`;
  return html`<div class="object stack">
    ${heading}
    ${object ? html`<${Why} object=${object} />` : html`<p class="notice waiting" role="status">There is no such ${resource.kind}. If it was deleted, its history can bring it back.</p>`}
    <nav class="tabs" aria-label="Views of this object">${tabs.map(link)}</nav>
    ${tabs.filter((tab) => tab === shown || (tab.stays && opened.has(tab))).map(panel)}
  </div>`;
}
