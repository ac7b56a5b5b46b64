// Builds the dynamic configuration of one Traefik of the HTTP ingress.
import { isOnHttps } from "../../discovery/route-errors.ts";
import { MAINTENANCE_SERVICE } from "../../discovery/site-labels.ts";
import { withCheckFallbacks } from "../../discovery/traefik-failover.ts";
import type { LoadBalancer, Router } from "../../discovery/traefik-model.ts";
import type { ProxyRoutes } from "../http/protocol.ts";
import { HTTPS_ENTRY_POINT } from "../http/proxy-spec.ts";
import { UNHEALTHY_INTERVAL_SECONDS } from "./limits.ts";
import { ADMIN_ENTRY_POINT } from "./pod.ts";
import { withTrustedProxies } from "./trusted-proxies.ts";

export const CHALLENGE_PATH = "/.well-known/acme-challenge/";
/** Every host process can connect to the loopback interface, so a request to Traefik's API needs a password. */
export const PASSWORD_HEADER = "x-tepui-password";
/** The response of Traefik's API names the revision that Traefik has loaded. */
export const REVISION_HEADER = "x-tepui-revision";

export interface LocalSettings {
  readonly revision: string;
  readonly supervisorPort: number;
  readonly password: string;
  readonly trustedProxies: readonly string[];
  /** The `host:port` of the instances on machines that do not respond. */
  readonly lost: ReadonlySet<string>;
}

export function dynamicConfiguration(
  { configuration, certificates }: ProxyRoutes,
  local: LocalSettings,
): object {
  const given = configuration.http ?? {};
  const balancers = Object.entries(given.services ?? {}).map(([name, { loadBalancer = {} }]) => [
    name,
    { loadBalancer: withQuickReturn(withoutLost(loadBalancer, local.lost)) },
  ]);
  const served = {
    ...given,
    routers: httpsRouters(given.routers ?? {}),
    services: Object.fromEntries(balancers),
  };
  const { routers, services, middlewares, ...others } = withTrustedProxies(
    withCheckFallbacks(served),
    local.trustedProxies,
  );
  const supervisor = { loadBalancer: { servers: [{ url: `http://127.0.0.1:${local.supervisorPort}` }] } };
  const admin = (path: string, service: string) => ({
    rule: `PathPrefix(\`${path}\`) && Header(\`${PASSWORD_HEADER}\`, \`${local.password}\`)`,
    entryPoints: [ADMIN_ENTRY_POINT],
    middlewares: ["tepui-revision"],
    service,
  });
  const http = {
    ...others,
    routers: {
      ...routers,
      "tepui-acme": {
        rule: `PathPrefix(\`${CHALLENGE_PATH}\`)`,
        entryPoints: ["web"],
        service: "tepui-acme",
      },
      "tepui-api": admin("/api", "api@internal"),
      "tepui-metrics": admin("/metrics", "prometheus@internal"),
    },
    services: { ...services, "tepui-acme": supervisor, [MAINTENANCE_SERVICE]: supervisor },
    middlewares: {
      ...middlewares,
      "tepui-revision": { headers: { customResponseHeaders: { [REVISION_HEADER]: local.revision } } },
    },
  };
  return { http, ...(certificates.length > 0 && { tls: { certificates } }) };
}

/** No service gets a router on port 80, where it could respond to challenges, or on the entry point of the API. */
function httpsRouters(routers: Readonly<Record<string, Router>>): Readonly<Record<string, Router>> {
  return Object.fromEntries(
    Object.entries(routers)
      .filter(([, router]) => isOnHttps(router))
      .map(([name, { tls: { options } = {}, ...router }]) => [
        name,
        { ...router, entryPoints: [HTTPS_ENTRY_POINT], ...(options !== undefined && { tls: { options } }) },
      ]),
  );
}

/** If all instances seem lost, the fault may be this machine's, and trying them costs nothing. */
function withoutLost(balancer: LoadBalancer, lost: ReadonlySet<string>): LoadBalancer {
  const servers = balancer.servers?.filter(({ url }) => !lost.has(url.replace(/^\w+:\/\//, ""))) ?? [];
  return servers.length === 0 ? balancer : { ...balancer, servers };
}

/** One failed check removes an instance, by default for a whole interval. */
function withQuickReturn(balancer: LoadBalancer): LoadBalancer {
  const healthCheck = { unhealthyInterval: `${UNHEALTHY_INTERVAL_SECONDS}s`, ...balancer.healthCheck };
  return balancer.healthCheck === undefined ? balancer : { ...balancer, healthCheck };
}
