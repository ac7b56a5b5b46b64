// Per-principal rate limits. Calls above the rate are delayed, and rejected once too many are queued.

import { isObject } from "../kernel/is-object.ts";
import { err, ok, type Result } from "../kernel/result.ts";

export interface Rate {
  /** Calls per second. */
  readonly qps: number;
  /** The maximum number of queued calls. */
  readonly capacity: number;
}

export interface RateLimits {
  /** A null rate means unlimited. */
  readonly byPrincipal: ReadonlyMap<string, Rate | null>;
  /** The rate shared by all other principals, or null if they are unlimited. */
  readonly others: Rate | null;
}

const DEFAULT_CAPACITY = 10_000;
const SECOND_MS = 1_000;

/**
 * Parses Mesos' format: `limits` with `principal`, `qps` and `capacity`, and `aggregate_default_qps` for all other
 * principals together.
 */
export function parseRateLimits(json: unknown): Result<RateLimits, string> {
  if (!isObject(json)) return err("rate limits must be a JSON object");
  const { limits = [], aggregate_default_qps, aggregate_default_capacity } = json;
  if (!Array.isArray(limits)) return err('"limits" must be a list');
  const byPrincipal = new Map<string, Rate | null>();
  for (const limit of limits) {
    const principal = isObject(limit) ? limit.principal : undefined;
    if (!isObject(limit) || typeof principal !== "string" || principal === "")
      return err('each entry of "limits" must have a "principal"');
    if (byPrincipal.has(principal)) return err(`'${principal}' is listed twice`);
    const rate = parseRate(limit.qps, limit.capacity);
    if (!rate.ok) return err(`'${principal}': ${rate.error}`);
    byPrincipal.set(principal, rate.value);
  }
  const others = parseRate(aggregate_default_qps, aggregate_default_capacity);
  return others.ok ? ok({ byPrincipal, others: others.value }) : err(`the default: ${others.error}`);
}

function parseRate(qps: unknown, capacity: unknown): Result<Rate | null, string> {
  if (qps === undefined) return capacity === undefined ? ok(null) : err('"capacity" requires "qps"');
  if (typeof qps !== "number" || !(qps > 0) || !Number.isFinite(qps))
    return err('"qps" must be a number above 0');
  const calls = capacity === undefined ? DEFAULT_CAPACITY : Number(capacity);
  if (!Number.isSafeInteger(calls) || calls < 0) return err('"capacity" must be a whole number');
  return ok({ qps, capacity: calls });
}

/** Spaces out calls according to the rate limits. */
export class RateLimiter {
  readonly #limits: () => RateLimits | null;
  /** The earliest time for the next call, by principal. The key "" stands for all other principals. */
  readonly #nextCallAtMs: Map<string, number> = new Map();

  constructor(limits: () => RateLimits | null) {
    this.#limits = limits;
  }

  /**
   * Returns how long the call must wait, or null if the queue is full.
   * @param nowMs monotonic time
   */
  delayMs(principal: string | null, nowMs: number): number | null {
    const limits = this.#limits();
    if (limits === null) return 0;
    const principalRate = principal === null ? undefined : limits.byPrincipal.get(principal);
    const rate = principalRate === undefined ? limits.others : principalRate;
    if (rate === null) return 0;
    const key = principalRate === undefined ? "" : (principal ?? "");
    const nextCallAtMs = Math.max(nowMs, this.#nextCallAtMs.get(key) ?? nowMs);
    const delayMs = nextCallAtMs - nowMs;
    if (delayMs > (rate.capacity / rate.qps) * SECOND_MS) return null;
    this.#nextCallAtMs.set(key, nextCallAtMs + SECOND_MS / rate.qps);
    return delayMs;
  }
}
