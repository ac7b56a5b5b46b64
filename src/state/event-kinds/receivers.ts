// Addresses effects to connected frameworks and agents. Disconnected ones catch up when they reconnect.
import type { AgentId, FrameworkId } from "../../kernel/ids.ts";
import type { AgentMessage, Effect, FrameworkEvent } from "../effects.ts";
import type { EventOf } from "../events.ts";
import { isConnected } from "../lookups.ts";
import type { ClusterState, TaskStatus } from "../model.ts";

export const NO_EFFECTS: readonly Effect[] = [];

export function noEffects(): readonly Effect[] {
  return NO_EFFECTS;
}

/** The master does not queue events for a disconnected framework. */
export function toFramework(
  state: ClusterState,
  frameworkId: FrameworkId,
  event: FrameworkEvent,
): readonly Effect[] {
  return isConnected(state.frameworks.get(frameworkId))
    ? [{ to: "framework", frameworkId, event }]
    : NO_EFFECTS;
}

/** A disconnected agent gets corrections when it reregisters. */
export function toAgent(state: ClusterState, agentId: AgentId, message: AgentMessage): readonly Effect[] {
  return isConnected(state.agents.get(agentId)) ? [{ to: "agent", agentId, message }] : NO_EFFECTS;
}

export function toUpdateEvent(
  event: Pick<EventOf<"TaskRefused">, "taskId" | "agentId"> & { status: TaskStatus },
): FrameworkEvent {
  return { kind: "update", status: event.status, taskId: event.taskId, agentId: event.agentId };
}
