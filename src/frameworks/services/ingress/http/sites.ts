// The sites: the services with routes, their hosts, and the errors in their routes.
import { readLabel } from "../../../../contract/labels.ts";
import { type Namespaces, namespaceOf } from "../../../shared/definitions/namespaces.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { AppDefinition } from "../../definitions/types.ts";
import { addressesOf, type LabelError, servingInstancesOf } from "../../discovery/ports.ts";
import { isForOtherProvider, type ProxyKinds, unservedRouters } from "../../discovery/route-errors.ts";
import { ruleConflicts } from "../../discovery/traefik.ts";
import { type AppRoutes, qualifiedName, routesOfApp } from "../../discovery/traefik-app.ts";
import { hostNamesOf } from "../../discovery/traefik-hosts.ts";
import { hostsOfRule } from "../../discovery/traefik-rules.ts";
import type { ServicesState } from "../../model.ts";
import { CERTIFICATE_LABEL } from "./proxy-spec.ts";

export interface Site {
  readonly id: PathId;
  /** Empty outside namespaces. */
  readonly namespace: string;
  /** The wall time of its latest version. */
  readonly changedAt: number;
  readonly hosts: readonly string[];
  /** The hosts of each router, by its name in Traefik. */
  readonly routers: ReadonlyMap<string, readonly string[]>;
  /** The names of its services in Traefik. */
  readonly services: readonly string[];
  readonly hasHealthCheck: boolean;
  readonly errors: readonly string[];
  /** The secret with its own certificate. */
  readonly secret: string | undefined;
}

/** @param apps the versions that decide the routes */
export function sitesOf(
  state: ServicesState,
  apps: readonly AppDefinition[],
  namespaces: Namespaces,
  proxies: ProxyKinds,
): readonly Site[] {
  const conflicts = Map.groupBy(ruleConflicts(state, apps, namespaces), ({ id }) => id);
  return apps.flatMap((app) => {
    const routes = routesOfApp(app, namespaces);
    if (routes === undefined || isForOtherProvider(app, proxies)) return [];
    const errors = routes.ok
      ? [
          ...(conflicts.get(app.id) ?? []),
          ...unservedRouters(routes.value, proxies),
          ...unreachablePorts(state, app, routes.value),
        ]
      : routes.error.map(({ label, message }) => ({ label, message: `${message}, so it has no routes` }));
    const routers = routes.ok ? [...routes.value.routers] : [];
    return {
      id: app.id,
      namespace: namespaceOf(app.id, namespaces) ?? "",
      changedAt: Date.parse(state.desired.specs.get(app.id)?.definition.version ?? app.version),
      hosts: [...new Set(hostNamesOf(app))].filter((host) => host !== "*"),
      routers: new Map(
        routers.map(([name, { rule }]) => [qualifiedName(app, name), hostsOfRule(rule) ?? []]),
      ),
      services: routes.ok ? [...routes.value.services.keys()].map((name) => qualifiedName(app, name)) : [],
      hasHealthCheck: (app.healthChecks ?? []).length > 0,
      errors: errors.map(({ label, message }) => `the label ${label} ${message}`),
      secret: readLabel(app.labels, CERTIFICATE_LABEL),
    };
  });
}

/** Traefik responds with 503 for a service without servers, although its instances are healthy. */
function unreachablePorts(
  state: ServicesState,
  app: AppDefinition,
  { services }: AppRoutes,
): readonly LabelError[] {
  if (servingInstancesOf(state, app.id).length === 0) return [];
  return [...services]
    .filter(([, { port }]) => addressesOf(state, app, port).length === 0)
    .map(([name]) => ({
      label: `traefik.http.services.${name}.loadbalancer.server.port`,
      message: "selects a port that no instance has published or has on the cluster network",
    }));
}
