// A master's internal metrics, as plain data. The member's metrics come from the Raft thread.
import type { HistogramSnapshot } from "../../kernel/histogram.ts";
import type { LogWriteStats } from "../../log/index.ts";
import type { RaftStatus } from "../../raft/index.ts";

export interface MemberMetrics {
  readonly status: RaftStatus;
  readonly log: LogWriteStats;
  /** The latency from an append until it is durable. */
  readonly appends: HistogramSnapshot;
  /** The size of the newest snapshot, or 0. */
  readonly snapshotBytes: number;
  /** How long it took to open and read the log. */
  readonly openedInMs: number;
  /** The Raft thread's event-loop lag, or null if it is not monitored. */
  readonly lag: HistogramSnapshot | null;
}

export interface MasterMetrics {
  /** Null if the Raft thread does not respond in time. */
  readonly member: MemberMetrics | null;
  /** Commands that wait to be decided. */
  readonly queued: number;
  /** Entries that are not committed yet. */
  readonly inFlight: number;
  /** Timed-out agents that wait for the removal rate limit. Zero on a follower. */
  readonly delayedRemovals: number;
  /** The run time and wait time of allocation cycles. */
  readonly cycles: CycleMetrics;
}

export interface CycleMetrics {
  readonly work: HistogramSnapshot;
  readonly waits: HistogramSnapshot;
}
