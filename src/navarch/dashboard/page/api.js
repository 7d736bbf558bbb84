// Asks the API server, always with the viewer's bearer token.
import { Shared } from "./shared.js";

export const TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io";
const DISCOVERY = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
const AHEAD_MS = 60000;

/** The bearer token. It is kept for this tab only, and forgotten when the server refuses it. */
export const token = new Shared(sessionStorage.getItem("token") ?? "");
token.listeners.add(() => sessionStorage.setItem("token", token.value));

/** The viewer: `{user: {username, groups}, context, routes}`. `routes` are the gateway's local ones, if there is one. */
export const session = new Shared(null);

/** All that the server serves: `{group, apiVersion, plural, kind, namespaced, verbs, shortNames, subresources, id}`. */
export const resources = new Shared([]);

/** A refusal, with the fields of its Status. `code` is 0 where nobody answered. */
export class ApiError extends Error {
  constructor({ code, reason, message, details }) {
    super(message);
    Object.assign(this, { code, reason, details });
  }
}

/** Returns the browser's Response. A body that is no string is sent as JSON. Throws ApiError. */
export async function send(
  path,
  { method = "GET", body, type = "application/json", accept = "application/json", signal, bearer } = {},
) {
  const headers = { Authorization: `Bearer ${bearer ?? token.value}`, Accept: accept };
  if (body !== undefined) headers["Content-Type"] = type;
  const sent = body === undefined || typeof body === "string" ? body : JSON.stringify(body);
  const response = await fetch(path, { method, headers, body: sent, signal, credentials: "omit" }).catch((error) => {
    throw signal?.aborted ? error : new ApiError({ code: 0, message: "The cluster does not answer." });
  });
  if (response.ok) return response;
  if (response.status === 401 && !bearer) Object.assign(token, { refused: true }).set("");
  const text = await response.text();
  const status = response.headers.get("Content-Type")?.includes("json") ? JSON.parse(text) : {};
  throw new ApiError({ message: text, ...status, code: response.status });
}

/** Returns the answer: parsed where it is JSON, else as text. Takes the options of `send`. */
export async function request(path, options) {
  const response = await send(path, options);
  return response.headers.get("Content-Type")?.includes("json") ? response.json() : response.text();
}

const ahead = new Map();
token.listeners.add(() => ahead.clear());

/** Makes a request before anybody needs its answer. `takeAhead` has that for a minute, and only once. */
export function askAhead(path, options) {
  ahead.set(path, request(path, options));
  ahead.get(path).catch(() => {}); // whoever takes it is told
  setTimeout(() => ahead.delete(path), AHEAD_MS);
}

export function takeAhead(path) {
  const answer = ahead.get(path);
  ahead.delete(path);
  return answer;
}

/** Opens a WebSocket that speaks one of `protocols`; there must be at least one. */
export function socket(path, protocols) {
  const encoded = btoa(token.value).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  return new WebSocket(location.origin.replace("http", "ws") + path, [
    ...protocols,
    `base64url.bearer.authorization.k8s.io.${encoded}`,
  ]);
}

/** Adds the parameters that have a value; an array is given once for each of its items. */
export function withQuery(path, parameters) {
  const pairs = Object.entries(parameters).flatMap(([name, value]) => [value].flat().map((one) => [name, one]));
  const query = new URLSearchParams(pairs.filter(([, value]) => value || value === 0)).toString();
  return query ? `${path}?${query}` : path;
}

/** Returns one term of a field selector. */
export const fieldIs = (field, value) => `${field}=${value.replace(/[\\,=]/g, "\\$&")}`;

export const controllerOf = (object) => object.metadata.ownerReferences?.find((owner) => owner.controller);

export function pathOf(resource, namespace = "", name = "", subresource = "") {
  const parts = [
    ...(resource.namespaced && namespace ? ["namespaces", namespace] : []),
    resource.plural,
    name,
    subresource,
  ];
  return `/${resource.group ? "apis" : "api"}/${resource.apiVersion}/${parts.filter(Boolean).map(encodeURIComponent).join("/")}`;
}

/** Finds a resource as kubectl names it in full: "pods", "deployments.apps". */
export const resourceNamed = (id) => resources.value.find((resource) => resource.id === id);

/** Finds the resource of an object or of a reference to one, whatever its version. */
export function resourceFor(apiVersion = "", kind) {
  const group = apiVersion.includes("/") ? apiVersion.split("/")[0] : "";
  return resources.value.find((resource) => resource.group === group && resource.kind === kind);
}

const discoveries = { asked: 0, kept: 0 };

/** Asks what the server serves, and keeps each resource's preferred version. */
export async function discover() {
  const number = ++discoveries.asked;
  const answers = await Promise.all(["/api", "/apis"].map((path) => request(path, { accept: DISCOVERY })));
  if (number < discoveries.kept) return; // a later question was answered first
  discoveries.kept = number;
  const found = new Map();
  for (const { metadata, versions = [] } of answers.flatMap((answer) => answer.items)) {
    const group = metadata?.name ?? "";
    for (const { version, resources: entries = [] } of versions) {
      for (const { resource: plural, responseKind, scope, verbs = [], shortNames = [], subresources = [] } of entries) {
        const id = group ? `${plural}.${group}` : plural;
        if (found.has(id) || !responseKind?.kind) continue;
        const fresh = {
          id,
          group,
          plural,
          shortNames,
          verbs,
          kind: responseKind.kind,
          apiVersion: group ? `${group}/${version}` : version,
          namespaced: scope === "Namespaced",
          subresources: subresources.map((each) => each.subresource),
        };
        const known = resourceNamed(id);
        found.set(id, JSON.stringify(known) === JSON.stringify(fresh) ? known : fresh);
      }
    }
  }
  resources.set([...found.values()]);
}

/** Asks whether the viewer may do something. */
export async function can(verb, resource, namespace = "", name = "", subresource = "") {
  const resourceAttributes = { verb, group: resource.group, resource: resource.plural, namespace, name, subresource };
  const body = { apiVersion: "authorization.k8s.io/v1", kind: "SelfSubjectAccessReview", spec: { resourceAttributes } };
  const review = await request("/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", { method: "POST", body });
  return review.status.allowed;
}
