// Merges the routes of all apps into the response that Traefik's HTTP provider polls.
import { type Namespaces, NO_NAMESPACES } from "../../shared/definitions/namespaces.ts";
import type { PathId } from "../../shared/definitions/types.ts";
import { instancesOf } from "../api/render/specs.ts";
import { configVersionOf, versionOf } from "../core/run-spec.ts";
import type { AppDefinition } from "../definitions/types.ts";
import type { ServicesState } from "../model.ts";
import { addressesOf, addressesOfInstance, type LabelError } from "./ports.ts";
import { MAINTENANCE_SERVICE, maintenanceOf } from "./site-labels.ts";
import { type AppRoutes, qualifiedName, routerLabel, routesOfApp } from "./traefik-app.ts";
import { FAILOVER, FAILOVER_RETRY, FAILOVER_TRANSPORT, healthCheckOf } from "./traefik-failover.ts";
import type { HttpConfiguration, Router } from "./traefik-model.ts";

export interface TraefikConfiguration {
  readonly http?: HttpConfiguration;
}

interface Claim {
  readonly app: AppDefinition;
  readonly name: string;
  readonly router: Router;
}

export function traefikConfiguration(
  state: ServicesState,
  apps: readonly AppDefinition[],
  namespaces: Namespaces,
): TraefikConfiguration {
  const exposed = exposedApps(apps, namespaces);
  const rejected = new Set(conflictingClaims(state, exposed).map(({ router }) => router));
  const http: Record<string, Record<string, unknown>> = {};
  // Traefik rejects empty sections, so each is created with its first object.
  const add = (section: string, name: string, value: unknown): void => {
    http[section] ??= {};
    http[section][name] = value;
  };
  for (const [app, { middlewares, routers, services }] of exposed) {
    // With one instance, there is none to fail over to. A service's own retry middleware would multiply the attempts.
    const redundant = new Set<string>();
    const hasRetry = middlewares.values().some((each) => "retry" in each);
    for (const [name, middleware] of middlewares) add("middlewares", qualifiedName(app, name), middleware);
    for (const [name, { loadBalancer, port, scheme }] of services) {
      const servers = addressesOf(state, app, port).map((address) => ({ url: `${scheme}://${address}` }));
      if (servers.length > 1) redundant.add(qualifiedName(app, name));
      // HTTPS backends get no transport, because it would replace the TLS settings of Traefik's default one.
      const hasTransport = servers.length > 1 && scheme !== "https";
      const healthCheck = servers.length > 1 && scheme === "http" && healthCheckOf(state, app, port);
      if (hasTransport) add("serversTransports", FAILOVER, FAILOVER_TRANSPORT);
      const defaults = {
        ...(hasTransport && { serversTransport: FAILOVER }),
        ...(healthCheck && { healthCheck }),
      };
      add("services", qualifiedName(app, name), {
        loadBalancer: { ...defaults, ...loadBalancer, ...(servers.length > 0 && { servers }) },
      });
    }
    const maintenance = maintenanceOf(state, app);
    const withLast = (router: Router, name: string, middleware: unknown): Router => {
      add("middlewares", name, middleware);
      return { ...router, middlewares: [...(router.middlewares ?? []), name] };
    };
    const complete = (router: Router): Router => {
      if (maintenance === undefined)
        return !hasRetry && redundant.has(router.service)
          ? withLast(router, FAILOVER, FAILOVER_RETRY)
          : router;
      add("services", MAINTENANCE_SERVICE, { loadBalancer: { passHostHeader: true } });
      return withLast(
        { ...router, service: MAINTENANCE_SERVICE },
        qualifiedName(app, "~maintenance"),
        maintenance,
      );
    };
    for (const [name, router] of routers)
      if (!rejected.has(router)) add("routers", qualifiedName(app, name), complete(router));
  }
  return Object.keys(http).length === 0 ? {} : { http };
}

/** By an agent's address, the `host:port` of the routed instances on it. */
export function machinesOf(
  state: ServicesState,
  apps: readonly AppDefinition[],
  namespaces: Namespaces,
): Readonly<Record<string, readonly string[]>> {
  const machines = new Map<string, Set<string>>();
  for (const [app, { services }] of exposedApps(apps, namespaces))
    for (const instance of instancesOf(state, app.id)) {
      const { host = "", address: machine = host } = instance.place ?? {};
      for (const { port } of services.values())
        for (const address of addressesOfInstance(state, instance, port))
          machines.getOrInsertComputed(machine, () => new Set()).add(address);
    }
  return Object.fromEntries([...machines].map(([machine, addresses]) => [machine, [...addresses]]));
}

/** Lists the routers that are omitted. The message does not name the other app, which the user may not be allowed to see. */
export function ruleConflicts(
  state: ServicesState,
  apps: readonly AppDefinition[],
  namespaces: Namespaces,
): readonly (LabelError & { readonly id: PathId })[] {
  return conflictingClaims(state, exposedApps(apps, namespaces)).map(({ app, name, router }) => ({
    id: app.id,
    label: routerLabel(name, "rule"),
    message: `is ignored: another service already uses the rule ${router.rule}`,
  }));
}

function exposedApps(
  apps: readonly AppDefinition[],
  namespaces: Namespaces,
): ReadonlyMap<AppDefinition, AppRoutes> {
  const exposed = new Map<AppDefinition, AppRoutes>();
  for (const app of apps) {
    const routes = routesOfApp(app, namespaces);
    if (routes?.ok === true) exposed.set(app, routes.value);
  }
  return exposed;
}

/** A rule belongs to the app that has used it longest. Returns the other apps' routers that compete for its requests. */
function conflictingClaims(
  state: ServicesState,
  exposed: ReadonlyMap<AppDefinition, AppRoutes>,
): readonly Claim[] {
  const all = [...exposed].flatMap(([app, { routers }]) =>
    [...routers].map(([name, router]) => ({ app, name, router })),
  );
  const byRule = Map.groupBy(all, ({ router }) => ruleKey(router));
  return [...byRule].flatMap(([rule, claims]) => {
    if (claims.every(({ app }) => app === claims[0]?.app)) return [];
    const oldestFirst = claims
      .map((claim) => ({ ...claim, order: `${claimedAt(state, claim.app, rule)} ${claim.app.id}` }))
      .sort((a, b) => Number(a.order > b.order) - Number(a.order < b.order));
    const accepted: Claim[] = [];
    return oldestFirst.filter((claim) => {
      const isTaken = accepted.some(
        ({ app, router }) => app !== claim.app && shareEntryPoint(router, claim.router),
      );
      if (!isTaken) accepted.push(claim);
      return isTaken;
    });
  });
}

function ruleKey({ rule }: Router): string {
  return rule
    .replaceAll(/\s/g, "")
    .replaceAll('"', "`")
    .replaceAll(/host\([^)]*\)/gi, (matcher) => matcher.toLowerCase());
}

/** A router without entry points uses all of them. */
function shareEntryPoint({ entryPoints: a = [] }: Router, { entryPoints: b = [] }: Router): boolean {
  return a.length === 0 || b.length === 0 || a.some((name) => b.includes(name));
}

/** The first of the consecutive versions that have the rule. A version with invalid labels does not end the claim, nor does one that was rejected before it was healthy. */
function claimedAt({ versions }: ServicesState, app: AppDefinition, rule: string): string {
  let since = app.version;
  const history = [...(versions.get(app.id)?.values() ?? [])].reverse();
  const rejected = new Set(
    history.filter((each) => each.isRolledBack && !each.wasHealthy).map(configVersionOf),
  );
  for (const spec of history) {
    if (versionOf(spec) > app.version || rejected.has(configVersionOf(spec))) continue;
    if (spec.kind !== "app" || spec.deletedAt !== undefined) break;
    const routes = routesOfApp(spec.definition, NO_NAMESPACES);
    if (routes?.ok === false) continue;
    if (![...(routes?.value.routers.values() ?? [])].some((router) => ruleKey(router) === rule)) break;
    since = spec.definition.version;
  }
  return since;
}
