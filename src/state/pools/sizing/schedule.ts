// Tells the leader when to size the pools again.

import type { Millis } from "../../../kernel/ids.ts";
import type { Command } from "../../commands.ts";
import type { ClusterState } from "../../model.ts";
import { isPaused } from "./decide.ts";
import {
  MACHINE_SETTLE_MS,
  RUNNER_SILENCE_MS,
  SIZING_IDLE_INTERVAL_MS,
  SIZING_INTERVAL_MS,
} from "./limits.ts";
import { isBackingOff, sizedPools, sizingOf } from "./machines.ts";

export class SizingSchedule {
  #at = Number.NEGATIVE_INFINITY as Millis;
  #eventCount = 0;
  #awaitsTimeout = false;
  /** When each pool's `pool run` last reported. It gets the same time to find a new leader. */
  readonly #heardAt = new Map<string, Millis>();

  /** Call it with each command of a client. */
  observe(command: Command, now: Millis): void {
    if (command.kind === "sync-pool" && this.#heardAt.has(command.pool)) this.#heardAt.set(command.pool, now);
  }

  silentPools(state: ClusterState, now: Millis): readonly string[] {
    const names = sizedPools(state).map(({ settings }) => settings.name);
    return names.filter((name) => now >= this.#heardAt.getOrInsert(name, now) + RUNNER_SILENCE_MS);
  }

  /** In cluster time. Infinity if no pool needs it. */
  nextAt(state: ClusterState): number {
    if (state.pools === undefined) return Number.POSITIVE_INFINITY;
    const isActive = this.#awaitsTimeout || state.eventCount !== this.#eventCount;
    return this.#at + (isActive ? SIZING_INTERVAL_MS : SIZING_IDLE_INTERVAL_MS);
  }

  /** Returns whether the leader should submit `size-pools` now, and assumes that it does. */
  take(state: ClusterState, now: Millis): boolean {
    if (now < this.nextAt(state)) return false;
    const pools = sizedPools(state);
    const machines = pools.flatMap((pool) => sizingOf(pool).machines);
    this.#at = now;
    this.#eventCount = state.eventCount;
    this.#awaitsTimeout =
      isPaused(state, now) ||
      pools.some((pool) => isBackingOff(pool, now)) ||
      machines.some(({ phase, since }) => phase === "idle" || now < since + MACHINE_SETTLE_MS);
    return pools.length > 0;
  }
}
