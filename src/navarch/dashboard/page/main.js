// Shows the view that the route names, once start.js knows who the viewer is.
import { resourceNamed, resources, session, token } from "./api.js";
import { Frame } from "./frame.js";
import { KindsPage, canBeListed } from "./kinds.js";
import { ListPage } from "./list.js";
import { MapPage } from "./map.js";
import { route } from "./router.js";
import { failure, signIn } from "./start.js";
import { Failure, html, render, useAsync, useShared } from "./ui.js";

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
      location.protocol === "http:" &&
      html`<p>If it runs already, copy the address from its terminal, with the part after <code>#</code>. Each tab needs that once.</p>`
    }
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
  // The browser does not ask for a module a second time.
  if (error) return html`<${Failure} error=${error} /><button onClick=${() => location.reload()}>Reload the page</button>`;
  return value && html`<${value[component]} ...${props} />`;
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
  const [bearer, viewer, error] = [useShared(token), useShared(session), useShared(failure)];
  if (!bearer) return html`<${SignIn} refused=${token.refused} />`;
  if (viewer) return html`<${Frame}><${View} /><//>`;
  return (
    error &&
    html`<main class="door card">
      <h1>No connection</h1>
      <${Failure} error=${error} />
      <button onClick=${signIn}>Try again</button>
    </main>`
  );
}

render(html`<${App} />`, document.getElementById("app"));
