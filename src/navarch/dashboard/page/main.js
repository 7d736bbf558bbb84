// Starts the page: takes the token from the address, finds out who the viewer is, and shows the view that the route names.
import { discover, request, resourceNamed, resources, session, token } from "./api.js";
import { Frame } from "./frame.js";
import { KindsPage, canBeListed } from "./kinds.js";
import { ListPage } from "./list.js";
import { MapPage } from "./map.js";
import { go, namespace, route } from "./router.js";
import { Failure, html, render, useAsync, useShared, useState } from "./ui.js";

/** Takes `#token=...` or the one-time `#ticket=...` out of the address. Either may be followed by `&route=/list/pods`. */
async function takeToken() {
  const given = new URLSearchParams(location.hash.startsWith("#/") ? "" : location.hash.slice(1));
  if (!given.has("token") && !given.has("ticket")) return;
  go(`#${given.get("route") ?? "/"}`, { replace: true });
  const exchanged =
    given.has("ticket") &&
    (await request("/navarch/local/ticket", { method: "POST", bearer: given.get("ticket") }).catch(() => null));
  token.set(given.get("token") ?? exchanged?.token ?? token.value);
}

async function signIn() {
  const body = { apiVersion: "authentication.k8s.io/v1", kind: "SelfSubjectReview" };
  const [review, context] = await Promise.all([
    request("/apis/authentication.k8s.io/v1/selfsubjectreviews", { method: "POST", body }),
    location.protocol === "http:" ? request("/navarch/local/context") : {},
    discover(),
  ]);
  const user = review.status.userInfo;
  const own = context.namespace || user.username.match(/^system:serviceaccount:([^:]+):/)?.[1] || "";
  session.set({ user, context: context.name ?? location.host, routes: context.routes ?? [] });
  if (sessionStorage.getItem("namespace") === null) namespace.set(own);
  token.refused = false;
  return true;
}

function SignIn({ refused }) {
  const submit = (event) => {
    event.preventDefault();
    token.set(event.target.elements.token.value.trim());
  };
  return html`<main class="door card">
    <h1><img src="icon.svg" alt="" width="28" height="28" /> Navarch</h1>
    ${refused && html`<p class="notice failing" role="alert">The token was refused. It may have expired.</p>`}
    <p>Run <code>navarch dashboard</code>, and open the address that it prints.</p>
    ${
      location.protocol === "https:" &&
      html`<form onSubmit=${submit}>
      <label for="token">Or give a bearer token, such as that of <code>kubectl create token ACCOUNT</code></label>
      <input id="token" name="token" type="password" autocomplete="off" required />
      <button class="primary">Sign in</button>
    </form>`
    }
  </main>`;
}

/** Shows a component of a module that is loaded when it is first needed. */
function Loaded({ from, component, props }) {
  const { value, error } = useAsync(() => import(from), [from]);
  return error ? html`<${Failure} error=${error} />` : value && html`<${value[component]} ...${props} />`;
}

function View() {
  const [view, id, space, name] = useShared(route).parts;
  useShared(resources);
  const resource = resourceNamed(id);
  if (!view) return html`<${MapPage} />`;
  if (view === "kinds") return html`<${KindsPage} />`;
  if (view === "list" && resource && canBeListed(resource)) return html`<${ListPage} key=${id} resource=${resource} />`;
  if (view === "learn") return html`<${Loaded} from="./learn/index.js" component="LearnPage" />`;
  if (view === "object" && resource && name) {
    const props = { resource, namespace: space === "-" ? "" : space, name };
    return html`<${Loaded} key="${id}/${space}/${name}" from="./object/index.js" component="ObjectPage" props=${props} />`;
  }
  return html`<h1>Not found</h1><p class="empty">The cluster has no such kind, or the dashboard no such page.</p>`;
}

function App() {
  const bearer = useShared(token);
  const [attempt, setAttempt] = useState(0);
  const { value, error } = useAsync(() => bearer && signIn(), [bearer, attempt]);
  if (!bearer) return html`<${SignIn} refused=${token.refused} />`;
  if (value) return html`<${Frame}><${View} /><//>`;
  return (
    error &&
    html`<main class="door card">
      <h1>No connection</h1>
      <${Failure} error=${error} />
      <button onClick=${() => setAttempt(attempt + 1)}>Try again</button>
    </main>`
  );
}

addEventListener("hashchange", takeToken);
await takeToken();
render(html`<${App} />`, document.getElementById("app"));
