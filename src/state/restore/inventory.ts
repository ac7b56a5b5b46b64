// What an agent reports to a restored cluster, as parsed by the API layer.

import type { WorkloadPolicy } from "../../access/workload-policy.ts";
import type { Resources } from "../../allocator/index.ts";
import type { EncodedMessage, StoredTaskInfo } from "../../kernel/encoded-message.ts";
import type { ExecutorId, FrameworkId, RoleName, TaskId } from "../../kernel/ids.ts";
import type { StoredImage } from "../../kernel/images/stored-image.ts";
import type { RbdAssignment } from "../../kernel/volumes/rbd.ts";
import type { StartedExecutor, TaskRef } from "../events.ts";
import type { AgentVolume, FrameworkSpec, TaskStateName, TaskStatus } from "../model.ts";
import type { NetworkRequest } from "../network/commands.ts";
import type { Membership } from "../network/model.ts";
import type { TaskTerms } from "../scheduling/queue-model.ts";

export interface Inventory {
  readonly subnet: string | null;
  /** Virtual addresses by name. */
  readonly addresses: ReadonlyMap<string, string>;
  readonly namespaces: readonly {
    readonly name: string;
    readonly policy: WorkloadPolicy;
    readonly since?: number;
  }[];
  /** Reserved resources and persistent volumes, apart from named volumes. */
  readonly reserved: Resources;
  readonly volumes: readonly ReportedVolume[];
  /** Without the targets of restores. */
  readonly rbdVolumes?: readonly RbdAssignment[];
  readonly frameworks: readonly { readonly id: FrameworkId; readonly spec: FrameworkSpec }[];
  readonly executors: readonly ReportedExecutor[];
  /** The tasks of a group are together. Terminated tasks come first, because others may now have their resources. */
  readonly launches: readonly (readonly ReportedTask[])[];
  /** The final statuses of tasks that the agent remembers, by `taskKeyOf`. */
  readonly ended: ReadonlyMap<string, TaskStatus>;
  readonly images: readonly StoredImage[];
  /** How many of the agent's items were invalid, unreadable or beyond the size limit. */
  readonly ignored?: number;
}

export interface ReportedVolume extends Omit<AgentVolume, "source"> {
  /** Of a named volume. */
  readonly sizeMb: number;
}

export interface ReportedExecutor extends StartedExecutor {
  readonly frameworkId: FrameworkId;
  readonly executorId: ExecutorId;
  readonly role: RoleName;
}

export interface ReportedTask {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  readonly executorId: ExecutorId | null;
  readonly role: RoleName;
  readonly resources: Resources;
  readonly priority?: number;
  readonly terms?: TaskTerms;
  readonly wire: StoredTaskInfo;
  /** Set for a task of a group: the TaskInfo without an executor. */
  readonly groupWire?: EncodedMessage;
  readonly state: TaskStateName;
  /** The last status that was acknowledged, without its uuid. The agent resends the later ones. */
  readonly status: TaskStatus | null;
  readonly isUnhealthy: boolean;
  /** The persistence ids of the volumes that the task or its executor mounts. */
  readonly volumeIds: readonly string[];
  readonly network?: NetworkRequest;
  /** What the agent enforces for the task's address on the cluster network. */
  readonly member?: {
    readonly namespace: string | undefined;
    readonly networks: readonly Membership[];
    readonly isChanged: boolean;
  };
}

export function taskKeyOf({ frameworkId, taskId }: Record<keyof TaskRef, string>): string {
  return `${frameworkId}/${taskId}`;
}

/** Of an agent that is too old to report one. */
export const EMPTY_INVENTORY: Inventory = {
  subnet: null,
  addresses: new Map(),
  namespaces: [],
  reserved: [],
  volumes: [],
  frameworks: [],
  executors: [],
  launches: [],
  ended: new Map(),
  images: [],
};
