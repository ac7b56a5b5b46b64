// Shares usage queries that are in progress, and caches their results.
import type { Principal } from "../../contract/auth/permissions.ts";
import { USAGE_FINE_STEP_MS } from "../../contract/usage/limits.ts";
import type { Clock } from "../../kernel/ports.ts";
import { NamespaceSlots } from "../namespace-slots.ts";
import type { Usage } from "./collect.ts";
import {
  NAMESPACE_USAGE_QUERIES_MAX,
  USAGE_QUERIES_MAX,
  USAGE_RESULT_TTL_MS,
  USAGE_RESULTS_CACHED_MAX,
} from "./limits.ts";

export class UsageCache {
  readonly #clock: Clock;
  readonly #running = new Map<string, Promise<Usage>>();
  readonly #slots = new NamespaceSlots(NAMESPACE_USAGE_QUERIES_MAX);
  readonly #results = new Map<string, { readonly usage: Usage; readonly untilMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves to null if too many other queries are in progress. */
  async get(
    key: string,
    collect: () => Promise<Usage>,
    client: Principal | null = null,
  ): Promise<Usage | null> {
    const cached = this.#results.get(key);
    if (cached !== undefined && cached.untilMs > this.#clock.monotonicMs()) return cached.usage;
    const shared = this.#running.get(key);
    if (shared !== undefined) return await shared;
    const free = this.#running.size < USAGE_QUERIES_MAX ? this.#slots.take(client) : null;
    if (free === null) return null;
    const running = collect().finally(() => {
      this.#running.delete(key);
      free();
    });
    this.#running.set(key, running);
    const usage = await running;
    this.#store(key, usage);
    return usage;
  }

  #store(key: string, usage: Usage): void {
    const ttlMs = usage.missingAgents.notResponding > 0 ? USAGE_FINE_STEP_MS : USAGE_RESULT_TTL_MS;
    this.#results.delete(key);
    this.#results.set(key, { usage, untilMs: this.#clock.monotonicMs() + ttlMs });
    const [oldest] = this.#results.keys();
    if (this.#results.size > USAGE_RESULTS_CACHED_MAX && oldest !== undefined) this.#results.delete(oldest);
  }
}
