// Finds the Traefik services in which this proxy can use no instance. Traefik's own status does not suffice: it checks no
// service by default, and counts every server as healthy for one interval after each change of its configuration.
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { requestDirectly } from "../../../../http/client.ts";
import { hasCode } from "../../../../kernel/errors.ts";
import { hasCopiedCheck } from "../../discovery/traefik-failover.ts";
import type { HealthCheck, HttpConfiguration, LoadBalancer } from "../../discovery/traefik-model.ts";
import type { UnusableService } from "../http/protocol.ts";
import {
  BACKEND_PROBE_INTERVAL_MS,
  BACKEND_PROBE_RETRY_MS,
  BACKEND_PROBE_TIMEOUT_MS,
  BACKEND_PROBE_WAIT_MS,
} from "./limits.ts";

export interface BackendPorts {
  /** Resolves to the reason why the server is unusable, if any. */
  probe(url: string, check: HealthCheck | undefined): Promise<string | undefined>;
  /** The URLs of the servers that Traefik has removed after failed checks. */
  removedServers(service: string): Promise<readonly string[]>;
  monotonicMs(): number;
}

interface Target {
  readonly urls: readonly string[];
  /** From the labels. A copied check removes no last instance. */
  readonly check: HealthCheck | undefined;
}

interface Verdict {
  /** The server that passed last. */
  usable?: string | undefined;
  reason: string;
  /** Since when it has no usable server. */
  failedAt: number;
  dueAt: number;
  isProbing?: boolean;
}

const NOT_PROBED = "none has responded yet";

export class BackendProbes {
  readonly #ports: BackendPorts;
  #http: HttpConfiguration | undefined;
  #targets = new Map<string, readonly [Target, Verdict]>();

  constructor(ports: BackendPorts) {
    this.#ports = ports;
  }

  /** Starts the probes that are due, and waits briefly for them. */
  async unusable(http: HttpConfiguration | undefined): Promise<readonly UnusableService[]> {
    const nowMs = this.#ports.monotonicMs();
    if (http !== this.#http) this.#follow(http, nowMs);
    const due = [...this.#targets].filter(([, [, { dueAt, isProbing }]]) => dueAt <= nowMs && !isProbing);
    const probes = due.map(([name, [target, verdict]]) => this.#probe(name, target, verdict));
    if (probes.length > 0) await Promise.race([Promise.all(probes), sleep(BACKEND_PROBE_WAIT_MS)]);
    return [...this.#targets].flatMap(([service, [, { usable, reason, failedAt }]]) =>
      usable === undefined ? { service, reason, forMs: Math.max(0, Math.round(nowMs - failedAt)) } : [],
    );
  }

  #follow(http: HttpConfiguration | undefined, nowMs: number): void {
    const targets = [...targetsOf(http ?? {})].map(([name, target]) => {
      const [before, verdict] = this.#targets.get(name) ?? [];
      const hasSameCheck = JSON.stringify(before?.check) === JSON.stringify(target.check);
      const known = verdict?.usable === undefined ? (before?.urls ?? []) : [verdict.usable];
      const isKept = verdict !== undefined && hasSameCheck && known.some((url) => target.urls.includes(url));
      return [
        name,
        [target, isKept ? verdict : { reason: NOT_PROBED, failedAt: nowMs, dueAt: nowMs }],
      ] as const;
    });
    this.#http = http;
    this.#targets = new Map(targets);
  }

  /** One usable server suffices, so the others are probed only after it has failed. */
  async #probe(name: string, { urls, check }: Target, verdict: Verdict): Promise<void> {
    const { probe, removedServers, monotonicMs } = this.#ports;
    verdict.isProbing = true;
    const removed = check === undefined ? [] : await removedServers(name);
    const attempt = async (url: string): Promise<string> => {
      const reason =
        (await probe(url, check)) ?? (removed.includes(url) ? "the health check in the labels fails" : "");
      return reason === "" ? url : await Promise.reject(reason);
    };
    const tryAll = () => Promise.any(urls.map(attempt));
    try {
      verdict.usable = await (verdict.usable === undefined
        ? tryAll()
        : attempt(verdict.usable).catch(tryAll));
    } catch (error) {
      if (verdict.usable !== undefined) verdict.failedAt = monotonicMs();
      verdict.usable = undefined;
      verdict.reason = String((error as AggregateError).errors[0]);
    }
    verdict.dueAt =
      monotonicMs() + (verdict.usable === undefined ? BACKEND_PROBE_RETRY_MS : BACKEND_PROBE_INTERVAL_MS);
    verdict.isProbing = false;
  }
}

/** A router that redirects may never use its service. A service without instances is explained by their own problems. */
function targetsOf({
  routers = {},
  services = {},
  middlewares = {},
}: HttpConfiguration): ReadonlyMap<string, Target> {
  const used = Object.values(routers)
    .filter((router) => !router.middlewares?.some((name) => middlewares[name]?.redirectRegex))
    .map(({ service }): [string, LoadBalancer] => [service, services[service]?.loadBalancer ?? {}]);
  return new Map(
    used.flatMap(([name, balancer]) => {
      const urls = balancer.servers?.map(({ url }) => url) ?? [];
      const check = hasCopiedCheck(balancer) ? undefined : balancer.healthCheck;
      return urls.length === 0 ? [] : [[name, { urls, check }] as const];
    }),
  );
}

/** Sends a plain HTTP check as Traefik does. For any other kind, it only connects. */
export async function probeBackend(url: string, check: HealthCheck | undefined): Promise<string | undefined> {
  const [, host = "", port] = /\/\/\[?(.*?)\]?:(\d+)$/.exec(url) ?? [];
  const target = { host, port: Number(port), signal: AbortSignal.timeout(BACKEND_PROBE_TIMEOUT_MS) };
  const isPlain = url.startsWith("http:") && !check?.scheme && !check?.port && check?.mode !== "grpc";
  try {
    if (check !== undefined && isPlain) return await failureOfCheck(target, check);
    const socket = connect(target).on("error", () => undefined);
    await once(socket, "connect").finally(() => socket.destroy());
    return undefined;
  } catch (error) {
    return hasCode(error, "ECONNREFUSED")
      ? "its connections are refused; the application must listen on the routed port, and on 0.0.0.0"
      : "it gets no response; check the network between the agents";
  }
}

async function failureOfCheck(
  target: { readonly host: string; readonly port: number; readonly signal: AbortSignal },
  { path = "/", method = "GET", hostname, status, headers }: HealthCheck,
): Promise<string | undefined> {
  const { pathname, search } = new URL(path, "http://instance");
  const response = await requestDirectly({
    ...target,
    path: pathname + search,
    method,
    agent: false,
    headers: { ...headers, ...(hostname && { host: hostname }) },
  });
  const { statusCode = 0 } = response.on("error", () => undefined).resume();
  const passes = status ? statusCode === status : statusCode < 400;
  return passes ? undefined : `the health check in the labels gets the status ${statusCode}`;
}
