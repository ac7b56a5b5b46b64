// The events of the cluster network. Since format 8.
import type { AgentId, FrameworkId, TaskId } from "../../kernel/ids.ts";
import type {
  DeclaredPort,
  Encryption,
  Membership,
  NetworkAgent,
  NetworkRanges,
  TaskNetwork,
} from "./model.ts";

export type NetworkEvent =
  /** Frees all subnets and virtual addresses; no task uses them. Null turns the network off. */
  | { readonly kind: "NetworkRangesSet"; readonly ranges: NetworkRanges | null }
  /**
   * Assigns a subnet, or records a change in the status of an agent that has one. With `isAdopted` (since format 11), the
   * agent had it before a restore, and the rotation stays where it is.
   */
  | { readonly kind: "AgentNetworkChanged"; readonly agent: NetworkAgent; readonly isAdopted?: true }
  /** Since format 11. */
  | { readonly kind: "NetworkEncryptionChanged"; readonly encryption: Encryption }
  | { readonly kind: "NetworkCreated"; readonly name: string; readonly owner: string }
  | { readonly kind: "NetworkDeleted"; readonly name: string }
  | {
      readonly kind: "VirtualAddressAssigned";
      readonly name: string;
      readonly address: string;
      readonly owner: string;
      /** As in AgentNetworkChanged. */
      readonly isAdopted?: true;
    }
  /** Since format 9. */
  | { readonly kind: "BackendsDeclared"; readonly name: string; readonly ports: readonly DeclaredPort[] }
  /** Tasks still name these addresses. */
  | { readonly kind: "VirtualAddressesRenewed"; readonly names: readonly string[] }
  | { readonly kind: "VirtualAddressesReleased"; readonly names: readonly string[] }
  /** Since format 12. Without `task`, for all tasks of an agent that is being removed. */
  | {
      readonly kind: "FenceRaised";
      readonly agentId: AgentId;
      readonly task?: { readonly frameworkId: FrameworkId; readonly taskId: TaskId };
    }
  /** Since format 12. */
  | { readonly kind: "FencesLifted"; readonly ids: readonly string[] }
  /** Follows the task's launch in the same entry. */
  | {
      readonly kind: "TaskNetworkAttached";
      readonly frameworkId: FrameworkId;
      readonly taskId: TaskId;
      readonly network: TaskNetwork;
    }
  /** Since format 10. */
  | {
      readonly kind: "TaskNetworksChanged";
      readonly frameworkId: FrameworkId;
      readonly taskId: TaskId;
      readonly networks: readonly Membership[];
    };
