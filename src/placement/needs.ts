// What one task needs, in space and in time. A framework derives it once from a definition. It matches offers with it and
// states it as demand, so the master grants only what the framework launches.
import type { AgentId, RoleName } from "../kernel/ids.ts";
import type { RoleConstraints } from "./constraints/model.ts";
import type { Resources } from "./resources/resources.ts";

/** The log stores this type as a part of demand, so a new field needs a new log format. */
export interface Needs {
  readonly role: RoleName;
  /** With the fixed host ports. A resource without metadata also matches resources that are reserved for the role. */
  readonly resources: Resources;
  /** Every attribute is compared as text. */
  readonly constraints: RoleConstraints | null;
  readonly agentId: AgentId | null;
  readonly excludedAgentIds: readonly AgentId[];
  readonly onePerAgent: boolean;
  /** The tasks start together or not at all. They prefer agents with one value of `colocateBy`. Since format 12. */
  readonly gang?: { readonly colocateBy: string | null };
  /** Includes the grace period. Since format 12. */
  readonly timeLimitMs?: number;
  /** The tasks may use held resources, and are preempted when the holder can start. Since format 12. */
  readonly backfill?: true;
  /** The agent must be one of these. This and the rest exist since format 13. */
  readonly agentIds?: readonly AgentId[];
  /** How many host ports with any number the task needs. */
  readonly dynamicPorts?: number;
  /** The task does not start on an agent whose maintenance begins within this time. */
  readonly maintenanceLeadMs?: number;
  /** The part of the disk in `resources` that is for new named volumes, in megabytes. It must be unreserved. */
  readonly volumeDiskMb?: number;
  /** The container networks that the task joins. */
  readonly networks?: readonly string[];
  /** The fully qualified images that the task runs. The agent's CPU architecture must suit them. */
  readonly containerImages?: readonly string[];
  /** The roles whose reservations the task uses, with `*` for unreserved resources. Default: all that its role may use. */
  readonly acceptedRoles?: readonly string[];
  /** The task may also use the reservations that were made for this instance. */
  readonly reservationOwner?: string;
  /** The task may use the CPUs and memory that an agent keeps for its free GPUs. */
  readonly usesGpuReserve?: true;
  /** The tasks end by themselves and are no replicas of each other, so they take the best fit. Since format 16. */
  readonly isBatch?: true;
}
