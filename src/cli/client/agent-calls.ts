// Calls of an agent's operator API in protobuf. A separate file, because the codec is slow to load.
import type { IncomingMessage } from "node:http";
import { decodeProtobuf, encodeProtobuf } from "../../contract/codec/codec.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { AgentCall, AgentResponse } from "../../contract/types.ts";
import { streamFromAgent } from "./agents.ts";
import { readBody } from "./http.ts";

export const PROTOBUF = "application/x-protobuf";

/** An agent's error response. */
export class AgentError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Returns the streaming response. @param agent `host:port` @throws AgentError, or Error if the agent is unreachable */
export async function openAgentCall(
  agent: string,
  call: AgentCall,
  signal?: AbortSignal,
): Promise<IncomingMessage> {
  const headers = { Accept: PROTOBUF, "Content-Type": PROTOBUF };
  const body = encodeProtobuf(messageTypes.AgentCall, call);
  const response = await streamFromAgent(agent, "/api/v1", { headers, body, timeoutMs: 0, signal });
  const { statusCode = 0 } = response;
  if (statusCode >= 200 && statusCode < 300) return response;
  throw new AgentError(statusCode, String(await readBody(response)) || `agent ${agent}: HTTP ${statusCode}`);
}

/** Null if the response is empty. */
export async function agentCall(
  agent: string,
  call: AgentCall,
  signal?: AbortSignal,
): Promise<AgentResponse | null> {
  const body = await readBody(await openAgentCall(agent, call, signal));
  if (body.length === 0) return null;
  const message = decodeProtobuf(messageTypes.AgentResponse, body);
  if (!message.ok) throw new Error(`cannot decode the response of agent ${agent}: ${message.error}`);
  return message.value;
}
