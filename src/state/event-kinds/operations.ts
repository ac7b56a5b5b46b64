// Events for reservations, persistent volumes and operation feedback.
import { formatResources } from "../../allocator/index.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { Effect } from "../effects.ts";
import type { EventOf } from "../events.ts";
import { agentResourcesConverted } from "../evolve/agents.ts";
import { operationAcknowledged, operationsTold } from "../evolve/operations.ts";
import type { ClusterState } from "../model.ts";
import { uuidOf } from "../operation-uuids.ts";
import { preserveAgent, volumesEffects } from "./agents.ts";
import { changesNothing, type EventKinds, preserveNothing } from "./event-kind.ts";
import { NO_EFFECTS, toFramework } from "./receivers.ts";
import { quote } from "./texts.ts";

export const OPERATION_EVENTS = {
  AgentResourcesConverted: {
    since: 3,
    evolve: agentResourcesConverted,
    preserve: (cow, { agentId, converted }) => {
      preserveAgent(cow, agentId);
      cow.allocator.agents();
      cow.allocator.reserved(converted);
      cow.operations();
    },
    effects: convertedEffects,
    text: (e) =>
      `${e.operation} on ${e.agentId}: ${formatResources(e.consumed)} converted to ${formatResources(e.converted)}`,
    onWallClock: (event, toWall) => {
      const feedback = event.by?.feedback;
      if (event.by === null || feedback === undefined) return event;
      return { ...event, by: { ...event.by, feedback: { ...feedback, againAt: toWall(feedback.againAt) } } };
    },
    subjects: ({ agentId }) => [agentId],
  },
  OperationAcknowledged: {
    since: 3,
    evolve: operationAcknowledged,
    preserve: (cow) => cow.operations(),
    text: (e) => `${e.operationId} of ${e.frameworkId}`,
  },
  OperationsTold: {
    since: 3,
    evolve: operationsTold,
    preserve: (cow) => cow.operations(),
    effects: operationRetryEffects,
    text: (e) => e.operations.map(({ number }) => number).join(", "),
    onWallClock: (event, toWall) => ({
      ...event,
      operations: event.operations.map((retry) => ({ ...retry, againAt: toWall(retry.againAt) })),
    }),
  },
  OperationRefused: {
    since: 1,
    evolve: changesNothing,
    preserve: preserveNothing,
    effects: operationRefusedEffects,
    text: (e) => `${e.frameworkId}: ${e.operationId}: ${quote(e.message)}`,
  },
} satisfies Partial<EventKinds>;

/** Operation feedback is retried until the framework acknowledges it. */
function convertedEffects(
  { agentId, by }: EventOf<"AgentResourcesConverted">,
  state: ClusterState,
): readonly Effect[] {
  const effects = [...volumesEffects(state, agentId)];
  if (by?.feedback !== undefined) pushAll(effects, operationFinished(state, by.feedback.number));
  return effects;
}

function operationRetryEffects(
  { operations }: EventOf<"OperationsTold">,
  state: ClusterState,
): readonly Effect[] {
  return operations.flatMap(({ number }) => operationFinished(state, number));
}

export function operationFinished(state: ClusterState, number: number): readonly Effect[] {
  const known = state.operations.get(number);
  if (known === undefined) return NO_EFFECTS;
  const { frameworkId, operationId, agentId } = known;
  const uuid = uuidOf("status", number);
  return toFramework(state, frameworkId, { kind: "operation-finished", operationId, agentId, uuid });
}

function operationRefusedEffects(event: EventOf<"OperationRefused">, state: ClusterState): readonly Effect[] {
  const { frameworkId, operationId, message } = event;
  return toFramework(state, frameworkId, { kind: "operation-error", operationId, message });
}
