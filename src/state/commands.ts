// What comes in, already parsed and validated for form: API calls, agents' messages, timers. Whether a command may be
// carried out is for `decide`. The context brings time and ids, so that deciding reads no clock and draws no number.

import type { ConstraintCache, ConversionType, SlicedCycles } from "../allocator/index.ts";
import type { Resources } from "../allocator/resources.ts";
import type { EncodedMessage, StoredTaskInfo } from "../kernel/encoded.ts";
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
import type { AgentCorrections, QuotaAmounts, RoleWeight } from "./events.ts";
import type {
  AccessToken,
  AgentSpec,
  CertificateFacts,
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
import type { Policy } from "./policy.ts";
import type { StoreName, StoreValue } from "./stores.ts";

export interface Context {
  /** The cluster's own clock: for all that lasts. */
  readonly now: Millis;
  /** For people: what the time was when something happened. */
  readonly wall: WallMillis;
  /** For the founding of a new cluster only. */
  readonly newClusterId: ClusterId;
  readonly settings: Settings;
  /**
   * Spares an allocation cycle what an earlier one has worked out. It changes no decision, unless it bounds the work of
   * a cycle: then agents that a cycle does not come to are left to later ones.
   */
  readonly constraintCache?: ConstraintCache;
  /** Cuts allocation cycles into slices, each an `allocate`. Without it each is a cycle of its own that begins anew. */
  readonly cycles?: SlicedCycles;
}

/** What the operator sets by flags, and events hold the outcome of; only the leader's counts. See also policy.ts. */
export interface Settings {
  /** How long a framework may take to come back after a change of leader, at least. Milliseconds. */
  readonly frameworkReconnectMs: number;
  /** How long a disconnected agent is waited for before it is unreachable (as in Mesos: 5 pings of 15 s). Milliseconds. */
  readonly agentReconnectMs: number;
  /** Where this master stands; none if left out. */
  readonly domain?: FaultDomain;
  /** Agents without a domain are not admitted. */
  readonly requireAgentDomain?: boolean;
  /** Set by a leader that finds that no weight was ever set. */
  readonly initialWeights?: readonly RoleWeight[];
}

export type Command = Wish & {
  /** The principal of whoever wants it, where one is known: the events say so. */
  readonly askedBy?: string;
};

type Wish =
  /** With what its operator has set about offers; what the log says holds on if that is left out. */
  | { readonly kind: "lead"; readonly memberId: MemberId; readonly term: Term; readonly policy?: Policy }
  /** The leader's operator has set something otherwise while it leads. */
  | { readonly kind: "set-policy"; readonly policy: Policy }
  | Subscribe
  | UpdateFramework
  | { readonly kind: "disconnect-framework"; readonly frameworkId: FrameworkId; readonly streamId: StreamId }
  /** `cause` is "teardown" unless given. */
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
  /** What it answers to inverse offers. */
  | {
      readonly kind: "answer-inverse-offers";
      readonly frameworkId: FrameworkId;
      readonly offerIds: readonly OfferId[];
      readonly status: "ACCEPT" | "DECLINE";
      /** How long it does not want to be asked again; 0 = at once. */
      readonly refuseMs: number;
    }
  /** Empty `roles` = all of the framework's. */
  | { readonly kind: "revive"; readonly frameworkId: FrameworkId; readonly roles: readonly RoleName[] }
  | { readonly kind: "suppress"; readonly frameworkId: FrameworkId; readonly roles: readonly RoleName[] }
  | {
      readonly kind: "kill";
      readonly frameworkId: FrameworkId;
      readonly taskId: TaskId;
      readonly agentId: AgentId | null;
      readonly policy: Opaque | null;
    }
  | {
      readonly kind: "acknowledge";
      readonly frameworkId: FrameworkId;
      readonly agentId: AgentId;
      readonly taskId: TaskId;
      /** Lower-case hexadecimal. */
      readonly uuid: string;
    }
  /**
   * Empty `tasks` = implicit. Changes nothing: answered by effects alone. `implicit` marks the rest of such a one:
   * nothing is said of a task that has gone since.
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
      /** Lower-case hexadecimal. */
      readonly uuid: string;
    }
  /** Empty `operations` = implicit. Changes nothing: answered by effects alone. */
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
  | CorrectAgent
  | { readonly kind: "disconnect-agent"; readonly agentId: AgentId; readonly connectionId: string }
  | { readonly kind: "unregister-agent"; readonly agentId: AgentId }
  | ({ readonly kind: "update-status"; readonly agentId: AgentId } & StatusUpdate)
  /** Of a task that comes twice the first update counts; the agent sends the other one again. */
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
  | { readonly kind: "deactivate-agent" | "reactivate-agent"; readonly agentId: AgentId }
  | { readonly kind: "drain-agent"; readonly agentId: AgentId; readonly config: DrainConfig }
  | MarkAgentGone
  /** Each machine comes once, no window is empty. */
  | { readonly kind: "update-maintenance-schedule"; readonly windows: readonly MaintenanceWindow[] }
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
  /** Somebody has come with it, or it was signed just now. */
  | { readonly kind: "note-certificate"; readonly certificate: CertificateFacts }
  | { readonly kind: "revoke-certificate"; readonly certificate: CertificateFacts }
  /** Whoever comes next as this agent is to be it, whatever its certificate. */
  | { readonly kind: "release-agent"; readonly agentId: AgentId }
  /** All masters of the group can read it. */
  | { readonly kind: "raise-format"; readonly format: number }
  /** Deadlines that have passed become events. */
  | { readonly kind: "expire" }
  /** One allocation cycle, or a slice of one. */
  | { readonly kind: "allocate" }
  | { readonly kind: "record-digest"; readonly index: LogIndex; readonly digest: string };

export interface Subscribe {
  readonly kind: "subscribe";
  /** Null for a new framework; otherwise a resubscription, or one this cluster never saw (accepted, as in Mesos). */
  readonly frameworkId: FrameworkId | null;
  readonly spec: FrameworkSpec;
  readonly suppressedRoles: readonly RoleName[];
  /** None if left out. */
  readonly offerConstraints?: OfferConstraints;
  readonly streamId: StreamId;
}

/** All of it replaces what was. */
export interface UpdateFramework {
  readonly kind: "update-framework";
  readonly frameworkId: FrameworkId;
  readonly spec: FrameworkSpec;
  readonly suppressedRoles: readonly RoleName[];
  /** None if left out. */
  readonly offerConstraints?: OfferConstraints;
}

export interface CreateToken {
  readonly kind: "create-token";
  readonly token: Omit<AccessToken, "createdAt" | "expiry">;
  /** Null: until it is revoked. */
  readonly lifeMs: number | null;
}

/** Weights are within the allocator's bounds, roles are good names. */
export interface UpdateWeights {
  readonly kind: "update-weights";
  readonly weights: readonly RoleWeight[];
}

/** Of a role that comes twice the last one counts. Amounts are within the allocator's bounds, roles are good names. */
export interface UpdateQuotas {
  readonly kind: "update-quotas";
  readonly quotas: readonly { readonly role: RoleName; readonly quota: QuotaAmounts }[];
  /** Neither the cluster's capacity nor what is consumed is looked at. */
  readonly force: boolean;
}

/** What SET_QUOTA of old does: a first quota for a role, with the guarantees as limits. */
export interface SetQuota {
  readonly kind: "set-quota";
  readonly role: RoleName;
  readonly guarantees: QuotaAmounts["guarantees"];
  /** The cluster's capacity is not looked at. */
  readonly force: boolean;
}

export interface Accept {
  readonly kind: "accept";
  readonly frameworkId: FrameworkId;
  readonly offerIds: readonly OfferId[];
  readonly operations: readonly Operation[];
  /** For what is not used. Milliseconds; 0 = no filter. */
  readonly refuseMs: number;
}

export type Operation =
  | { readonly kind: "launch"; readonly operationId: string | null; readonly tasks: readonly TaskSpec[] }
  | LaunchGroup
  | Conversion
  /** CREATE_DISK …: not there yet; refused in the way Mesos refuses an invalid one. */
  | { readonly kind: "unsupported"; readonly type: string; readonly operationId: string | null };

/** All tasks or none. */
export interface LaunchGroup {
  readonly kind: "launch-group";
  readonly operationId: string | null;
  /** `limitsEachTask`: see Executor. */
  readonly executor: NonNullable<TaskSpec["executor"]> & { readonly limitsEachTask: boolean };
  /** The TaskInfos are without an executor. */
  readonly tasks: readonly (Pick<TaskSpec, "taskId" | "agentId" | "resources"> & {
    readonly wire: EncodedMessage;
  })[];
  /** What the edge found wrong with it. */
  readonly invalid: string | null;
  /** What is wrong is that its framework may not do it. */
  readonly isForbidden?: true;
}

export type ResizeType = Exclude<OperationType, ConversionType>;

/** RESERVE and CREATE name what is to be, UNRESERVE and DESTROY what is. */
export interface Conversion {
  readonly kind: "convert";
  readonly type: OperationType;
  readonly operationId: string | null;
  readonly resources: Resources;
  /**
   * What becomes of it what the resources name: what is to be reserved otherwise, with the reservations that it has, or a
   * volume that is to have another size, and what is added to it. Null where it follows from the resources.
   */
  readonly source: Resources | null;
  /** What the edge found wrong with it. */
  readonly invalid: string | null;
}

/** An operator says that the agent never comes back. */
export interface MarkAgentGone {
  readonly kind: "mark-agent-gone";
  readonly agentId: AgentId;
  readonly begun?: AgentsEnd;
}

/** Each machine comes once, and there is one. */
export interface StartMaintenance {
  readonly kind: "start-maintenance";
  readonly machines: readonly MachineId[];
  readonly begun?: AgentsEnd;
}

/** Tasks were ended in entries before this command. */
export interface AgentsEnd {
  /** Of the agent whose tasks are not all ended, before it counted as disconnected. */
  readonly connectionId: string | null;
}

/** An operator's operation on an agent's resources. */
export interface Operate {
  readonly kind: "operate";
  readonly agentId: AgentId;
  readonly operation: Conversion;
}

/** A TaskInfo, read once at the edge. */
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
  /** What the edge found wrong with the task by itself (bad id, negative resource …): it ends as TASK_ERROR. */
  readonly invalid: string | null;
  /** True when the fault makes every task of the same LAUNCH invalid. */
  readonly poisonsOperation: boolean;
  /** What is wrong is that its framework may not do it. */
  readonly isForbidden?: true;
  readonly wire: StoredTaskInfo;
}

export interface RegisterAgent {
  readonly kind: "register-agent";
  readonly agentId: AgentId | null;
  /** It had the id on another machine, where the agent may still be. */
  readonly moved?: boolean;
  /** The name on its certificate; left out if it has none. */
  readonly holder?: string;
  readonly spec: AgentSpec;
  readonly connectionId: string;
  /** Every task that the agent has. */
  readonly tasks: readonly {
    readonly frameworkId: FrameworkId;
    readonly taskId: TaskId;
    readonly state: TaskStateName;
  }[];
  readonly executors: readonly { readonly frameworkId: FrameworkId; readonly executorId: ExecutorId }[];
  /** What the agent was when the cluster began to take its tasks back, in entries before this command. */
  readonly begun?: { readonly wasUnreachable: boolean; readonly replacedConnectionId: string | null };
}

/** What is left to be said of a registration; decided by its maker only, right after the entry before. */
export interface CorrectAgent {
  readonly kind: "correct-agent";
  readonly agentId: AgentId;
  readonly connectionId: string;
  readonly rest: AgentCorrections;
}

/** All or nothing. No key comes twice in `put` and `deleted`. */
export interface ChangeStore {
  readonly kind: "change-store";
  readonly store: StoreName;
  /** The versions that keys must have; 0: there is none. */
  readonly expect: readonly (readonly [key: string, version: number])[];
  readonly put: readonly StoreValue[];
  readonly deleted: readonly string[];
  /** Carried out once however often it comes. */
  readonly changeId?: string;
  readonly onBehalfOf?: readonly UserRequest[];
  /** The store is to go with this framework. */
  readonly frameworkId?: FrameworkId;
  /** What nobody owns that was known is the owner's from now on: nobody comes without a name any more. */
  readonly adopts?: boolean;
}

/** Why a command was refused; the api maps codes to statuses and texts to bodies. Nothing has changed. */
export interface Rejection {
  readonly code:
    | "framework-unknown"
    | "framework-removed"
    | "framework-not-connected"
    | "subscription-invalid"
    | "agent-unknown"
    | "agent-gone"
    /** It is not in the state in which that can be done. */
    | "agent-state-conflict"
    /** There is no agent to be marked as gone. */
    | "agent-not-found"
    /** Agents of the machine are kept away. */
    | "machine-down"
    | "maintenance-refused"
    /** It cannot be admitted: a bad id, or a bound of the cluster is reached. */
    | "agent-refused"
    /** It must not register as things are, and may try again: what runs on it goes on. */
    | "agent-not-admitted"
    /** Whatever there is on the agent. */
    | "operation-invalid"
    /** What it needs is not free, nor would it be if offers were rescinded. */
    | "operation-conflict"
    /** It would lead to an event that some master of the group cannot read yet. */
    | "masters-too-old"
    /** A bound of the cluster is reached. */
    | "weights-refused"
    | "quota-refused"
    /** The cluster has less than is to be guaranteed. */
    | "quota-beyond-capacity"
    | "token-refused"
    | "token-unknown"
    | "certificate-refused"
    /** `keys` have other versions. */
    | "store-conflict"
    /** A bound of its owner, or of the cluster, is reached. */
    | "store-full"
    | "store-unknown";
  readonly message: string;
  readonly keys?: readonly string[];
}

export interface StatusUpdate {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  readonly status: TaskStatus;
  /** May be ahead of the status. */
  readonly latestState: TaskStateName;
}
