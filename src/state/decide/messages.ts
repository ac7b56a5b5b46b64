// Best-effort messages. They are forwarded if the receiver is connected and dropped otherwise. Nothing is logged.
import type { CommandOf } from "../commands.ts";
import { isConnected } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { type Decision, dropped, responded } from "./decision.ts";

export function messageExecutor(state: ClusterState, command: CommandOf<"message-executor">): Decision {
  const { frameworkId, agentId, executorId, data } = command;
  if (!isConnected(state.agents.get(agentId))) return dropped();
  const message = { kind: "framework-message", frameworkId, executorId, data } as const;
  return responded([{ to: "agent", agentId, message }]);
}

export function shutdownExecutor(state: ClusterState, command: CommandOf<"shutdown-executor">): Decision {
  const { frameworkId, agentId, executorId } = command;
  if (!isConnected(state.agents.get(agentId))) return dropped();
  const message = { kind: "shutdown-executor", frameworkId, executorId } as const;
  return responded([{ to: "agent", agentId, message }]);
}

export function messageFramework(state: ClusterState, command: CommandOf<"message-framework">): Decision {
  const { frameworkId, agentId, executorId, data } = command;
  if (!isConnected(state.frameworks.get(frameworkId))) return dropped();
  const event = { kind: "message", agentId, executorId, data } as const;
  return responded([{ to: "framework", frameworkId, event }]);
}
