// Runs beside each Traefik of the HTTP ingress. Traefik cannot follow a rotation of the CA or a change of masters, so it
// polls this process on the loopback interface, and this process talks to the cluster. Private keys stay in memory.

import { createHash, randomBytes, timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server } from "node:http";
import { buffer, text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { requestDirectly } from "../../../../http/client.ts";
import { MAINTENANCE_PATH } from "../../discovery/site-labels.ts";
import {
  GATE_POLL_MS,
  GATE_SECONDS_MAX,
  PROBLEM_CHARACTERS_MAX,
  PROXY_METRICS_MS,
  ROUTER_ERRORS_MAX,
  TRAEFIK_ACCEPT_GRACE_MS,
  TRAEFIK_REQUEST_MS_MAX,
} from "../http/limits.ts";
import { routerSeriesOf } from "../http/metrics.ts";
import type { ProxyReport, ProxyRoutes, SyncResponse } from "../http/protocol.ts";
import type { AccessLog } from "./access-log.ts";
import { BackendProbes, probeBackend } from "./backend-probes.ts";
import { CHALLENGE_PATH, dynamicConfiguration, PASSWORD_HEADER, REVISION_HEADER } from "./configuration.ts";
import type { ConnectionGate } from "./connection-gate.ts";
import type { MachineProbes } from "./machine-probes.ts";
import { MAINTENANCE_HEADERS, maintenancePage } from "./maintenance-page.ts";
import { PATHS } from "./pod.ts";
import { routerNameOf } from "./trusted-proxies.ts";

export interface SupervisorOptions {
  readonly key: string;
  readonly taskId: string;
  readonly port: number;
  /** Of Traefik's API. */
  readonly adminPort: number;
  readonly probes: Pick<MachineProbes, "lostAddresses">;
  readonly gate: ConnectionGate;
  readonly trustedProxies: readonly string[];
  readonly accessLog: Pick<AccessLog, "append">;
}

type Response = readonly [status: number, body: string, headers?: Readonly<Record<string, string>>];

interface RouterInfo {
  readonly name: string;
  readonly error?: readonly string[];
}

export class TraefikSupervisor {
  readonly #options: SupervisorOptions;
  readonly #password = randomBytes(24).toString("hex");
  readonly #backends = new BackendProbes({
    probe: probeBackend,
    removedServers: (service) => this.#removedServers(service),
    monotonicMs: () => performance.now(),
  });
  #latest: Required<SyncResponse> | undefined;
  #rendered = { key: "", text: "" };
  #loaded: Pick<ProxyReport, "loadedAt" | "errors"> = { loadedAt: 0, errors: [] };
  #scrapedAt = -Infinity;
  /** Set once, so that no other process on the machine can close the gate again. */
  #starting: Promise<void> | undefined;

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  get routes(): ProxyRoutes | undefined {
    return this.#latest?.routes;
  }

  async listen(): Promise<Server> {
    const server = createServer(async (request, response) => {
      const [status, body, headers] = await this.#respond(request).catch(
        (): Response => [400, "Bad request\n"],
      );
      response.writeHead(status, { "content-type": "text/plain", ...headers }).end(body);
    });
    await once(server.listen(this.#options.port, "127.0.0.1"), "listening");
    return server;
  }

  accept({ routes = this.routes, ...response }: SyncResponse): void {
    if (routes !== undefined) this.#latest = { ...response, routes };
  }

  /** Asks Traefik itself what it has loaded, so that a configuration that it rejects counts as outdated routes. */
  async report(): Promise<ProxyReport> {
    const { key, taskId } = this.#options;
    const { revision = "", time = 0, routes } = this.#latest ?? {};
    const unusable = await this.#backends.unusable(routes?.configuration.http);
    const disabled = await this.#query(`/api/http/routers?status=disabled&per_page=${ROUTER_ERRORS_MAX}`);
    if (disabled?.revision === revision) {
      const errors = (JSON.parse(disabled.body) as readonly RouterInfo[]).map(({ name, error = [] }) => ({
        router: routerNameOf(name),
        message: error.join("; ").slice(0, PROBLEM_CHARACTERS_MAX),
      }));
      this.#loaded = { loadedAt: time, errors };
    }
    const isDue = performance.now() - this.#scrapedAt >= PROXY_METRICS_MS;
    const metrics = isDue ? await this.#query("/metrics") : undefined;
    if (isDue) this.#scrapedAt = performance.now();
    return {
      key,
      taskId,
      revision,
      ...this.#loaded,
      unusable,
      ...(metrics && { series: routerSeriesOf(metrics.body) }),
    };
  }

  /** Traefik gets the signal at the same time, and finishes its requests with the routes that it has. */
  async stop(): Promise<void> {
    if (this.#starting === undefined) return;
    await Promise.all([this.#options.gate.close(), sleep(2 * TRAEFIK_ACCEPT_GRACE_MS)]);
    await this.#options.gate.open();
  }

  async #openWhenLoaded(): Promise<void> {
    const deadlineMs = performance.now() + GATE_SECONDS_MAX * 1_000;
    while (performance.now() < deadlineMs && !(await this.#query("/api/version"))) await sleep(GATE_POLL_MS);
    await this.#options.gate.open();
  }

  async #removedServers(service: string): Promise<readonly string[]> {
    const { body = "{}" } = (await this.#query(`/api/http/services/${service}@http`)) ?? {};
    return Object.entries(JSON.parse(body).serverStatus ?? {}).flatMap(([url, status]) =>
      status === "DOWN" ? url : [],
    );
  }

  async #respond(request: IncomingMessage): Promise<Response> {
    const { url = "", headers } = request;
    if (url.startsWith(MAINTENANCE_PATH)) return [503, maintenancePage(url), MAINTENANCE_HEADERS];
    const latest = this.#latest;
    if (latest === undefined) return [503, "The proxy has no routes yet\n"];
    const { thumbprint } = latest.routes;
    const token = url.startsWith(CHALLENGE_PATH) ? url.slice(CHALLENGE_PATH.length) : "";
    if (thumbprint !== undefined && /^[\w-]+$/.test(token)) return [200, `${token}.${thumbprint}`];
    if (url === PATHS.hasRoutes) {
      this.#starting ??= this.#options.gate.close().then(() => void this.#openWhenLoaded());
      return await this.#starting.then(() => [200, ""]);
    }
    if (url === PATHS.health)
      return (await this.#query("/api/version")) ? [200, ""] : [503, "Traefik has not loaded its routes\n"];
    if (url !== PATHS.configuration && url !== PATHS.accessLog) return [404, "Not found\n"];
    const digest = (value: string) => createHash("sha256").update(value.trim()).digest();
    const isTraefik = timingSafeEqual(digest(headers.authorization ?? ""), digest(this.#options.key));
    if (!isTraefik) return [403, "Permission denied\n"];
    if (url === PATHS.configuration) return [200, this.#configuration(latest)];
    await this.#options.accessLog.append(await buffer(request), latest.routes);
    return [200, ""];
  }

  #configuration({ revision, routes }: Required<SyncResponse>): string {
    const lost = this.#options.probes.lostAddresses(routes.machines);
    const key = `${revision} ${lost}`;
    if (key !== this.#rendered.key) {
      const local = {
        revision,
        supervisorPort: this.#options.port,
        password: this.#password,
        trustedProxies: this.#options.trustedProxies,
        lost: new Set(lost),
      };
      this.#rendered = { key, text: JSON.stringify(dynamicConfiguration(routes, local)) };
    }
    return this.#rendered.text;
  }

  /** Undefined unless Traefik responds. Its API has a router only in a configuration from this process. */
  async #query(path: string): Promise<{ readonly revision: unknown; readonly body: string } | undefined> {
    try {
      const response = await requestDirectly({
        host: "127.0.0.1",
        port: this.#options.adminPort,
        path,
        headers: { [PASSWORD_HEADER]: this.#password },
        signal: AbortSignal.timeout(TRAEFIK_REQUEST_MS_MAX),
      });
      const body = await text(response);
      return response.statusCode === 200 ? { revision: response.headers[REVISION_HEADER], body } : undefined;
    } catch {
      return undefined;
    }
  }
}
