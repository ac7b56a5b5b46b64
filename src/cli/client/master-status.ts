// The parts of the GET /tepui/v1/status response that the CLI reads.
import type { BackupStatus } from "../../contract/metrics/backup-status.ts";
import type { ArchiveHealth } from "../../log/index.ts";
import type { Expiry } from "../../state/health/expiries.ts";

export interface MasterStatus {
  readonly self: string;
  /** Omitted by older masters. */
  readonly version?: string;
  readonly role: string;
  readonly term: number;
  readonly leader: { readonly id: string; readonly apiAddress: string | null } | null;
  readonly ready: boolean;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly events: number;
  /** Null before the cluster is bootstrapped. Omitted by older masters. */
  readonly clusterId?: string | null;
  /** The Raft group's id, or null if this master does not know it yet. */
  readonly groupId: string | null;
  /** Why this master cannot become a candidate, or null if it can. Omitted by older masters. */
  readonly impediment?: string | null;
  /** State of this master's log archive. Omitted by older masters. */
  readonly archive?: ArchiveHealth | null;
  /** Why the cluster accepts unauthenticated clients, or null if it is secured. Omitted by older masters. */
  readonly openness?: string | null;
  /** Certificates and tokens that expire soon. Omitted by older masters. */
  readonly expiries?: readonly Expiry[];
  /** Null if this master has no scheduled backups. Omitted by older masters. */
  readonly backup?: BackupStatus | null;
  readonly members: readonly {
    readonly id: string;
    readonly raftAddress?: string;
    readonly apiAddress: string;
    readonly kind: "voter" | "leaving" | "learner";
  }[];
}
