// The state and events of a restore (`tepui restore`, `tepui recover`). The agents outlive the log, so the restored
// cluster adopts what they report instead of removing it.
import type {
  AgentId,
  ExecutorId,
  FrameworkId,
  LogIndex,
  Millis,
  RoleName,
  WallMillis,
} from "../../kernel/ids.ts";
import type { StartedExecutor } from "../events.ts";
import type { Agent, AgentVolume, ClusterState } from "../model.ts";

export const RESTORE_SINCE = 11;

/** The owner of adopted images. Agents do not know who owned an image. */
export const RESTORED_IMAGES_OWNER = "(restored)";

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
      readonly minted: ClusterState["minted"];
      readonly resumesAt: Millis;
    }
  | {
      readonly kind: "AgentInventoryChanged";
      readonly agentId: AgentId;
      /** Null if the log now has everything that the agent has. */
      readonly inventory: InventoryStatus | null;
      /** The agent's own `since` of adopted volumes. It would replace a volume that has another. */
      readonly volumes: readonly Pick<AgentVolume, "role" | "id" | "since">[];
      readonly resumesAt: Millis | null;
    }
  | ({
      readonly kind: "ExecutorAdopted";
      readonly frameworkId: FrameworkId;
      readonly agentId: AgentId;
      readonly executorId: ExecutorId;
      readonly role: RoleName;
    } & StartedExecutor)
  /** Offers resume. */
  | { readonly kind: "RestoreCompleted" };

export const AWAITS_AGENTS =
  "The cluster was restored and is waiting for its agents to report their tasks and volumes";

/** Until the agents have reported, a launch or a new volume could duplicate one that the log lacks. */
export function isRestoring({ restore }: Pick<ClusterState, "restore">): boolean {
  return restore !== undefined && restore.resumesAt !== null;
}

/** Whether an agent that registers with this id may have something that the log lacks. */
export function needsInventory({ restore, agents }: ClusterState, agentId: AgentId | null): boolean {
  if (restore === undefined || agentId === null) return false;
  const agent = agents.get(agentId);
  return agent === undefined || agent.inventory !== undefined;
}

/** Whether the framework's unknown tasks on the agent may be unknown only because of a restore, and must keep running. */
export function mayBeLost(state: ClusterState, agent: Agent | null, frameworkId: FrameworkId): boolean {
  return agent?.inventory !== undefined && !state.completedFrameworks.has(frameworkId);
}
