// The executor API endpoint. The supervisor checks that the executor is known and subscribed.
import { EXECUTOR_CALLS, type ExecutorCallName } from "../../contract/agent-calls.ts";
import type { Refusal } from "../../contract/http-replies.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { ExecutorCall, ExecutorEvent } from "../../contract/types.ts";
import { executorCallFault } from "../executor-call-form.ts";
import { kindOf } from "../records.ts";
import { type AgentFacts, executorsIn } from "../views/facts.ts";
import type { AgentApi } from "./api.ts";
import type { Answer, Endpoint, Exchange } from "./calls.ts";
import type { Visitor } from "./entrance.ts";

/** Responses are only HTTP statuses and the event stream. */
export const executorEndpoint: Endpoint<ExecutorCallName, ExecutorCall, ExecutorEvent> = {
  name: "Executor::Call",
  api: "executor",
  rows: EXECUTOR_CALLS,
  call: messageTypes.ExecutorCall,
  response: messageTypes.ExecutorEvent,
  fault: executorCallFault,
  refusal: ({ agent, visitor }, _row, call) =>
    visitor === null ? null : executorRefusal(visitor, agent.facts, call),
  handlers: {
    SUBSCRIBE: subscribe,
    UPDATE: tell,
    MESSAGE: tell,
    HEARTBEAT: () => ({ status: 202, text: "" }),
  },
};

/** Whether a live executor was launched before tokens were enabled, and so has none to present. */
export function hasTokenlessExecutors({ containers }: AgentFacts): boolean {
  return [...containers.values()].some(
    (each) => kindOf(each) === "executor" && each.hasToken !== true && each.phase !== "ended",
  );
}

/** A token is valid only for the executor that it was issued to. */
function executorRefusal(
  { caller, asksExecutors }: Visitor,
  facts: AgentFacts,
  call: ExecutorCall,
): Refusal | null {
  if (!asksExecutors) return null;
  const container = executorsIn(facts, call.framework_id.value).find(
    ({ executorId }) => executorId === call.executor_id.value,
  );
  const claims = caller?.executor;
  const isItself =
    claims !== undefined &&
    claims.frameworkId === call.framework_id.value &&
    claims.executorId === call.executor_id.value &&
    claims.containerId === container?.containerId;
  const isOlder = container !== undefined && container.hasToken !== true;
  if (isItself || (caller === null && isOlder)) return null;
  return {
    status: 403,
    text: "An executor must present the token of its own container (MESOS_EXECUTOR_AUTHENTICATION_TOKEN)",
  };
}

function tell({ agent }: AgentApi, { call }: Exchange<ExecutorCall>): Promise<Answer<ExecutorEvent>> {
  return agent.executors.call(call, null);
}

async function subscribe(
  { agent }: AgentApi,
  { call, stream, over }: Exchange<ExecutorCall>,
): Promise<Answer<ExecutorEvent>> {
  const events = stream(messageTypes.ExecutorEvent);
  over.addEventListener("abort", () => agent.executors.disconnected(events.id));
  const reply = await agent.executors.call(call, events);
  return reply.status === 200 ? null : reply;
}
