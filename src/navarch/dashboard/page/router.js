// The address's fragment says what is shown: #/, #/list/pods, #/object/deployments.apps/NAMESPACE/NAME?tab=logs, #/learn/...
import { resourceFor, withQuery } from "./api.js";
import { Shared } from "./shared.js";

function parse() {
  const [path, query] = location.hash.slice(1).split(/\?(.*)/);
  try {
    return {
      parts: path.split("/").slice(1).filter(Boolean).map(decodeURIComponent),
      query: Object.fromEntries(new URLSearchParams(query)),
    };
  } catch {
    return { parts: [path], query: {} };
  }
}

/** `{parts, query}` of the address. */
export const route = new Shared(parse());
addEventListener("hashchange", () => route.set(parse()));

/** The namespace that lists and the map show; "" for all. */
export const namespace = new Shared(sessionStorage.getItem("namespace") ?? "");
namespace.listeners.add(() => sessionStorage.setItem("namespace", namespace.value));

export const hrefOf = (parts, query = {}) => withQuery(`#/${parts.map(encodeURIComponent).join("/")}`, query);
export const listHref = (resource, query) => hrefOf(["list", resource.id], query);
export const objectHref = (resource, namespace, name, query) =>
  hrefOf(["object", resource.id, (resource.namespaced && namespace) || "-", name], query);

/** Returns the address of an object's page, or undefined where its kind is not served. */
export function hrefTo({ apiVersion, kind, metadata }, query) {
  const resource = resourceFor(apiVersion, kind);
  return resource && objectHref(resource, metadata.namespace, metadata.name, query);
}

/** Goes to an address. With `replace` the browser's history gets no new step. */
export function go(href, { replace = false } = {}) {
  history[replace ? "replaceState" : "pushState"](null, "", href);
  route.set(parse());
}

/** Changes parameters of the present address. */
export const setQuery = (changes) =>
  go(hrefOf(route.value.parts, { ...route.value.query, ...changes }), { replace: true });
