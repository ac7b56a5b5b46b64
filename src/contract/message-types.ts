// The message type descriptors that the codecs take: `decodeJson(messageTypes.SchedulerCall, text)`.

import { linkSchema, type MessageType } from "./codec/schema.ts";
import type { MessageShapes } from "./generated/messages.ts";
import { enumNumbers, messageRows } from "./generated/schema.ts";

export type MessageTypes = { readonly [Name in keyof MessageShapes]: MessageType<MessageShapes[Name]> };

/** Repeated fields that Mesos serializes by hand, and so writes in JSON even when they are empty. */
const LISTED_WHEN_EMPTY: ReadonlySet<string> = new Set([
  "AgentResponseGetExecutors.completed_executors",
  "AgentResponseGetExecutors.executors",
  "AgentResponseGetFrameworks.completed_frameworks",
  "AgentResponseGetFrameworks.frameworks",
  "AgentResponseGetTasks.completed_tasks",
  "AgentResponseGetTasks.launched_tasks",
  "AgentResponseGetTasks.pending_tasks",
  "AgentResponseGetTasks.queued_tasks",
  "AgentResponseGetTasks.terminated_tasks",
  "MasterResponseGetAgents.agents",
  "MasterResponseGetAgents.recovered_agents",
  "MasterResponseGetExecutors.executors",
  "MasterResponseGetFrameworks.completed_frameworks",
  "MasterResponseGetFrameworks.frameworks",
  "MasterResponseGetTasks.completed_tasks",
  "MasterResponseGetTasks.tasks",
  "MasterResponseGetTasks.unreachable_tasks",
]);

/** Every message type, by name. */
export const messageTypes = linkSchema(messageRows, enumNumbers, LISTED_WHEN_EMPTY) as MessageTypes;
