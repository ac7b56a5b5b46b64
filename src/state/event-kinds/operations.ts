// Events for reservations, persistent volumes and operation feedback.
import { format } from "../../allocator/index.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { Effect } from "../effects.ts";
import type { EventOf } from "../events.ts";
import { agentResourcesConverted } from "../evolve/agents.ts";
import { operationAcknowledged, operationsTold } from "../evolve/operations.ts";
import type { ClusterState } from "../model.ts";
import { uuidOf } from "../operation-uuids.ts";
import { volumesIn } from "../volumes.ts";
import { keepAgent, volumesOn } from "./agents.ts";
import { changesNothing, type EventKinds, keepNothing } from "./event-kind.ts";
import { NO_EFFECTS, noEffects, toFramework } from "./receivers.ts";
import { quote } from "./texts.ts";

export const OPERATION_EVENTS = {
  AgentResourcesConverted: {
    since: 3,
    evolve: agentResourcesConverted,
    keep: (keep, { agentId, converted }) => {
      keepAgent(keep, agentId);
      keep.allocator.agents();
      keep.allocator.reserved(converted);
      keep.operations();
    },
    effects: convertedEffects,
    text: (e) => `${e.operation} on ${e.agentId}: ${format(e.consumed)} converted to ${format(e.converted)}`,
    onWallClock: (event, shown) => {
      const feedback = event.by?.feedback;
      if (event.by === null || feedback === undefined) return event;
      return { ...event, by: { ...event.by, feedback: { ...feedback, againAt: shown(feedback.againAt) } } };
    },
    subjects: ({ agentId }) => [agentId],
  },
  OperationAcknowledged: {
    since: 3,
    evolve: operationAcknowledged,
    keep: (keep) => keep.operations(),
    effects: noEffects,
    text: (e) => `${e.operationId} of ${e.frameworkId}`,
  },
  OperationsTold: {
    since: 3,
    evolve: operationsTold,
    keep: (keep) => keep.operations(),
    effects: operationsToldEffects,
    text: (e) => e.operations.map(({ number }) => number).join(", "),
    onWallClock: (event, shown) => ({
      ...event,
      operations: event.operations.map((told) => ({ ...told, againAt: shown(told.againAt) })),
    }),
  },
  OperationRefused: {
    since: 1,
    evolve: changesNothing,
    keep: keepNothing,
    effects: operationRefusedEffects,
    text: (e) => `${e.frameworkId}: ${e.operationId}: ${quote(e.message)}`,
  },
} satisfies Partial<EventKinds>;

/** Operation feedback is retried until the framework acknowledges it. */
function convertedEffects(
  { agentId, consumed, converted, by }: EventOf<"AgentResourcesConverted">,
  state: ClusterState,
): readonly Effect[] {
  const touched = volumesIn(consumed).length + volumesIn(converted).length;
  const effects = touched === 0 ? [] : [...volumesOn(state, agentId)];
  if (by?.feedback !== undefined) pushAll(effects, operationFinished(state, by.feedback.number));
  return effects;
}

function operationsToldEffects(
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
