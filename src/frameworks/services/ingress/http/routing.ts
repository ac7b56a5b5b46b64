// Derives the sites and the proxies' routes from the services' state, and only if something that they depend on has changed.
import { createHash } from "node:crypto";
import type { Namespaces } from "../../../shared/definitions/namespaces.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { treeOf } from "../../api/group-tree.ts";
import { servingInstancesOf } from "../../discovery/ports.ts";
import { routedApps, routedVersions } from "../../discovery/routed-version.ts";
import { machinesOf, traefikConfiguration } from "../../discovery/traefik.ts";
import type { ServicesState } from "../../model.ts";
import type { ProxyRoutes } from "./protocol.ts";
import { ingressSettingsOf, isOwnTraefik } from "./proxy-spec.ts";
import { type Site, sitesOf } from "./sites.ts";

export interface Routing {
  readonly inputs: readonly unknown[];
  readonly sites: readonly Site[];
  /** The services in which users run a Traefik of their own. */
  readonly ownProxyIds: readonly PathId[];
  /** Undefined unless the HTTP ingress is deployed. */
  readonly routes: Pick<ProxyRoutes, "configuration" | "machines" | "owners"> | undefined;
  readonly digest: string;
}

export function routingOf(state: ServicesState, namespaces: Namespaces, last?: Routing): Routing {
  if (last !== undefined && isSameList(last.inputs, inputsOf(state, namespaces, last.sites))) return last;
  const hasIngress = ingressSettingsOf(state.desired) !== undefined;
  const ownProxyIds = [...state.desired.specs].flatMap(([id, spec]) => (isOwnTraefik(spec) ? id : []));
  const apps = routedApps(state, treeOf(state.desired).appsWithin("/"));
  const sites = sitesOf(state, apps, namespaces, { hasIngress, hasOwn: ownProxyIds.length > 0 });
  const owners = sites.flatMap(({ id: workload, namespace, routers }) =>
    [...routers.keys()].map((router) => [router, { workload, namespace }] as const),
  );
  const routes = hasIngress
    ? {
        configuration: traefikConfiguration(state, apps, namespaces),
        machines: machinesOf(state, apps, namespaces),
        owners: Object.fromEntries(owners),
      }
    : undefined;
  const digest = createHash("sha256")
    .update(JSON.stringify(routes ?? {}))
    .digest("hex");
  return { inputs: inputsOf(state, namespaces, sites), sites, ownProxyIds, routes, digest };
}

export function isSameList(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a.length === b.length && a.every((each, at) => each === b[at]);
}

/** The state is a new object after every offer, and an instance after every health check. The maps of definitions are not. */
function inputsOf(
  state: ServicesState,
  { policies }: Namespaces,
  sites: readonly Site[],
): readonly unknown[] {
  const instances = sites
    .flatMap(({ id }) => servingInstancesOf(state, id))
    .flatMap(({ specVersion, place, tasks }) => {
      const [task] = Object.values(tasks);
      return [specVersion, place?.host, place?.address, task?.id, task?.ipAddresses[0]?.ipAddress];
    });
  return [
    state.desired.specs,
    state.versions,
    ...routedVersions(state).values(),
    ...policies.keys(),
    ...instances,
  ];
}
