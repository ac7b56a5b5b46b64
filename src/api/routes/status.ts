// The response to GET /tepui/v1/status.
import type { BackupStatus } from "../../contract/metrics/backup-status.ts";
import type { DiskStatus } from "../../contract/metrics/disk-status.ts";
import type { MemberView } from "../../master/members.ts";
import type { MasterStatus as RaftStatus } from "../../master/types.ts";
import type { Expiry } from "../../state/health/expiries.ts";

export interface MasterStatus {
  readonly self: string;
  readonly version: string;
  /** The log format that the cluster writes. */
  readonly format: number;
  readonly role: string;
  readonly term: number;
  /** The leader and the `host:port` of its API, or null if no leader is known. */
  readonly leader: { readonly id: string; readonly apiAddress: string | null } | null;
  /** Whether this master is the leader and accepts commands. */
  readonly ready: boolean;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  /** The number of events applied since the start of the log. */
  readonly events: number;
  /** The prefix of the ids of frameworks and agents. */
  readonly clusterId: string | null;
  /** The id of the Raft group, which changes with `tepui recover`. Null until this master knows it. */
  readonly groupId: string | null;
  /** Why this master cannot stand for election, and what to do if there is no leader. Null if it can. */
  readonly impediment: string | null;
  /** Whether log archiving works, and if not, why and since when (wall-clock ms). Null without an archive. */
  readonly archive: RaftStatus["archive"];
  /** Why unauthenticated clients have full access and how to fix that, or null if they do not. */
  readonly openness: string | null;
  /** Certificates and tokens that expire soon. Only the leader reports those of clients. */
  readonly expiries: readonly Expiry[];
  /** The file system of the data directory, or null if it could not be measured. */
  readonly disk: DiskStatus | null;
  /** The scheduled backups, or null without `--backup-dir`. */
  readonly backup: BackupStatus | null;
  /** The value of `--ui-port`, or null. */
  readonly uiPort: number | null;
  readonly members: readonly MemberView[];
}
