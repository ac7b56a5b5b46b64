// What a framework tells the master about the long-running tasks that it replaces.
import { namespaceNameOf } from "../../../contract/auth/namespaces.ts";
import type { Offer, SchedulerCallKill, SchedulerCallRequest } from "../../../contract/types.ts";
import { takeInTurns } from "../../../kernel/lists.ts";
import { DEMAND_NAME_CHARACTERS_MAX, DEMANDS_MAX } from "../limits.ts";

/**
 * Tasks of a restart group that have ended or are stopping, and that the framework will replace, now or after a backoff.
 * The master holds their resources and their quota, and offers them when the framework states the demand.
 */
export interface Restart {
  /** The tasks' `restartGroup`. For a workload of the kind `service`, it is the workload's path. */
  readonly group: string;
  /** Default: the framework's first role. */
  readonly role?: string;
  /** The number of tasks or task groups to replace. Default: 1. */
  readonly count?: number;
  /** The name of the replacements' demand. Default: `group`. */
  readonly demandName?: string;
  /**
   * A running task, or the tasks of a task group, that will stop once a replacement is ready. They do not count against that
   * replacement's quota. The master ignores this field unless the framework is a built-in one.
   */
  readonly outgoingTaskIds?: readonly string[];
}

/** Whether the offer's resources are held for the restart of another demand than the one with this name. */
export function isHeldForOther({ held_for }: Pick<Offer, "held_for">, demandName: string): boolean {
  return held_for !== undefined && held_for !== demandName.slice(0, DEMAND_NAME_CHARACTERS_MAX);
}

/** Namespaces share the master's limit evenly. */
export function restartFields(
  restarts: readonly Restart[] | undefined,
  isPartial: boolean,
  firstRole: string,
): SchedulerCallRequest {
  if (restarts === undefined) return {};
  const all = restarts.map(({ group, role = firstRole, count = 1, demandName, outgoingTaskIds }) => ({
    group: group.slice(0, DEMAND_NAME_CHARACTERS_MAX),
    role,
    count,
    ...(outgoingTaskIds !== undefined && { outgoing: outgoingTaskIds.map((value) => ({ value })) }),
    ...(demandName !== undefined && { request_name: demandName.slice(0, DEMAND_NAME_CHARACTERS_MAX) }),
  }));
  return {
    restarts: {
      groups: takeInTurns(all, DEMANDS_MAX, ({ role }) => namespaceNameOf(role)),
      ...(isPartial && { is_partial: true }),
    },
  };
}

/** @param resources the scalars of the replacement, or undefined if the task is not replaced */
export function killRestartField(
  resources: Readonly<Record<string, number>> | undefined,
  agentId?: string,
): Pick<SchedulerCallKill, "restart"> {
  if (resources === undefined) return {};
  const scalars = Object.entries(resources).filter(([, value]) => value > 0);
  return {
    restart: {
      resources: scalars.map(([name, value]) => ({ name, type: "SCALAR", scalar: { value } })),
      ...(agentId !== undefined && { agent_id: { value: agentId } }),
    },
  };
}
