// Authorizes the operations of an ACCEPT. An unauthorized task or operation fails individually with a status update,
// and the rest of the call proceeds.
import { taskUser } from "../../access/task-user.ts";
import type { Need } from "../../contract/permissions.ts";
import type { ExecutorInfo, MasterCall, OfferOperation, TaskInfo } from "../../contract/types.ts";
import type { Accept, Operation } from "../../state/commands.ts";
import type { ClusterState, FrameworkSpec } from "../../state/model.ts";
import { CALL_NEEDS } from "../operator/needs.ts";

/** Returns the reason for the denial, or null if all requests are authorized. */
export type Denies = (needs: readonly Need[]) => string | null;

export interface Denials {
  readonly needs: Denies;
  /** Returns why the secrets that these messages refer to may not be used, or null if they may. */
  readonly secrets: (launched: readonly unknown[]) => string | null;
}

/** @param wire the operations of the call that the command was built from */
export function permittedAccept(
  accept: Accept,
  wire: readonly OfferOperation[],
  framework: FrameworkSpec,
  state: ClusterState,
  denies: Denials,
): Accept {
  // Drops the operations that the command skipped, so that the indexes match.
  const asked = wire.filter(
    ({ type = "UNKNOWN", launch_group }) =>
      type !== "UNKNOWN" && (type !== "LAUNCH_GROUP" || launch_group !== undefined),
  );
  const operations = accept.operations.map((operation, i) => {
    const from = asked[i];
    return from === undefined ? operation : permitted(operation, from, framework, state, denies);
  });
  return { ...accept, operations };
}

function permitted(
  operation: Operation,
  from: OfferOperation,
  framework: FrameworkSpec,
  state: ClusterState,
  denies: Denials,
): Operation {
  const deniesTask = (task: TaskInfo | undefined, executor = task?.executor): string | null =>
    denies.needs([runsAs(task, executor, framework)]) ?? denies.secrets([task, executor]);
  switch (operation.kind) {
    case "launch": {
      const infos = from.launch?.task_infos ?? [];
      const tasks = operation.tasks.map((task, i) => {
        const why = task.invalid === null ? deniesTask(infos[i]) : null;
        return why === null ? task : { ...task, invalid: why, isForbidden: true as const };
      });
      return { ...operation, tasks };
    }
    case "launch-group": {
      const { task_group, executor } = from.launch_group ?? {};
      const denials = (task_group?.tasks ?? []).map((task) => deniesTask(task, executor));
      const why = operation.invalid ?? denials.find((each) => each !== null) ?? null;
      return {
        ...operation,
        invalid: why,
        ...(why === operation.invalid ? {} : { isForbidden: true as const }),
      };
    }
    case "convert":
      return operation.invalid === null
        ? { ...operation, invalid: denies.needs(needsOfConversion(from, state)) }
        : operation;
    case "unsupported":
      return operation;
  }
}

function runsAs(
  task: TaskInfo | undefined,
  executor: ExecutorInfo | undefined,
  { user, principal }: FrameworkSpec,
): Need {
  const { parameters } = (task?.container ?? executor?.container)?.docker ?? {};
  const own = taskUser(task?.command?.user ?? executor?.command?.user ?? user, parameters);
  return { permission: "run_tasks", subject: { user: own, ...(principal === null ? {} : { principal }) } };
}

/** Requires the same permissions as the equivalent operator call. */
function needsOfConversion(from: OfferOperation, state: ClusterState): readonly Need[] {
  const call = callFor(from);
  return call === null ? [] : (CALL_NEEDS[call.type]?.(call, state) ?? []);
}

const NO_AGENT = { agent_id: { value: "" } };

type CallFor = MasterCall & { readonly type: keyof typeof CALL_NEEDS };

/**
 * Selects the payload by the operation's type. Other payloads are never executed, so authorizing one of them would
 * bypass the check.
 */
function callFor(operation: OfferOperation): CallFor | null {
  const { type, reserve, unreserve, create, destroy, grow_volume, shrink_volume } = operation;
  switch (type) {
    case "RESERVE":
      return reserve === undefined
        ? null
        : { type: "RESERVE_RESOURCES", reserve_resources: { ...NO_AGENT, ...reserve } };
    case "UNRESERVE":
      return unreserve === undefined
        ? null
        : { type: "UNRESERVE_RESOURCES", unreserve_resources: { ...NO_AGENT, ...unreserve } };
    case "CREATE":
      return create === undefined
        ? null
        : { type: "CREATE_VOLUMES", create_volumes: { ...NO_AGENT, ...create } };
    case "DESTROY":
      return destroy === undefined
        ? null
        : { type: "DESTROY_VOLUMES", destroy_volumes: { ...NO_AGENT, ...destroy } };
    case "GROW_VOLUME":
      return grow_volume === undefined
        ? null
        : { type: "GROW_VOLUME", grow_volume: { ...NO_AGENT, ...grow_volume } };
    case "SHRINK_VOLUME":
      return shrink_volume === undefined
        ? null
        : { type: "SHRINK_VOLUME", shrink_volume: { ...NO_AGENT, ...shrink_volume } };
    default:
      return null;
  }
}
