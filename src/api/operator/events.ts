// Converts the cluster's operator events to the messages of the operator event stream.
import { filterResponse, type Viewer } from "../../access/response-filter.ts";
import { type Chunks, COMPOSERS } from "../../contract/codec/composer.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { MasterEvent } from "../../contract/types.ts";
import type { OperatorEvent } from "../../state/effects.ts";
import type { ClusterState } from "../../state/model.ts";
import { statusToWire } from "../convert/statuses.ts";
import { decode, encodeAsRecord, type Format, toRecord } from "../http/formats.ts";
import { HEARTBEAT_INTERVAL_MS } from "../limits.ts";
import { agentView, frameworkEventView, frameworkInfo, taskBasics } from "./views.ts";

/** Returns null if the event's agent has been removed since. */
export function masterEvent(event: OperatorEvent, state: ClusterState): MasterEvent | null {
  switch (event.kind) {
    case "task-added": {
      const task = taskBasics(event.task, event.frameworkId, event.taskId);
      return { type: "TASK_ADDED", task_added: { task } };
    }
    case "task-updated":
      return { type: "TASK_UPDATED", task_updated: taskUpdated(event) };
    case "agent-added": {
      const agent = state.agents.get(event.agentId);
      return agent === undefined
        ? null
        : { type: "AGENT_ADDED", agent_added: { agent: agentView(agent, null) } };
    }
    case "agent-removed":
      return { type: "AGENT_REMOVED", agent_removed: { agent_id: { value: event.agentId } } };
    case "framework-added": {
      const framework = frameworkEventView(event.view, event.frameworkId);
      return { type: "FRAMEWORK_ADDED", framework_added: { framework } };
    }
    case "framework-updated": {
      const framework = frameworkEventView(event.view, event.frameworkId);
      return { type: "FRAMEWORK_UPDATED", framework_updated: { framework } };
    }
    case "framework-removed": {
      const framework_info = frameworkInfo(event.view.spec, event.frameworkId);
      return { type: "FRAMEWORK_REMOVED", framework_removed: { framework_info } };
    }
  }
}

/** Agent events are visible to every subscriber. */
export function isEventVisible(viewer: Viewer, event: MasterEvent): boolean {
  const { task_added, task_updated, framework_added, framework_updated, framework_removed } = event;
  const task = task_added?.task ?? task_updated;
  const framework = framework_added?.framework ?? framework_updated?.framework ?? framework_removed;
  const lists = {
    ...(task === undefined ? {} : { tasks: [task] }),
    ...(framework === undefined ? {} : { frameworks: [framework] }),
  };
  return Object.values(filterResponse(viewer, lists) as typeof lists).every((list) => list.length > 0);
}

/**
 * Filters the SUBSCRIBED record for a subscriber with view restrictions.
 * @throws Error if the record cannot be decoded
 */
export function filterRecord(viewer: Viewer, format: Format, record: Chunks): Chunks {
  const bytes = Buffer.concat(record);
  const event = decode(messageTypes.MasterEvent, format, bytes.subarray(bytes.indexOf("\n") + 1));
  if (!event.ok) throw new Error(event.error);
  return [
    encodeAsRecord(messageTypes.MasterEvent, format, filterResponse(viewer, event.value) as MasterEvent),
  ];
}

/**
 * Builds the SUBSCRIBED record.
 * @param get_state the encoded state, as in GET_STATE
 */
export function subscribedRecord(format: Format, get_state: Chunks): Chunks {
  const composer = COMPOSERS[format];
  const head = { heartbeat_interval_seconds: HEARTBEAT_INTERVAL_MS / 1_000 };
  const subscribed = composer.message(messageTypes.MasterEventSubscribed, head, { get_state });
  const event = composer.message<MasterEvent>(
    messageTypes.MasterEvent,
    { type: "SUBSCRIBED" },
    { subscribed },
  );
  return toRecord(event);
}

function taskUpdated(
  event: Extract<OperatorEvent, { readonly kind: "task-updated" }>,
): NonNullable<MasterEvent["task_updated"]> {
  return {
    framework_id: { value: event.frameworkId },
    status: statusToWire(event.status),
    state: event.state,
  };
}
