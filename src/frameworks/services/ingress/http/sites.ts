// The sites: the services with routes, their hosts, and the errors in their routes.
import { readLabel } from "../../../../contract/labels.ts";
import { type Namespaces, namespaceOf } from "../../../shared/definitions/namespaces.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { AppDefinition } from "../../definitions/types.ts";
import { isForOtherProvider, type ProxyKinds, unservedRouters } from "../../discovery/route-errors.ts";
import { ruleConflicts } from "../../discovery/traefik.ts";
import { qualifiedName, routesOfApp } from "../../discovery/traefik-app.ts";
import { hostNamesOf, hostsOfRule } from "../../discovery/traefik-hosts.ts";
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
      ? [...(conflicts.get(app.id) ?? []), ...unservedRouters(routes.value, proxies)]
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
      errors: errors.map(({ label, message }) => `the label ${label} ${message}`),
      secret: readLabel(app.labels, CERTIFICATE_LABEL),
    };
  });
}
