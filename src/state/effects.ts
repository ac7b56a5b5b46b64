// Effects describe, as data, the messages that the leader sends to frameworks, agents and operators after an entry is
// committed. They hold copies, because the state changes before they are sent. Each is idempotent or carries an id, so
// a new leader may resend it. The API layer defines the wire format.

import type { Resources } from "../allocator/index.ts";
import type { StoredTaskInfo } from "../kernel/encoded-message.ts";
import type {
  AgentId,
  ExecutorId,
  FrameworkId,
  Millis,
  OfferId,
  RoleName,
  StreamId,
  TaskId,
} from "../kernel/ids.ts";
import type { EncryptionConfig } from "../kernel/network/encryption-stages.ts";
import type { CopyVolumesFrame } from "../kernel/volumes/moves.ts";
import type { RbdAssignment } from "../kernel/volumes/rbd.ts";
import type { TextAttribute } from "../placement/attributes.ts";
import type { Load } from "../placement/load.ts";
import type {
  AgentSpec,
  AgentVolume,
  DrainConfig,
  FrameworkSpec,
  Offer,
  Opaque,
  TaskStateName,
  TaskStatus,
  Unavailability,
} from "./model.ts";
import type { CephConfig } from "./named-volumes/types.ts";
import type { NetworkRanges } from "./network/model.ts";
import type { RecentChange } from "./stores.ts";

export type Effect =
  | { readonly to: "framework"; readonly frameworkId: FrameworkId; readonly event: FrameworkEvent }
  /**
   * Closes a stream, after an ERROR event if `error` is set. Addressed by stream id, so it can target a replaced
   * stream.
   */
  | { readonly to: "stream"; readonly streamId: StreamId; readonly error: string | null }
  | { readonly to: "agent"; readonly agentId: AgentId; readonly message: AgentMessage }
  /** Notifies all connected agents of a revoked certificate. */
  | { readonly to: "agents"; readonly revoked: string }
  /** Sends a namespace's current workload policy to all connected agents. */
  | { readonly to: "policy"; readonly namespace: string }
  /** Addressed by connection id, so it can close an agent's replaced connection. */
  | { readonly to: "connection"; readonly connectionId: string; readonly message: ConnectionMessage }
  | { readonly to: "operators"; readonly event: OperatorEvent }
  /** Notifies a store's watchers. A null `change` means that they must reload the store. */
  | { readonly to: "watchers"; readonly storeId: string; readonly change: RecentChange | null };

export type FrameworkEvent =
  | { readonly kind: "subscribed"; readonly streamId: StreamId }
  | { readonly kind: "offers"; readonly offers: readonly OfferView[] }
  | { readonly kind: "rescind"; readonly offerId: OfferId }
  | { readonly kind: "inverse-offers"; readonly offers: readonly InverseOfferView[] }
  | { readonly kind: "rescind-inverse"; readonly offerId: OfferId }
  | {
      readonly kind: "update";
      readonly status: TaskStatus;
      /** The last status sent to the framework. Health, check and container status are copied from it. */
      readonly before?: TaskStatus;
      readonly taskId: TaskId;
      readonly agentId: AgentId | null;
      /** A response to reconciliation. */
      readonly reconciled?: true;
      /** The agent retried an unacknowledged update and will retry again. */
      readonly repeated?: true;
    }
  | {
      readonly kind: "message";
      readonly agentId: AgentId;
      readonly executorId: ExecutorId;
      readonly data: Uint8Array;
    }
  | {
      readonly kind: "failure";
      readonly agentId: AgentId;
      readonly executorId: ExecutorId | null;
      readonly waitStatus: number | null;
    }
  /** Must be acknowledged if it has a uuid. */
  | {
      readonly kind: "operation-finished";
      readonly operationId: string;
      readonly agentId: AgentId;
      /** Lowercase hexadecimal. */
      readonly uuid: string | null;
    }
  /** The reconciliation response for an operation that is not pending. */
  | {
      readonly kind: "operation-unknown";
      readonly operationId: string;
      readonly agentId: AgentId | null;
      readonly state: "OPERATION_UNKNOWN" | "OPERATION_UNREACHABLE" | "OPERATION_GONE_BY_OPERATOR";
      readonly message: string;
    }
  | { readonly kind: "operation-error"; readonly operationId: string; readonly message: string };

/** An offer with the agent details that the framework needs. */
export interface OfferView {
  readonly offer: Offer;
  readonly agent: AgentSpec;
  /** The framework's custom executors on the agent. */
  readonly executorIds: readonly ExecutorId[];
  /** If false, the allocation role is omitted. */
  readonly multiRole: boolean;
  /** The machine's scheduled maintenance, or null. */
  readonly unavailability: Unavailability | null;
  /** Absent if there are none. */
  readonly networkAttributes?: readonly TextAttribute[];
  /** Only for a framework that states demand. */
  readonly load?: Load & { readonly clusterTasks: number };
  /** Only the first offer of an event has the lists. */
  readonly prospects?: Prospects;
}

/** Where a framework's replicas will get room that is in no offer yet. */
export interface Prospects {
  /** One for each granted task that is no restart and has no demand id, by the name of its demand. */
  readonly grants?: readonly {
    readonly name: string;
    readonly agentId: AgentId;
    readonly maySpare: boolean;
  }[];
  /** The cluster has pools that rent machines. */
  readonly hasPools: boolean;
  /** The names of the demands for one replica, for which no pool can get a machine of its own. */
  readonly withoutMachine?: readonly string[];
}

export interface InverseOfferView {
  readonly offerId: OfferId;
  readonly frameworkId: FrameworkId;
  readonly agentId: AgentId;
  readonly agent: AgentSpec;
  readonly unavailability: Unavailability;
  /** Omitted for maintenance. */
  readonly preempted?: { readonly taskIds: readonly TaskId[]; readonly resources: Resources };
}

export type AgentMessage =
  | CopyVolumesFrame
  /** `config` is null if the cluster network is off. */
  | {
      readonly kind: "network-config";
      readonly config:
        | (NetworkRanges & { readonly subnet: string | null; readonly encryption?: EncryptionConfig })
        | null;
    }
  | {
      readonly kind: "run";
      readonly frameworkId: FrameworkId;
      readonly framework: FrameworkSpec;
      readonly taskId: TaskId;
      readonly task: StoredTaskInfo;
      /** The allocation role for the resources of an encoded TaskInfo. */
      readonly role: RoleName;
    }
  | {
      readonly kind: "run-group";
      readonly frameworkId: FrameworkId;
      readonly framework: FrameworkSpec;
      /** The ExecutorInfo with allocation_info and framework_id filled in. */
      readonly executor: Opaque;
      /** The executor is already running on the agent. */
      readonly joinsExecutor: boolean;
      readonly tasks: readonly StoredTaskInfo[];
      /** As in `run`. */
      readonly role: RoleName;
    }
  | {
      readonly kind: "kill";
      readonly frameworkId: FrameworkId;
      readonly taskId: TaskId;
      readonly policy: Opaque | null;
    }
  | {
      readonly kind: "acknowledge";
      readonly frameworkId: FrameworkId;
      readonly taskId: TaskId;
      /** Lowercase hexadecimal. */
      readonly uuid: string;
    }
  | {
      readonly kind: "framework-message";
      readonly frameworkId: FrameworkId;
      readonly executorId: ExecutorId;
      readonly data: Uint8Array;
    }
  | {
      readonly kind: "extend";
      readonly frameworkId: FrameworkId;
      readonly taskId: TaskId;
      readonly timeLimitMs: number;
    }
  | { readonly kind: "shutdown-executor"; readonly frameworkId: FrameworkId; readonly executorId: ExecutorId }
  | { readonly kind: "shutdown-framework"; readonly frameworkId: FrameworkId }
  /** The complete list of the agent's persistent volumes. `registeredAt` is the time of its first registration. */
  | {
      readonly kind: "volumes";
      readonly agentId: AgentId;
      readonly registeredAt: Millis;
      /** The event count at the last change of the volumes; 0 if the agent never had any. */
      readonly asOf: number;
      readonly volumes: readonly AgentVolume[];
      /** The reservations and volumes as resources, if there are any. */
      readonly converted?: Resources;
    }
  /** All Ceph volumes that are assigned to the agent. An agent without any gets no configuration. */
  | {
      readonly kind: "rbd-volumes";
      readonly volumes: readonly RbdAssignment[];
      readonly config: CephConfig | null;
    }
  /** An image of the agent awaits deletion. The leader may have any agent delete it. */
  | { readonly kind: "rbd-discarded" }
  /** The leader sends its current log collector, decrypted. */
  | { readonly kind: "log-collector" }
  /** Kill all tasks and accept no new ones. A null `config` ends the drain. */
  | { readonly kind: "drain"; readonly config: DrainConfig | null };

export type ConnectionMessage =
  /** `drain` is set if the agent is draining or drained. */
  | { readonly kind: "registered"; readonly agentId: AgentId; readonly drain?: DrainConfig }
  | { readonly kind: "replaced" }
  | { readonly kind: "shutdown"; readonly message: string };

/** Events of the operator API's event stream. */
export type OperatorEvent =
  | {
      readonly kind: "task-added";
      readonly frameworkId: FrameworkId;
      readonly taskId: TaskId;
      readonly task: TaskView;
    }
  | {
      readonly kind: "task-updated";
      readonly frameworkId: FrameworkId;
      readonly taskId: TaskId;
      readonly agentId: AgentId;
      readonly status: TaskStatus;
      readonly state: TaskStateName;
    }
  | { readonly kind: "agent-added"; readonly agentId: AgentId }
  | { readonly kind: "agent-removed"; readonly agentId: AgentId }
  | { readonly kind: "framework-added"; readonly frameworkId: FrameworkId; readonly view: FrameworkView }
  | { readonly kind: "framework-updated"; readonly frameworkId: FrameworkId; readonly view: FrameworkView }
  | { readonly kind: "framework-removed"; readonly frameworkId: FrameworkId; readonly view: FrameworkView };

/** A copy of a task's fields at the time of the event. */
export type TaskView = Readonly<
  Pick<import("./model.ts").Task, "agentId" | "executorId" | "role" | "resources" | "wire" | "state">
>;

/** A copy of a framework's fields at the time of the event. */
export type FrameworkView = Readonly<
  Pick<
    import("./model.ts").Framework,
    "spec" | "connection" | "registeredAt" | "reregisteredAt" | "unregisteredAt" | "suppressedRoles"
  >
>;
