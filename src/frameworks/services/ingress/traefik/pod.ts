// The definition of the HTTP ingress: on each agent, a pod of Traefik and its supervisor. Like the TCP ingress, it binds its
// ports with SO_REUSEPORT instead of reserving them, so that the old proxy serves until the new one on its agent is ready.

import { DEFAULT_IMAGES } from "../../../../contract/images/defaults.ts";
import { SHARED_LOG_LABEL } from "../../../../contract/task-logs.ts";
import { formatAddress } from "../../../../kernel/address.ts";
import type { Constraint, Secrets } from "../../../shared/definitions/types.ts";
import { traefikEnvironment, traefikScript, traefikVariable } from "../../../shared/traefik-settings.ts";
import { EVERY_AGENT_LABEL } from "../../core/settings/labels.ts";
import type { EnvVars, Pod, PodContainer } from "../../definitions/types.ts";
import { TRAEFIK_ACCEPT_GRACE_MS } from "../http/limits.ts";
import {
  HTTP_INGRESS_ID,
  HTTPS_ENTRY_POINT,
  type IngressSettings,
  labelsOfSettings,
  PROXY_KEY_SECRET,
} from "../http/proxy-spec.ts";
import { INGRESS_STOP_SECONDS } from "../limits.ts";
import { ACCESS_LOG_FLUSH_MS } from "./limits.ts";

/** The loopback entry point with Traefik's API and metrics. */
export const ADMIN_ENTRY_POINT = "tepui";
export const KEY_VARIABLE = "TEPUI_PROXY_KEY";
export const TRUSTED_PROXIES_VARIABLE = "TEPUI_TRUSTED_PROXIES";
/** Its standard output has the access log. */
export const SUPERVISOR_CONTAINER = "supervisor";
/** The supervisor's routes. */
export const PATHS = {
  configuration: "/configuration",
  hasRoutes: "/has-routes",
  health: "/health",
  accessLog: "/access-log",
};

/** Traefik would respond with 404 while it has no routes, so it starts only after the supervisor has them. */
const START_TRAEFIK = traefikScript([
  "supervisor=http://127.0.0.1:$ENDPOINT_SUPERVISOR",
  `until wget -q -Y off -O /dev/null $supervisor${PATHS.hasRoutes} 2>/dev/null; do sleep 0.2; done`,
  `export ${traefikVariable("providers.http.endpoint")}=$supervisor${PATHS.configuration}`,
  `export ${traefikVariable("accessLog.otlp.http.endpoint")}=$supervisor${PATHS.accessLog}`,
  `export ${traefikVariable(`entryPoints.${ADMIN_ENTRY_POINT}.address`)}=127.0.0.1:$ENDPOINT_ADMIN`,
]);

const LIFECYCLE = { killGracePeriodSeconds: INGRESS_STOP_SECONDS + 2 };

export interface Supervisor {
  readonly argv: readonly string[];
  /** Its credentials for the cluster. */
  readonly environment: EnvVars;
  readonly secrets: Secrets;
}

export function ingressPod(settings: IngressSettings, supervisor: Supervisor): Pod {
  return {
    id: HTTP_INGRESS_ID,
    labels: { [EVERY_AGENT_LABEL]: "true", ...labelsOfSettings(settings) },
    networks: [{ mode: "host" }],
    secrets: { ...supervisor.secrets, key: { source: PROXY_KEY_SECRET } },
    scheduling: {
      // A replaced proxy closes its WebSockets, so their clients should not all reconnect at once.
      upgrade: { minimumHealthCapacity: 1, maximumOverCapacity: 0.25 },
      placement: { constraints: constraintsOf(settings) },
    },
    containers: [supervisorContainer(settings, supervisor), traefikContainer(settings)],
  };
}

function constraintsOf({ agents, agentAttribute }: IngressSettings): readonly Constraint[] {
  const anyOf = (fieldName: string, values: readonly string[]): Constraint => ({
    fieldName,
    operator: "LIKE",
    value: values.map((value) => value.replaceAll(/[^\w-]/g, "\\$&")).join("|"),
  });
  const [name = "", ...value] = agentAttribute?.split(":") ?? [];
  return [
    ...(agents === undefined ? [] : [anyOf("hostname", agents.split(","))]),
    ...(agentAttribute === undefined ? [] : [anyOf(name, [value.join(":")])]),
  ];
}

function supervisorContainer(
  { trustedProxies }: IngressSettings,
  { argv, environment }: Supervisor,
): PodContainer {
  return {
    name: SUPERVISOR_CONTAINER,
    labels: { [SHARED_LOG_LABEL]: "true" },
    exec: { command: { argv } },
    resources: { cpus: 0.1, mem: 128 },
    resourceLimits: { cpus: "unlimited", mem: 512 },
    endpoints: ["supervisor", "admin"].map((name) => ({ name, hostPort: 0 })),
    environment: {
      ...environment,
      [KEY_VARIABLE]: { secret: "key" },
      ...(trustedProxies && { [TRUSTED_PROXIES_VARIABLE]: trustedProxies }),
    },
    // It passes while Traefik serves routes, even outdated ones, because a restart needs the masters.
    healthCheck: {
      http: { endpoint: "supervisor", path: PATHS.health },
      delaySeconds: 0,
      gracePeriodSeconds: 60,
      intervalSeconds: 4,
      timeoutSeconds: 3,
      maxConsecutiveFailures: 10,
    },
    lifecycle: LIFECYCLE,
  };
}

function entryPointOptions(name: string, port: number, settings: IngressSettings): EnvVars {
  const { listen, trustedProxies, proxyProtocol } = settings;
  const options = {
    address: listen === undefined ? `:${port}` : formatAddress({ host: listen, port }),
    reusePort: "true",
    "transport.lifeCycle.requestAcceptGraceTimeout": `${TRAEFIK_ACCEPT_GRACE_MS}ms`,
    ...(trustedProxies && { "forwardedHeaders.trustedIPs": trustedProxies }),
    ...(proxyProtocol && { "proxyProtocol.trustedIPs": proxyProtocol }),
  };
  return Object.fromEntries(
    Object.entries(options).map(([option, value]) => [`entryPoints.${name}.${option}`, value]),
  );
}

function traefikContainer(settings: IngressSettings): PodContainer {
  const { image = DEFAULT_IMAGES.traefik } = settings;
  const options = {
    ...entryPointOptions("web", 80, settings),
    ...entryPointOptions(HTTPS_ENTRY_POINT, 443, settings),
    "entryPoints.web.allowACMEByPass": "true",
    "entryPoints.web.http.redirections.entryPoint.to": HTTPS_ENTRY_POINT,
    "providers.http.headers.authorization": { secret: "key" },
    "providers.http.pollInterval": "200ms",
    "providers.providersThrottleDuration": "100ms",
    "api.dashboard": "false",
    "metrics.prometheus.manualRouting": "true",
    "metrics.prometheus.addRoutersLabels": "true",
    "metrics.prometheus.addServicesLabels": "false",
    "metrics.prometheus.addEntryPointsLabels": "false",
    "metrics.prometheus.buckets": "0.01,0.03,0.1,0.3,1,3,10",
    // With OTLP, no query string reaches a disk, and a stalled supervisor delays no request.
    "experimental.otlpLogs": "true",
    "accessLog.format": "json",
    "accessLog.otlp.http.headers.authorization": { secret: "key" },
  };
  return {
    name: "traefik",
    image: { kind: "DOCKER", id: image },
    exec: { command: { shell: START_TRAEFIK }, overrideEntrypoint: true },
    resources: { cpus: 0.2, mem: 256 },
    resourceLimits: { cpus: "unlimited", mem: 2_048 },
    environment: { ...traefikEnvironment(options), OTEL_BLRP_SCHEDULE_DELAY: String(ACCESS_LOG_FLUSH_MS) },
    lifecycle: LIFECYCLE,
  };
}
