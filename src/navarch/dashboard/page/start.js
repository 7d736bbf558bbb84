// Takes the token from the address, and finds out who the viewer is. It runs while the views are still being loaded.
import { TABLE, askAhead, discover, pathOf, request, session, token, withQuery } from "./api.js";
import { go, namespace, route } from "./router.js";
import { Shared, visible } from "./shared.js";

const PODS = { apiVersion: "v1", plural: "pods", namespaced: true };

/** Why the last sign-in has failed, if it has. */
export const failure = new Shared(null);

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

/** Begins the list that the map and the list of pods wait for: the server takes longer over thousands than the page to start. */
function askForPods() {
  if (!visible.value || !["", "list/pods"].includes(route.value.parts.join("/")) || route.value.query.node) return;
  askAhead(withQuery(pathOf(PODS, namespace.value), { includeObject: "Brief", pretty: "false" }), { accept: TABLE });
}

/** Returns the session of the token's bearer, and chooses the namespace unless this tab has one. */
async function identify() {
  const body = { apiVersion: "authentication.k8s.io/v1", kind: "SelfSubjectReview" };
  const [review, context] = await Promise.all([
    request("/apis/authentication.k8s.io/v1/selfsubjectreviews", { method: "POST", body }),
    location.protocol === "http:" ? request("/navarch/local/context") : {},
  ]);
  const user = review.status.userInfo;
  const own = context.namespace || user.username.match(/^system:serviceaccount:([^:]+):/)?.[1] || "";
  if (sessionStorage.getItem("namespace") === null) namespace.set(own);
  askForPods();
  return { user, context: context.name ?? location.host, routes: context.routes ?? [] };
}

/** Sets `session`, or else `failure`. */
export async function signIn() {
  const bearer = token.value;
  session.set(null);
  failure.set(null);
  if (!bearer) return;
  token.refused = false;
  try {
    const [found] = await Promise.all([identify(), discover()]);
    if (bearer === token.value) session.set(found);
  } catch (error) {
    if (bearer === token.value) failure.set(error);
  }
}

addEventListener("hashchange", takeToken);
await takeToken();
token.listeners.add(signIn);
signIn();
