// Converts the actions of a core to calls of the scheduler API.
import type { SchedulerCall } from "../../contract/types.ts";
import { assertNever } from "../../kernel/assert.ts";
import { killRestartField } from "../sdk/scheduler/restarts.ts";
import { killPolicyWithGrace } from "../sdk/tasks/task-request.ts";
import type { ExecutorRef, SchedulerAction, TaskRef } from "./core.ts";

/** The SDK makes the calls about roles itself, because it must remember them for the next subscription. */
export function callOf(action: Exclude<SchedulerAction, { readonly roles: unknown }>): SchedulerCall {
  switch (action.kind) {
    case "accept": {
      const accept = { offer_ids: toOfferIds(action), operations: action.operations, ...toFilters(action) };
      return { type: "ACCEPT", accept };
    }
    case "decline":
      return {
        type: "DECLINE",
        decline: { offer_ids: toOfferIds(action), ...toFilters(action) },
      };
    case "accept-inverse-offers": {
      const accept_inverse_offers = { inverse_offer_ids: toOfferIds(action) };
      return { type: "ACCEPT_INVERSE_OFFERS", accept_inverse_offers };
    }
    case "kill":
      return {
        type: "KILL",
        kill: {
          ...toTaskIds(action),
          ...toKillPolicy(action),
          ...action.reason,
          ...killRestartField(action.restart, action.restartOn),
        },
      };
    case "message":
      return { type: "MESSAGE", message: { ...toExecutorIds(action), data: action.data } };
    case "shutdown":
      return { type: "SHUTDOWN", shutdown: toExecutorIds(action) };
    case "reconcile":
      return { type: "RECONCILE", reconcile: { tasks: action.tasks.map(toTaskIds) } };
    default:
      return assertNever(action);
  }
}

function toOfferIds({ offerIds }: { readonly offerIds: readonly string[] }) {
  return offerIds.map((value) => ({ value }));
}

function toFilters({ refuseSeconds }: { readonly refuseSeconds: number }) {
  return { filters: { refuse_seconds: refuseSeconds } };
}

function toTaskIds({ taskId, agentId }: TaskRef) {
  return { task_id: { value: taskId }, ...(agentId === undefined ? {} : { agent_id: { value: agentId } }) };
}

function toKillPolicy({ graceSeconds }: { readonly graceSeconds?: number }) {
  return graceSeconds === undefined ? {} : { kill_policy: killPolicyWithGrace(graceSeconds) };
}

function toExecutorIds({ executorId, agentId }: ExecutorRef) {
  return { executor_id: { value: executorId }, agent_id: { value: agentId } };
}
