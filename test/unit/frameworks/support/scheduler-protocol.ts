// Converts between a core's inputs and actions and the master's events and commands, through the scheduler API's code.

import { frameworkSpec } from "../../../../src/api/convert/frameworks.ts";
import { toCommand } from "../../../../src/api/scheduler/commands.ts";
import { schedulerEvent } from "../../../../src/api/scheduler/events.ts";
import { decodeProtobuf, encodeProtobuf } from "../../../../src/contract/codec/codec.ts";
import { messageTypes } from "../../../../src/contract/message-types.ts";
import type { SchedulerCall, SchedulerEvent } from "../../../../src/contract/types.ts";
import type {
  ExecutorInput,
  SchedulerAction,
  SchedulerInput,
  TaskRef,
} from "../../../../src/frameworks/runtime/core.ts";
import { killRestartField } from "../../../../src/frameworks/sdk/scheduler/restarts.ts";

import type { Command } from "../../../../src/state/commands.ts";
import type { FrameworkEvent } from "../../../../src/state/effects.ts";
import type { ClusterState, Framework, FrameworkSpec } from "../../../../src/state/model.ts";

/** Has the SDK's defaults. */
export function specOf(roles: readonly string[]): FrameworkSpec {
  const capabilities = (
    ["MULTI_ROLE", "PARTITION_AWARE", "TASK_KILLING_STATE", "GPU_RESOURCES"] as const
  ).map((type) => ({
    type,
  }));
  return frameworkSpec({
    name: "test",
    user: "root",
    failover_timeout: 604_800,
    checkpoint: true,
    roles,
    capabilities,
  });
}

export function commandOf(
  action: SchedulerAction,
  framework: Framework,
  state: ClusterState,
): Command | null {
  if (action.kind !== "roles") return toCommand(callOf(action), framework.id, state);
  const suppressedRoles = framework.suppressedRoles.filter((role) => action.roles.includes(role));
  return { kind: "update-framework", frameworkId: framework.id, spec: specOf(action.roles), suppressedRoles };
}

function callOf(action: Exclude<SchedulerAction, { kind: "roles" }>): SchedulerCall {
  const offer_ids = "offerIds" in action ? action.offerIds.map((value) => ({ value })) : [];
  const filters = "refuseSeconds" in action ? { refuse_seconds: action.refuseSeconds } : {};
  switch (action.kind) {
    case "accept":
      return { type: "ACCEPT", accept: { offer_ids, filters, operations: action.operations } };
    case "decline":
      return { type: "DECLINE", decline: { offer_ids, filters } };
    case "accept-inverse-offers":
      return { type: "ACCEPT_INVERSE_OFFERS", accept_inverse_offers: { inverse_offer_ids: offer_ids } };
    case "kill":
      return {
        type: "KILL",
        kill: { ...idsOf(action), ...action.reason, ...killRestartField(action.restart, action.restartOn) },
      };
    case "reconcile":
      return { type: "RECONCILE", reconcile: { tasks: action.tasks.map(idsOf) } };
    case "revive":
      return { type: "REVIVE", revive: { roles: action.roles } };
    case "suppress":
      return { type: "SUPPRESS", suppress: { roles: action.roles } };
    default: {
      const ids = { executor_id: { value: action.executorId }, agent_id: { value: action.agentId } };
      return action.kind === "shutdown"
        ? { type: "SHUTDOWN", shutdown: ids }
        : { type: "MESSAGE", message: { ...ids, data: action.data } };
    }
  }
}

function idsOf({ taskId, agentId }: TaskRef) {
  return { task_id: { value: taskId }, ...(agentId !== undefined && { agent_id: { value: agentId } }) };
}

/** Undefined for an event that cores do not receive. */
export function inputOf(event: FrameworkEvent): SchedulerInput | ExecutorInput | undefined {
  if (event.kind === "subscribed") return undefined;
  if (event.kind === "rescind") return { kind: "rescinded", offerId: event.offerId };
  if (event.kind === "failure") {
    const { agentId, executorId } = event;
    return executorId === null
      ? { kind: "agent-removed", agentId }
      : { kind: "executor-terminated", agentId, executorId };
  }
  const type = messageTypes.SchedulerEvent;
  const decoded = decodeProtobuf<SchedulerEvent>(type, encodeProtobuf(type, schedulerEvent(event, false)));
  if (!decoded.ok) throw new Error(decoded.error);
  const { offers, inverse_offers, update } = decoded.value;
  if (offers !== undefined) return { kind: "offers", offers: offers.offers ?? [] };
  if (inverse_offers !== undefined)
    return { kind: "inverse-offers", offers: inverse_offers.inverse_offers ?? [] };
  return update && { kind: "status", status: update.status };
}
