// Commands are the state machine's input: API calls, agent messages and timers, already parsed and syntactically
// validated. `decide` accepts or rejects them. Time and ids come from the context, so `decide` is deterministic.

import type { MemberRole } from "../access/namespaces.ts";
import type { ConstraintCache, ConversionType, SlicedCycles } from "../allocator/index.ts";
import type { ClaimRefusal } from "../kernel/declarations/claims.ts";
import type { KillReason } from "../kernel/declarations/kill-cause.ts";
import type { EndCause } from "../kernel/declarations/launch-failure.ts";
import type { EncodedMessage, StoredTaskInfo } from "../kernel/encoded-message.ts";
import type {
  AgentId,
  ClusterId,
  ExecutorId,
  FrameworkId,
  LogIndex,
  MemberId,
  Millis,
  OfferId,
  RoleName,
  StreamId,
  TaskId,
  Term,
  WallMillis,
} from "../kernel/ids.ts";
import type { UserRequest } from "../kernel/user-request.ts";
import type { Resources } from "../placement/resources/resources.ts";
import type { BackupCheckCommand, VolumeBackupCommand } from "./backups/types.ts";
import type { DrainCommand, LeaveCommand, WindowDrain } from "./drains/types.ts";
import type { AgentCorrections, QuotaAmounts, RoleWeight } from "./events.ts";
import type { RecordSkip, SetCondition } from "./health/types.ts";
import type { ImageCommand, RefuseImage } from "./images/types.ts";
import type { ConfigureLogForwarding } from "./log-forwarding/types.ts";
import type {
  AccessToken,
  AgentSpec,
  CertificateInfo,
  DrainConfig,
  FaultDomain,
  FrameworkSpec,
  MachineId,
  MaintenanceWindow,
  OfferConstraints,
  Opaque,
  OperationType,
  TaskStateName,
  TaskStatus,
} from "./model.ts";
import type {
  MoveCommand,
  RbdCommand,
  ReclaimVolumes,
  VolumeCommand,
  VolumeSpec,
} from "./named-volumes/types.ts";
import type { NamespaceCommand } from "./namespaces/types.ts";
import type { NetworkCommand, NetworkRequest } from "./network/commands.ts";
import type { AgentNetworkReport, RangeFlags } from "./network/model.ts";
import type { ReportOversubscription } from "./oversubscription/types.ts";
import type { Policy } from "./policy.ts";
import type { SizingCommand } from "./pools/sizing/types.ts";
import type { PoolCommand } from "./pools/types.ts";
import type { Inventory } from "./restore/inventory.ts";
import type { PreemptionCommand } from "./scheduling/model.ts";
import type { TaskTerms } from "./scheduling/queue-model.ts";
import type { SampleRequest, Samples } from "./scheduling/sample-model.ts";
import type { SearchSchedule } from "./scheduling/schedule.ts";
import type { ReencryptSecret } from "./secrets/types.ts";
import type { StoreName, StoreValue } from "./stores.ts";

export interface Context {
  /** Cluster time, for durations and deadlines. */
  readonly now: Millis;
  /** Wall-clock time, for timestamps that users see. */
  readonly wall: WallMillis;
  /** Used only when bootstrapping a new cluster. */
  readonly newClusterId: ClusterId;
  readonly settings: Settings;
  /**
   * Caches constraint results across allocation cycles. It does not affect decisions unless it limits a cycle's work,
   * in which case the remaining agents are left to later cycles.
   */
  readonly constraintCache?: ConstraintCache;
  /**
   * Splits allocation cycles into slices, one per `allocate` command. Without it, each `allocate` runs a full cycle.
   */
  readonly cycles?: SlicedCycles;
  /** Paces the searches for victims. Without it, each `preempt` searches all agents for every demand. */
  readonly searches?: SearchSchedule;
  /** Without it, a REVIVE that asks for a sample gets all offers. */
  readonly samples?: Samples;
}

/** Settings from the master's flags. Only the leader's apply, and events record their outcome. See also policy.ts. */
export interface Settings {
  /** Minimum time that a framework gets to resubscribe after a leader change, in milliseconds. */
  readonly frameworkReconnectMs: number;
  /** Time until a disconnected agent is marked unreachable, in milliseconds (Mesos: 5 pings of 15 s). */
  readonly agentReconnectMs: number;
  /** Absent if removals are not limited. */
  readonly agentRemovalLimit?: AgentRemovalLimit | undefined;
  /** The agents that the leader turns away although they are alive. They do not time out. */
  readonly heldAgents?: ReadonlyMap<AgentId, unknown>;
  /** This master's fault domain, if any. */
  readonly domain?: FaultDomain;
  /** Rejects agents that have no fault domain. */
  readonly requireAgentDomain?: boolean;
  /** Applied by a new leader if no weight has ever been set. */
  readonly initialWeights?: readonly RoleWeight[];
  /** The cluster network is off if omitted. */
  readonly network?: RangeFlags;
  /** Turns the cluster network's encryption on, if it has never been set. */
  readonly encryptNetwork?: boolean;
}

/** The rate at which disconnected agents are marked unreachable. */
export interface AgentRemovalLimit {
  readonly intervalMs: number;
  /** With `mass-loss`, the limit applies only while most agents are lost. */
  readonly scope: "always" | "mass-loss";
  /** The leader has lost most agents, and marks none unreachable for now. */
  readonly isPaused?: true;
}

export type Command = CommandBody & {
  /** The requesting principal, if known. It is recorded in the events. */
  readonly askedBy?: string;
};

export type CommandOf<Kind extends Command["kind"]> = Extract<Command, { readonly kind: Kind }>;

type CommandBody =
  /** A master has become leader. If `policy` is omitted, the logged policy stays in effect. */
  | {
      readonly kind: "lead";
      readonly memberId: MemberId;
      readonly term: Term;
      readonly policy?: Policy;
      /** The master was running when the latest entry was written, so its cluster clock has missed nothing. */
      readonly hasKeptTime?: boolean;
    }
  /** The leader's offer policy was reconfigured. */
  | { readonly kind: "set-policy"; readonly policy: Policy }
  | NamespaceCommand
  | NetworkCommand
  | PreemptionCommand
  | Subscribe
  | UpdateFramework
  | { readonly kind: "disconnect-framework"; readonly frameworkId: FrameworkId; readonly streamId: StreamId }
  /** `cause` defaults to "teardown". */
  | {
      readonly kind: "teardown";
      readonly frameworkId: FrameworkId;
      readonly cause?: "failover-timeout" | "teardown";
    }
  | Accept
  | {
      readonly kind: "decline";
      readonly frameworkId: FrameworkId;
      readonly offerIds: readonly OfferId[];
      readonly refuseMs: number;
    }
  /** A framework's response to inverse offers. */
  | {
      readonly kind: "answer-inverse-offers";
      readonly frameworkId: FrameworkId;
      readonly offerIds: readonly OfferId[];
      readonly status: "ACCEPT" | "DECLINE";
      /** Time until the next inverse offer may be sent; 0 means immediately. */
      readonly refuseMs: number;
    }
  /** Empty `roles` means all of the framework's roles. */
  | {
      readonly kind: "revive";
      readonly frameworkId: FrameworkId;
      readonly roles: readonly RoleName[];
      readonly samples?: readonly SampleRequest[];
    }
  | { readonly kind: "suppress"; readonly frameworkId: FrameworkId; readonly roles: readonly RoleName[] }
  | {
      readonly kind: "kill";
      readonly frameworkId: FrameworkId;
      readonly taskId: TaskId;
      readonly agentId: AgentId | null;
      readonly policy: Opaque | null;
      readonly reason?: KillReason;
      /** Set if the task will be replaced: what the replacement needs, or nothing if it is no larger. */
      readonly restart?: Resources;
      /** The agent of the replacement, if it cannot run on the task's own. */
      readonly restartOn?: AgentId;
    }
  | {
      readonly kind: "acknowledge";
      readonly frameworkId: FrameworkId;
      readonly agentId: AgentId;
      readonly taskId: TaskId;
      /** Lowercase hexadecimal. */
      readonly uuid: string;
    }
  /**
   * Read-only: produces only effects. Empty `tasks` means implicit reconciliation. `implicit` marks the continuation of
   * an implicit reconciliation, which skips tasks that have been removed since.
   */
  | {
      readonly kind: "reconcile";
      readonly frameworkId: FrameworkId;
      readonly tasks: readonly { readonly taskId: TaskId; readonly agentId: AgentId | null }[];
      readonly implicit?: true;
    }
  | {
      readonly kind: "acknowledge-operation";
      readonly frameworkId: FrameworkId;
      readonly operationId: string;
      /** Lowercase hexadecimal. */
      readonly uuid: string;
    }
  /** Read-only: produces only effects. Empty `operations` means implicit reconciliation. */
  | {
      readonly kind: "reconcile-operations";
      readonly frameworkId: FrameworkId;
      readonly operations: readonly { readonly operationId: string; readonly agentId: AgentId | null }[];
    }
  /** Best effort, not logged. */
  | {
      readonly kind: "message-executor";
      readonly frameworkId: FrameworkId;
      readonly agentId: AgentId;
      readonly executorId: ExecutorId;
      readonly data: Uint8Array;
    }
  /** Best effort, not logged. */
  | {
      readonly kind: "shutdown-executor";
      readonly frameworkId: FrameworkId;
      readonly agentId: AgentId;
      readonly executorId: ExecutorId;
    }
  | RegisterAgent
  | ResumeAgent
  | CorrectAgent
  | {
      readonly kind: "disconnect-agent";
      readonly agentId: AgentId;
      readonly connectionId: string;
      readonly diskGeneration?: number;
    }
  | DecideDisk
  | { readonly kind: "unregister-agent"; readonly agentId: AgentId }
  | ({ readonly kind: "update-status"; readonly agentId: AgentId } & StatusUpdate)
  /** If a task appears twice, only its last update is applied. */
  | {
      readonly kind: "update-statuses";
      readonly agentId: AgentId;
      readonly updates: readonly StatusUpdate[];
    }
  | {
      readonly kind: "executor-exited";
      readonly agentId: AgentId;
      readonly frameworkId: FrameworkId;
      readonly executorId: ExecutorId;
      readonly waitStatus: number;
    }
  /** Best effort, not logged. */
  | {
      readonly kind: "message-framework";
      readonly agentId: AgentId;
      readonly frameworkId: FrameworkId;
      readonly executorId: ExecutorId;
      readonly data: Uint8Array;
    }
  | { readonly kind: "deactivate-agent"; readonly agentId: AgentId }
  /** As in Mesos, it is rejected during a drain, unless it `cancelsDrain`. */
  | { readonly kind: "reactivate-agent"; readonly agentId: AgentId; readonly cancelsDrain?: boolean }
  | {
      readonly kind: "drain-agent";
      readonly agentId: AgentId;
      readonly config: DrainConfig;
      /** Also drains a machine that is in the maintenance schedule, which Mesos refuses. */
      readonly ignoresSchedule?: true;
    }
  | DrainCommand
  | LeaveCommand
  | MarkAgentGone
  /** Machines are unique and no window is empty. */
  | { readonly kind: "update-maintenance-schedule"; readonly windows: readonly MaintenanceWindow[] }
  | {
      readonly kind: "set-maintenance-window";
      /** Hostnames or IP addresses. */
      readonly hosts: readonly string[];
      /** Null removes the hosts from the schedule. */
      readonly unavailability: MaintenanceWindow["unavailability"] | null;
      readonly drain?: WindowDrain;
    }
  | StartMaintenance
  | { readonly kind: "stop-maintenance"; readonly machines: readonly MachineId[] }
  | Operate
  | UpdateWeights
  | UpdateQuotas
  | SetQuota
  | { readonly kind: "remove-quota"; readonly role: RoleName }
  | CreateToken
  | ChangeStore
  | { readonly kind: "remove-store"; readonly store: StoreName }
  | { readonly kind: "revoke-token"; readonly tokenId: string }
  /** A client has presented the certificate, or it has just been issued. */
  | { readonly kind: "note-certificate"; readonly certificate: CertificateInfo; readonly isIssued?: true }
  | { readonly kind: "revoke-certificate"; readonly certificate: CertificateInfo }
  /** Unbinds the agent id from its certificate, so that the next agent to register with the id takes it over. */
  | VolumeCommand
  | MoveCommand
  | RbdCommand
  | ReclaimVolumes
  | ImageCommand
  | RefuseImage
  | ReportOversubscription
  | VolumeBackupCommand
  | BackupCheckCommand
  | SetCondition
  | ConfigureLogForwarding
  | PoolCommand
  | SizingCommand
  | RecordSkip
  | ReencryptSecret
  | { readonly kind: "release-agent"; readonly agentId: AgentId }
  /** All masters can read `format`. */
  | { readonly kind: "raise-format"; readonly format: number }
  /** Turns expired deadlines into events. */
  | { readonly kind: "expire" }
  /** One allocation cycle, or a slice of one. */
  | { readonly kind: "allocate" }
  | { readonly kind: "record-digest"; readonly index: LogIndex; readonly digest: string };

export interface Subscribe {
  readonly kind: "subscribe";
  /** Null for a new framework. An id that this cluster has never seen is accepted, as in Mesos. */
  readonly frameworkId: FrameworkId | null;
  readonly spec: FrameworkSpec;
  readonly suppressedRoles: readonly RoleName[];
  readonly offerConstraints?: OfferConstraints;
  readonly streamId: StreamId;
}

/** Replaces the framework's spec, suppressed roles and offer constraints. */
export interface UpdateFramework {
  readonly kind: "update-framework";
  readonly frameworkId: FrameworkId;
  readonly spec: FrameworkSpec;
  readonly suppressedRoles: readonly RoleName[];
  readonly offerConstraints?: OfferConstraints;
}

export interface CreateToken {
  readonly kind: "create-token";
  readonly token: Omit<AccessToken, "createdAt" | "expiry">;
  /** Null means valid until revoked. */
  readonly lifeMs: number | null;
  /** The token's role in the namespace that `token.claims` binds it to. */
  readonly memberRole?: MemberRole;
}

/** Weights and role names are already validated. */
export interface UpdateWeights {
  readonly kind: "update-weights";
  readonly weights: readonly RoleWeight[];
}

/** Amounts and role names are already validated. If a role appears twice, the last entry wins. */
export interface UpdateQuotas {
  readonly kind: "update-quotas";
  readonly quotas: readonly { readonly role: RoleName; readonly quota: QuotaAmounts }[];
  /** Skips the checks against cluster capacity and current consumption. */
  readonly force: boolean;
}

/** The legacy SET_QUOTA call: sets a role's first quota, with limits equal to the guarantees. */
export interface SetQuota {
  readonly kind: "set-quota";
  readonly role: RoleName;
  readonly guarantees: QuotaAmounts["guarantees"];
  /** Skips the check against cluster capacity. */
  readonly force: boolean;
}

export interface Accept {
  readonly kind: "accept";
  readonly frameworkId: FrameworkId;
  readonly offerIds: readonly OfferId[];
  readonly operations: readonly Operation[];
  /** Filter duration for unused resources, in milliseconds; 0 means no filter. */
  readonly refuseMs: number;
}

export type Operation =
  | { readonly kind: "launch"; readonly operationId: string | null; readonly tasks: readonly TaskSpec[] }
  | LaunchGroup
  | Conversion
  /** Unimplemented operations such as CREATE_DISK. They are rejected as Mesos rejects an invalid operation. */
  | { readonly kind: "unsupported"; readonly type: string; readonly operationId: string | null };

/** Launches a task group atomically. */
export interface LaunchGroup {
  readonly kind: "launch-group";
  readonly operationId: string | null;
  /** See Executor for `limitsEachTask`. */
  readonly executor: NonNullable<TaskSpec["executor"]> & { readonly limitsEachTask: boolean };
  /** The TaskInfos have no executor. */
  readonly tasks: readonly (Pick<
    TaskSpec,
    "taskId" | "agentId" | "resources" | "volumes" | "network" | "priority" | "terms"
  > & {
    readonly wire: EncodedMessage;
  })[];
  /** Validation error found by the API layer. */
  readonly invalid: string | null;
  /** The error in `invalid` is an authorization failure. */
  readonly isForbidden?: true;
  /** The code of the error in `invalid`. */
  readonly cause?: EndCause;
}

export type ResizeType = Exclude<OperationType, ConversionType>;

/** For RESERVE and CREATE, `resources` is the result. For UNRESERVE and DESTROY, it is the input. */
export interface Conversion {
  readonly kind: "convert";
  readonly type: OperationType;
  readonly operationId: string | null;
  readonly resources: Resources;
  /**
   * The input that is converted into `resources`: the currently reserved resources when a reservation changes, or the
   * volume plus any added disk when a volume is resized. Null if it can be derived from `resources`.
   */
  readonly source: Resources | null;
  /** Validation error found by the API layer. */
  readonly invalid: string | null;
}

/** An operator declares that the agent will never return. */
export interface MarkAgentGone {
  readonly kind: "mark-agent-gone";
  readonly agentId: AgentId;
  readonly begun?: AgentRemovalProgress;
}

/** `machines` is non-empty and has no duplicates. */
export interface StartMaintenance {
  readonly kind: "start-maintenance";
  readonly machines: readonly MachineId[];
  readonly begun?: AgentRemovalProgress;
}

/** Progress of an agent removal whose tasks were partly terminated in earlier log entries. */
export interface AgentRemovalProgress {
  /** The former connection of the agent whose tasks are partly terminated, which now counts as disconnected. */
  readonly connectionId: string | null;
}

/** An operator's operation on an agent's resources. */
export interface Operate {
  readonly kind: "operate";
  readonly agentId: AgentId;
  readonly operation: Conversion;
}

/** A TaskInfo as parsed by the API layer. */
export interface TaskSpec {
  readonly taskId: TaskId;
  readonly name: string;
  readonly agentId: AgentId;
  readonly resources: Resources;
  readonly executor: {
    readonly executorId: ExecutorId;
    readonly resources: Resources;
    readonly wire: Opaque;
  } | null;
  readonly hasCommand: boolean;
  /** Omitted if 0. */
  readonly priority?: number;
  /** What the task itself declares. */
  readonly terms?: TaskTerms;
  /** The named volumes of the task and its executor. */
  readonly volumes?: readonly VolumeSpec[];
  /** Validation error found by the API layer, such as a bad id or a negative resource. The task gets TASK_ERROR. */
  readonly invalid: string | null;
  /** True if the error also invalidates every other task of the same LAUNCH. */
  readonly poisonsOperation: boolean;
  /** The error in `invalid` is an authorization failure. */
  readonly isForbidden?: true;
  /** The code of the error in `invalid`. */
  readonly cause?: EndCause;
  readonly wire: StoredTaskInfo;
  readonly network?: NetworkRequest;
}

export interface RegisterAgent {
  readonly kind: "register-agent";
  readonly agentId: AgentId | null;
  /** The id was used on another machine, where that agent may still be running. */
  readonly moved?: boolean;
  /** This process of the agent has begun its own drain. */
  readonly isLeaving?: boolean;
  /** `id` tells the processes apart that claim one agent id. */
  readonly disk?: { readonly id: string; readonly generation: number; readonly hasVolumes: boolean };
  /** The name on the agent's certificate, if it has one. */
  readonly holder?: string;
  readonly spec: AgentSpec;
  readonly connectionId: string;
  /** Omitted if the agent does not support the cluster network. */
  readonly network?: AgentNetworkReport;
  /** All tasks that the agent reports. */
  readonly tasks: readonly {
    readonly frameworkId: FrameworkId;
    readonly taskId: TaskId;
    readonly state: TaskStateName;
  }[];
  readonly executors: readonly { readonly frameworkId: FrameworkId; readonly executorId: ExecutorId }[];
  /** Requested after a restore. */
  readonly inventory?: Inventory;
  /** How far earlier log entries of this registration have adopted the inventory. */
  readonly adoption?: readonly [step: number, index: number] | "done";
  /** The agent's status before earlier log entries of this registration started to recover its tasks. */
  readonly begun?: { readonly wasUnreachable: boolean; readonly replacedConnectionId: string | null };
}

export interface DecideDisk {
  readonly kind: "decide-disk";
  readonly agentId: AgentId;
  readonly disk: string;
  readonly isUsed: boolean;
}

export interface ResumeAgent extends Pick<RegisterAgent, "holder" | "connectionId" | "network"> {
  readonly kind: "resume-agent";
  readonly agentId: AgentId;
  /** The `latestRegistration` that the agent's process was told. */
  readonly registration: number;
  /** The `WorkloadDigest` of the agent's tasks and executors. */
  readonly digest: number;
}

/** Sends the remaining corrections of a registration. Only the leader issues it, directly after the previous entry. */
export interface CorrectAgent {
  readonly kind: "correct-agent";
  readonly agentId: AgentId;
  readonly connectionId: string;
  readonly rest: AgentCorrections;
}

/** An atomic change. No key appears twice across `put` and `deleted`. */
export interface ChangeStore {
  readonly kind: "change-store";
  readonly store: StoreName;
  /** Preconditions: the version that each key must have. 0 means that the key must not exist. */
  readonly expect: readonly (readonly [key: string, version: number])[];
  readonly put: readonly StoreValue[];
  readonly deleted: readonly string[];
  /** Idempotency key. */
  readonly changeId?: string;
  /** A revision that the client saw before its first attempt. */
  readonly since?: number;
  /** Absent for a first attempt. `cancel` applies nothing, and prevents any other attempt from being applied later. */
  readonly attempt?: "retry" | "cancel";
  readonly onBehalfOf?: readonly UserRequest[];
  /** Removes the store when this framework is removed. */
  readonly frameworkId?: FrameworkId;
  /**
   * Transfers the unowned store of this name to the owner. Set once the cluster no longer accepts anonymous clients.
   */
  readonly adopts?: boolean;
  /** The change may use the owner's reserve. */
  readonly usesReserve?: boolean;
  /** Records the claims of work that already runs, even if they conflict. */
  readonly forceClaims?: true;
}

/**
 * The reason for rejecting a command; the state is unchanged. The API maps `code` to an HTTP status and `message` to
 * the body.
 */
export interface Rejection {
  readonly code:
    | "framework-unknown"
    | "framework-removed"
    | "framework-not-connected"
    | "subscription-invalid"
    | "agent-unknown"
    | "agent-gone"
    /** The agent's current state does not allow the call. */
    | "agent-state-conflict"
    /** The agent to be marked gone does not exist. */
    | "agent-not-found"
    /** The agent's machine is down for maintenance. */
    | "machine-down"
    | "maintenance-refused"
    /** The agent has an invalid id, or a cluster limit is reached. */
    | "agent-refused"
    /** The agent must take a new identity. */
    | "disk-copied"
    | "disk-in-doubt"
    /** The agent cannot register now but may retry. Its tasks keep running. */
    | "agent-not-admitted"
    /** The operation is invalid regardless of the agent's resources. */
    | "operation-invalid"
    /** The required resources are not free, even after rescinding offers. */
    | "operation-conflict"
    | "volume-unknown"
    | "image-unknown"
    | "pool-unknown"
    /** The command would produce an event that an older master cannot read. */
    | "masters-too-old"
    /** A cluster limit is reached. */
    | "weights-refused"
    | "quota-refused"
    /** The guarantees exceed the cluster's capacity. */
    | "quota-beyond-capacity"
    | "namespace-conflict"
    /** The namespace or the member does not exist. */
    | "namespace-unknown"
    | "token-refused"
    | "token-unknown"
    | "certificate-refused"
    /** The network or virtual address is in use or has another owner, or a limit is reached. */
    | "network-conflict"
    | "network-unknown"
    /** The versions of `keys` do not match the preconditions. */
    | "store-conflict"
    /** Another attempt of the change may have been applied. */
    | "store-outcome-unknown"
    /** A port or a host name belongs to another namespace, or exceeds a limit. */
    | "claim-refused"
    /** A per-owner or cluster limit is reached. */
    | "store-full"
    | "store-unknown";
  readonly message: string;
  readonly keys?: readonly string[];
  readonly reason?: ClaimRefusal["reason"];
}

export interface StatusUpdate {
  /** The result of the latest health check, if the status has one. */
  readonly healthy?: boolean;
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  readonly status: TaskStatus;
  /** May be newer than `status`. */
  readonly latestState: TaskStateName;
}
