// A persistent or named volume, as masters and agents describe it to each other.
import type { MoveLabel } from "./moves.ts";

/** Role and id are unique on an agent at any time. */
export interface AgentVolume {
  /** The role of the volume's most refined reservation. */
  readonly role: string;
  /** The persistence id. */
  readonly id: string;
  /** Distinguishes volumes that reuse an id. Increases with every volume created in the cluster. */
  readonly since: number;
  /** The volume is from the agent's inventory, so its data is reused even if the agent has only retained it. */
  readonly isAdopted?: true;
  /** `DiskInfo.source`; null for the agent's work directory. */
  readonly source: { readonly type: string; readonly root: string } | null;
  /** Set for a named volume. Once it is `initialized`, missing data is an error and is never replaced. */
  readonly named?: {
    readonly owner: string;
    readonly name: string;
    readonly initialized: boolean;
    /** The size to which the agent holds the volume. Absent if the volume has no size of its own. */
    readonly limitMb?: number;
  };
  /** Set on both copies of a named volume that is moving. */
  readonly move?: MoveLabel;
}
