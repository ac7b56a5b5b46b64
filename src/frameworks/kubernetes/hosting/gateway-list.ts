// Keeps this process in each cluster's list of gateways, which the forwarders on users' workstations get.
import { repeat } from "../../../kernel/concurrency/timers.ts";
import type { Timer } from "../../../kernel/ports.ts";
import { GATEWAY_CHECK_MS, GATEWAY_RELIST_MS, GATEWAYS_MAX } from "./limits.ts";
import type { HostingOptions } from "./options.ts";
import type { Registry } from "./registry.ts";

export class GatewayList {
  readonly #registry: Registry;
  readonly #options: Pick<HostingOptions, "clock" | "gateway">;
  /** When this process last added itself, by the cluster's creation time and name. */
  readonly #listedAt = new Map<string, number>();
  #timer: Timer | undefined;

  constructor(registry: Registry, options: Pick<HostingOptions, "clock" | "gateway">) {
    this.#registry = registry;
    this.#options = options;
  }

  /** A write that fails or conflicts with another process's is repeated by the next check. */
  start(): void {
    this.#timer = repeat(this.#options.clock, GATEWAY_CHECK_MS, () => this.#check().catch(() => undefined));
  }

  stop(): void {
    this.#timer?.cancel();
  }

  async #check(): Promise<void> {
    const own = this.#options.gateway();
    const nowMs = this.#options.clock.monotonicMs();
    for (const [id, atMs] of this.#listedAt) if (nowMs - atMs >= GATEWAY_RELIST_MS) this.#listedAt.delete(id);
    for (const { spec, deletion } of this.#registry.clusters) {
      const id = `${spec.createdAt} ${spec.name}`;
      const listed = this.#registry.gatewaysOf(spec.name);
      if (deletion !== undefined || listed.includes(own) || this.#listedAt.has(id)) continue;
      if (await this.#registry.setGateways(spec.name, [own, ...listed].slice(0, GATEWAYS_MAX)))
        this.#listedAt.set(id, nowMs);
    }
  }
}
