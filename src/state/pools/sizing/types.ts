// The machines that the leader has ordered for a pool, and its decisions about the pool's size. All records are immutable.

import type { CloudReport } from "../../../kernel/agents/pools.ts";
import type { AgentId, Millis } from "../../../kernel/ids.ts";

/** The first log format that records unlisted machines, an operator's deletion, and whether `pool run` is running. */
export const MACHINE_STATES_SINCE = 17;

/**
 * states.ts has the transitions and the deadlines.
 * - `creating`: `pool run` has the order, and the cloud has not confirmed it.
 * - `booting`: the cloud has the machine, but its agent has not registered.
 * - `open`: the agent takes work.
 * - `closed`: the agent takes no work, and its jobs finish. New demand reopens it.
 * - `idle`: as `closed`, but its last job has finished.
 * - `draining`: its services move away.
 * - `deleting`: `pool run` deletes it. This phase is final.
 * - `kept`: it has no agent, but may hold data, so only an operator's request deletes it.
 */
export type MachinePhase =
  "creating" | "booting" | "open" | "closed" | "idle" | "draining" | "deleting" | "kept";

export interface MachineStatus {
  /** Never reused. The cloud knows the machine by this name. */
  readonly name: string;
  readonly phase: MachinePhase;
  readonly agentId?: AgentId;
  /** A hash of the pool's `machine` setting at the order. Omitted for a machine that the leader has found. */
  readonly shape?: number;
  /** The cloud never confirmed the machine, so it may yet appear. */
  readonly isUnconfirmed?: boolean;
  /** Its agent may have had data when the leader last saw it. */
  readonly hasData?: boolean;
  /** Since then, it has had no connected agent and the cloud has not listed it. */
  readonly unlistedAt?: Millis;
  readonly failedDrains?: number;
  readonly drainFailure?: string;
}

export interface PoolMachine extends MachineStatus {
  /** The start of the phase. */
  readonly since: Millis;
  readonly orderedAt: Millis;
}

export interface PoolSize {
  /** How many machines the running and the waiting work needs, within the pool's bounds. */
  readonly wanted: number;
  /** How many machines `pool run` is asked to create. */
  readonly missing: number;
  /** How many more agents the pool could get. They count for the limits that are shares of the cluster. */
  readonly spare: number;
  /** Hashes of the waiting demand that the pool's real machines cannot run, although its settings say so. */
  readonly unhelped: readonly number[];
}

export interface PoolBackoff {
  readonly failures: number;
  readonly until: Millis;
  readonly message: string;
}

export interface Sizing extends PoolSize {
  /** Oldest first. */
  readonly machines: readonly PoolMachine[];
  /** When `missing` last rose from 0. */
  readonly missingSince?: Millis;
  /** Remains after `until`, so that the next failure doubles the delay. A machine that joins ends it. */
  readonly backoff?: PoolBackoff;
  /** Why `pool run` cannot list or delete machines, or get their invitations. */
  readonly programError?: { readonly message: string; readonly since: Millis };
  /** Omitted until `pool run` first reports. */
  readonly runner?: { readonly isRunning: boolean; readonly since: Millis };
}

export type SizingCommand =
  | {
      readonly kind: "size-pools";
      /** The machines' records already follow their agents. */
      readonly isFollowUp?: true;
      /** The pools whose `pool run` has not reported to this leader lately. */
      readonly silentPools?: readonly string[];
    }
  | { readonly kind: "delete-pool-machine"; readonly pool: string; readonly name: string }
  | { readonly kind: "sync-pool"; readonly pool: string; readonly report: CloudReport };

export type SizingEvent =
  /** Adds the machine, or replaces its record. */
  | {
      readonly kind: "PoolMachineChanged";
      readonly pool: string;
      readonly machine: MachineStatus;
      readonly cause: MachineCause;
    }
  | { readonly kind: "PoolMachineRemoved"; readonly pool: string; readonly name: string }
  | { readonly kind: "PoolSized"; readonly pool: string; readonly size: PoolSize }
  | { readonly kind: "PoolBackedOff"; readonly pool: string; readonly backoff: PoolBackoff | null }
  | { readonly kind: "PoolRunnerChanged"; readonly pool: string; readonly isRunning: boolean }
  | { readonly kind: "PoolProgramChanged"; readonly pool: string; readonly error: string | null };

export type MachineCause =
  | "needed"
  | "created"
  | "create-failed"
  | "found"
  | "joined"
  | "join-timeout"
  | "data"
  | "unneeded"
  | "jobs-finished"
  | "reactivated"
  | "drain-failed"
  | "agent-gone"
  | "listed"
  | "unlisted"
  | "operator";
