// A master's options: identity, injected I/O and tuning. `MemberOptions` configure the Raft thread and `DeciderOptions`
// the main thread.

import type { HistogramSnapshot } from "../kernel/histogram.ts";
import type { MemberId, Millis } from "../kernel/ids.ts";
import type { Clock, Disk, HashFactory, Logger, Network, Random } from "../kernel/ports.ts";
import type { ArchiveOptions, LogLimits } from "../log/index.ts";
import type { RaftTuning } from "../raft/index.ts";
import type { Settings } from "../state/commands.ts";
import type { ClusterState } from "../state/model.ts";
import type { Policy } from "../state/policy.ts";
import type { QueueIndex } from "../state/scheduling/queue-index/queue-index.ts";

interface CommonOptions {
  readonly self: MemberId;
  /**
   * The initial members, including this one. With `joining`, only this one. A membership in the log takes precedence.
   */
  readonly members: readonly MasterMember[];
  /** Wait to be added to an existing cluster instead of bootstrapping one. */
  readonly joining?: boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly tuning?: MasterTuning;
}

export interface MasterTuning {
  readonly raft?: Partial<RaftTuning>;
  readonly log?: Partial<LogLimits>;
  /** Entries between snapshots. Must be the same on every member. */
  readonly snapshotIntervalEntries?: number;
  /** Tasks and similar objects per snapshot chunk. Must be the same on every member. For tests. */
  readonly snapshotChunkUnits?: number;
  /** For simulations. It turns off the search at IDLE_PASS_MS, which would hide a missed wake-up. */
  readonly onPassSkipped?: (index: QueueIndex, state: ClusterState, now: Millis, wall: number) => void;
}

/** Options of the Raft thread. */
export interface MemberOptions extends CommonOptions {
  /** Connections from members with a different cluster name are rejected. */
  readonly clusterName: string;
  readonly network: Network;
  readonly disk: Disk;
  /** The log's directory on `disk`. */
  readonly directory: string;
  /** Archives compacted segments. Without this option they are deleted. */
  readonly archive?: ArchiveOptions;
  /** The address that Raft listens on, if it differs from the advertised one. */
  readonly raftListenAddress?: string;
  /** Returns the Raft thread's event-loop lag. */
  lag?(): HistogramSnapshot;
}

/** Options of the main thread. */
export interface DeciderOptions extends CommonOptions {
  readonly settings: Settings;
  /**
   * Returns the configured allocation policy. Called at the start of a term and periodically while leading, and must
   * return the same object until the policy changes. If omitted, the policy in the log stays in effect.
   */
  policy?(): Policy;
  /** Computes state digests. The default is pure JavaScript and seven times slower. */
  readonly newHash?: HashFactory;
  /** The process must exit, because its disk or state can no longer be trusted. */
  onFatal(reason: string, cause: FatalCause): void;
}

/** Options for running both sides in one thread. */
export interface MasterOptions extends MemberOptions, DeciderOptions {}

export interface MasterMember {
  readonly id: MemberId;
  /** The advertised Raft address. */
  readonly raftAddress: string;
  /** `host:port` of its API. */
  readonly apiAddress: string;
}

export type FatalCause =
  /** The log or a snapshot cannot be read or written. */
  | "disk"
  /** This member's state differs from the leader's. */
  | "diverged"
  /** The log has a newer format than this release reads. */
  | "outdated"
  /** An assertion failed. */
  | "bug";
