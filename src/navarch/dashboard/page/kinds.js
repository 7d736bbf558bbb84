// Which kinds the navigation shows, and the page that has all of them.
import { discover, resources } from "./api.js";
import { listHref } from "./router.js";
import { html, useAsync, useShared } from "./ui.js";

const SECTIONS = [
  ["Workloads", ["pods", "deployments.apps", "statefulsets.apps", "daemonsets.apps", "jobs.batch", "cronjobs.batch"]],
  [
    "Network",
    [
      "services",
      "ingresses.networking.k8s.io",
      "gateways.gateway.networking.k8s.io",
      "networkpolicies.networking.k8s.io",
    ],
  ],
  ["Settings and storage", ["configmaps", "secrets", "persistentvolumeclaims"]],
  ["Cluster", ["nodes", "namespaces", "events"]],
];
const MOST_CUSTOM = 12;

export const canBeListed = (resource) => resource.verbs.includes("list");
export const isCustom = ({ group }) => group.includes(".") && !group.endsWith(".k8s.io");

/** Returns the plural with the capitals of the kind: "NetworkPolicies". */
export function titleOf({ kind, plural }) {
  const shared = [...plural].findIndex((letter, index) => letter !== kind[index]?.toLowerCase());
  return shared < 0 || !plural.startsWith(kind.slice(0, -1).toLowerCase())
    ? kind
    : kind.slice(0, shared) + plural.slice(shared);
}

/** Returns the navigation's sections, as `[title, resources, how many are left out]`. */
export function sections(all) {
  const listed = all.filter(canBeListed);
  const common = SECTIONS.map(([title, ids]) => [
    title,
    ids.flatMap((id) => listed.filter((resource) => resource.id === id)),
  ]);
  const custom = listed.filter(isCustom);
  return [...common, ["Custom resources", custom.slice(0, MOST_CUSTOM), custom.length - MOST_CUSTOM]].filter(
    ([, found]) => found.length,
  );
}

export function KindsPage() {
  useAsync(discover, []);
  const groups = Map.groupBy(useShared(resources).filter(canBeListed), (resource) => resource.group);
  return html`<div class="stack">
    <h1>All kinds</h1>
    <div class="kinds">
      ${[...groups].map(
        ([group, members]) => html`<section class="card">
          <h2>${group || "core"}</h2>
          <ul>
            ${members.map((resource) => html`<li><a href=${listHref(resource)}>${titleOf(resource)}</a> <span class="muted mono">${resource.shortNames.join(" ")}</span></li>`)}
          </ul>
        </section>`,
      )}
    </div>
  </div>`;
}
