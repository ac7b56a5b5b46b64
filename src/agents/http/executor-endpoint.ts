// The executor API endpoint. The supervisor checks that the executor is known and subscribed.
import { EXECUTOR_CALLS, type ExecutorCallName } from "../../contract/calls/agent-calls.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { ExecutorCall, ExecutorEvent } from "../../contract/types.ts";
import type { TextResponse } from "../../http/responses.ts";
import { kindOf } from "../checkpoints/records.ts";
import { validateExecutorCall } from "../supervisor/executor-call-validation.ts";
import { type AgentState, executorContainers } from "../views/agent-state.ts";
import type { AgentApi } from "./api.ts";
import type { ApiClient } from "./auth.ts";
import type { Endpoint, Exchange, HandlerResult } from "./call-endpoint.ts";

/** Responses are only HTTP statuses and the event stream. */
export const executorEndpoint: Endpoint<ExecutorCallName, ExecutorCall, ExecutorEvent> = {
  name: "Executor::Call",
  api: "executor",
  rows: EXECUTOR_CALLS,
  call: messageTypes.ExecutorCall,
  response: messageTypes.ExecutorEvent,
  validate: validateExecutorCall,
  authorize: ({ agent, client }, _row, call) =>
    client === null ? null : authorizeExecutor(client, agent.state, call),
  handlers: {
    SUBSCRIBE: subscribe,
    UPDATE: forwardCall,
    MESSAGE: forwardCall,
    HEARTBEAT: () => ({ status: 202, text: "" }),
  },
};

/** Whether a live executor was launched before tokens were enabled, and so has none to present. */
export function hasTokenlessExecutors({ containers }: AgentState): boolean {
  return [...containers.values()].some(
    (container) =>
      kindOf(container) === "executor" && container.hasToken !== true && container.phase !== "ended",
  );
}

/** A token is valid only for the executor that it was issued to. */
function authorizeExecutor(
  { principal, requiresExecutorTokens }: ApiClient,
  agentState: AgentState,
  call: ExecutorCall,
): TextResponse | null {
  if (!requiresExecutorTokens) return null;
  const container = executorContainers(agentState, call.framework_id.value).find(
    ({ executorId }) => executorId === call.executor_id.value,
  );
  const claims = principal?.executor;
  const hasOwnToken =
    claims !== undefined &&
    claims.frameworkId === call.framework_id.value &&
    claims.executorId === call.executor_id.value &&
    claims.containerId === container?.containerId;
  const predatesTokens = container !== undefined && container.hasToken !== true;
  if (hasOwnToken || (principal === null && predatesTokens)) return null;
  return {
    status: 403,
    text: "An executor must present the token of its own container (MESOS_EXECUTOR_AUTHENTICATION_TOKEN)",
  };
}

function forwardCall(
  { agent }: AgentApi,
  { call }: Exchange<ExecutorCall>,
): Promise<HandlerResult<ExecutorEvent>> {
  return agent.executors.call(call, null);
}

async function subscribe(
  { agent }: AgentApi,
  { call, stream, closed }: Exchange<ExecutorCall>,
): Promise<HandlerResult<ExecutorEvent>> {
  const events = stream(messageTypes.ExecutorEvent);
  closed.addEventListener("abort", () => agent.executors.disconnected(events.id));
  const reply = await agent.executors.call(call, events);
  return reply.status === 200 ? null : reply;
}
