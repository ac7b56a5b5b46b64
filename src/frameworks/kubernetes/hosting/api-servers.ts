// Follows a cluster's API servers: bootstraps the cluster once one is ready, and publishes their addresses to the
// executors, the gateways and the `kubernetes` Service. A step that fails is repeated.
import { repeat } from "../../../kernel/concurrency/timers.ts";
import { deferred } from "../../../kernel/deferred.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Clock, Timer } from "../../../kernel/ports.ts";
import type { KubernetesClient } from "../client/client.ts";
import { publishApiServers, publishEndpoints } from "../control-plane/api-endpoints.ts";
import { bootstrap } from "../control-plane/bootstrap.ts";
import { BOOTSTRAP_RETRY_MS } from "../control-plane/limits.ts";
import { API_ENDPOINTS_REPAIR_INTERVAL_MS } from "../network/limits.ts";
import { BOOTSTRAP_QUIET_MS } from "./limits.ts";

export interface ApiServersOptions {
  readonly clock: Clock;
  readonly client: KubernetesClient;
  /** `host:port` of the API servers that should receive requests. */
  current(): readonly string[];
  /** The same servers, as pods reach them. Empty while that is unknown. */
  forPods(): readonly string[];
  /** Called when `current` has changed. */
  announce(servers: readonly string[]): Promise<void>;
}

const WAITING = "waiting for Kubernetes' controllers and admission policies";

export class ApiServers {
  /** Null once the cluster is usable. */
  waitsFor: string | null = WAITING;
  readonly #options: ApiServersOptions;
  #timers: readonly Timer[] = [];
  #announced: string | undefined;
  #published: string | undefined;
  #repairAt = 0;
  #failingSince: number | undefined;
  readonly #bootstrapped = deferred();

  constructor(options: ApiServersOptions) {
    this.#options = options;
  }

  get bootstrapped(): Promise<void> {
    return this.#bootstrapped.promise;
  }

  /** Two loops, so that an API server that hangs does not delay the announcement of its replacement. */
  start(): void {
    this.#timers = [() => this.#announce(), () => this.#publish()].map((step) => {
      const attempt = () => step().catch((error: unknown) => this.#onFailure(error));
      return repeat(this.#options.clock, BOOTSTRAP_RETRY_MS, attempt, { now: true });
    });
  }

  stop(): void {
    for (const timer of this.#timers) timer.cancel();
  }

  /** Errors are normal while the control plane starts, so only a lasting one is shown. */
  #onFailure(error: unknown): void {
    const now = this.#options.clock.monotonicMs();
    this.#failingSince ??= now;
    if (this.waitsFor !== null && now > this.#failingSince + BOOTSTRAP_QUIET_MS)
      this.waitsFor = `${WAITING}: ${errorMessage(error)}`;
  }

  async #announce(): Promise<void> {
    const servers = this.#options.current();
    if (servers.join() === this.#announced) return;
    await this.#options.announce(servers);
    this.#announced = servers.join();
  }

  async #publish(): Promise<void> {
    const { client, clock, current, forPods } = this.#options;
    const servers = forPods();
    const areNew = servers.join() !== this.#published;
    if (current().length === 0 || (!areNew && clock.monotonicMs() < this.#repairAt)) return;
    this.#repairAt = clock.monotonicMs() + API_ENDPOINTS_REPAIR_INTERVAL_MS;
    // Repeated for new servers, which may run a newer version or have an empty external etcd.
    if (areNew) await bootstrap(client);
    if (servers.length > 0) await publishApiServers(client, servers);
    this.#published = servers.join();
    this.waitsFor = null;
    this.#bootstrapped.resolve();
    // Last, because the cluster works without them.
    if (servers.length > 0) await publishEndpoints(client, servers);
  }
}
