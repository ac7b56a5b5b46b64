// The options with which Traefik avoids a failed instance before Tepui has removed it.
import { specOf } from "../api/render/specs.ts";
import type { AppDefinition } from "../definitions/types.ts";
import type { ServicesState } from "../model.ts";
import { portsOfApp, servicePortsOfApp } from "../placement/spec-ports.ts";
import { type SelectedPort, servingInstancesOf } from "./ports.ts";
import type { Options } from "./traefik-labels.ts";
import type { HttpConfiguration, LoadBalancer, Router } from "./traefik-model.ts";
import { hostsOfRule } from "./traefik-rules.ts";

/** The name of the transport and of the middleware. Those of services contain two underscores. */
export const FAILOVER = "tepui-failover";

/** There is no timeout for the response, because a health check says nothing about the slowest request. */
export const FAILOVER_TRANSPORT = { maxIdleConnsPerHost: 200, forwardingTimeouts: { dialTimeout: "1s" } };
/** Without `status`, Traefik retries only a request of which it has sent nothing, so the method does not matter. */
export const FAILOVER_RETRY = { retry: { attempts: 10 } };

/** That of the agents' checks. It also marks a check as a copy of the service's. */
const USER_AGENT = "tepui-check";

/** Undefined unless all serving versions have the same HTTP health check on the port. */
export function healthCheckOf(
  state: ServicesState,
  app: AppDefinition,
  port: SelectedPort,
): Options | undefined {
  const versions = new Set(
    servingInstancesOf(state, app.id).flatMap((instance) => {
      const spec = specOf(state, instance);
      return spec?.kind === "app" ? spec.definition : [];
    }),
  );
  const [first, ...others] = [...versions].map((version) => checkOn(version, port));
  return others.every((each) => JSON.stringify(each) === JSON.stringify(first)) ? first : undefined;
}

function checkOn(app: AppDefinition, selected: SelectedPort): Options | undefined {
  const index = selected.kind === "declared" ? servicePortsOfApp(app).indexOf(selected.servicePort) : -1;
  const number = selected.kind === "declared" ? portsOfApp(app)[index]?.containerPort : selected.port;
  const check = app.healthChecks?.find(
    ({ protocol = "HTTP", port, portIndex = 0 }) =>
      /^(MESOS_)?HTTP$/.test(protocol) && (port ? port === number : portIndex === index),
  );
  const { path = "/", intervalSeconds = 60, timeoutSeconds = 20 } = check ?? {};
  // Traefik resolves the path as a URL reference, and rejects the whole configuration for some characters.
  if (check === undefined || !/^\/(?!\/)([\w./?=&:,+~-]|%[\da-f]{2})*$/i.test(path)) return undefined;
  const [interval, timeout] = [intervalSeconds, timeoutSeconds].map((seconds) => `${Math.max(1, seconds)}s`);
  return { path, interval, timeout, followRedirects: false, headers: { "User-Agent": USER_AGENT } };
}

export function hasCopiedCheck({ healthCheck }: LoadBalancer): boolean {
  return healthCheck?.headers?.["User-Agent"] === USER_AGENT;
}

/**
 * Keeps a copied health check from taking a site down. An agent's `Host` is an address that differs by instance, so the copy
 * sends that of a visitor, which an application that checks `Host` must accept. If it still fails on all instances,
 * the agents' verdict counts, and all of them get requests.
 */
export function withCheckFallbacks(http: HttpConfiguration): HttpConfiguration {
  const routers = { ...http.routers };
  const services = { ...http.services };
  for (const [name, own] of Map.groupBy(Object.entries(routers), ([, { service }]) => service)) {
    const { loadBalancer = {} } = services[name] ?? {};
    if (!hasCopiedCheck(loadBalancer)) continue;
    const main = `${name}~failover`;
    const fallback = `${name}~unchecked`;
    const hostname = loadBalancer.passHostHeader ? firstHostOf(own.map(([, router]) => router)) : undefined;
    const healthCheck = { ...loadBalancer.healthCheck, ...(hostname && { hostname }) };
    Object.assign(services, {
      [name]: { loadBalancer: { ...loadBalancer, healthCheck } },
      [fallback]: { loadBalancer: { ...loadBalancer, healthCheck: undefined } },
      [main]: { failover: { service: name, fallback } },
    });
    for (const [routerName, router] of own) routers[routerName] = { ...router, service: main };
  }
  return { ...http, ...(http.routers && { routers }), ...(http.services && { services }) };
}

function firstHostOf(routers: readonly Router[]): string | undefined {
  return routers.flatMap(({ rule }) => hostsOfRule(rule) ?? []).find((host) => !host.startsWith("*"));
}
