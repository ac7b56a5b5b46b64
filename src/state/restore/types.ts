// The state and events of a restore.
import type { AgentId, LogIndex, Millis, RoleName, WallMillis } from "../../kernel/ids.ts";

/** The latest restore. Immutable. */
export interface Restore {
  /** The restored cluster's first log entry. */
  readonly index: LogIndex;
  /** The time of the backup's last entry. */
  readonly backupAt: WallMillis;
  readonly at: WallMillis;
  /** The revision at which the restored cluster started; 0 until it has had a leader. */
  readonly revision: number;
  /** The revisions that all restores together have skipped. */
  readonly skipped: number;
  /** The earliest cluster time at which offers resume; null once they have. */
  readonly resumesAt: Millis | null;
}

/** Marks an agent that may have tasks, volumes or images that the log lacks. They are never killed or deleted. Immutable. */
export interface InventoryStatus {
  /** The agent has not registered since the restore. */
  readonly isAwaited: boolean;
  /** `Agent.volumesAt` in the backup. */
  readonly volumesAt: number;
  /** Descriptions of what could not be adopted. */
  readonly unadopted: readonly string[];
}

export type RestoreEvent =
  /** Written by `tepui restore` and `tepui recover`, identically on every master. Raises the format to RESTORE_SINCE. */
  | { readonly kind: "ClusterRestored"; readonly index: LogIndex; readonly revokesTokens: boolean }
  /** Written by the first leader. `revision` becomes this event's number, and the version of every stored key. */
  | {
      readonly kind: "CountersAdvanced";
      readonly revision: number;
      readonly minted: Readonly<Record<"frameworks" | "agents" | "offers", number>>;
      readonly resumesAt: Millis;
    }
  | {
      readonly kind: "AgentInventoryChanged";
      readonly agentId: AgentId;
      /** Null if the log now has everything that the agent has. */
      readonly inventory: InventoryStatus | null;
      /** The agent's own `since` of adopted volumes. It would replace a volume that has another. */
      readonly volumes: readonly { readonly role: RoleName; readonly id: string; readonly since: number }[];
      readonly resumesAt: Millis | null;
    }
  /** Offers resume. */
  | { readonly kind: "RestoreCompleted" };
