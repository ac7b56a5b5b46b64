// Calls of an agent's operator API in protobuf. A separate file, because the codec is slow to load.
import type { IncomingMessage } from "node:http";
import { decodeProtobuf, encodeProtobuf } from "../../../contract/codec/codec.ts";
import { messageTypes } from "../../../contract/message-types.ts";
import type { AgentCall, AgentResponse } from "../../../contract/types.ts";
import { type AgentClient, readResponse } from "./client.ts";

export const PROTOBUF = "application/x-protobuf";

/** Returns the streaming response. @param agent `host:port` @throws AgentError, or Error if the agent is unreachable */
export function openAgentCall(
  client: AgentClient,
  agent: string,
  call: AgentCall,
  signal?: AbortSignal,
): Promise<IncomingMessage> {
  const headers = { Accept: PROTOBUF, "Content-Type": PROTOBUF };
  const body = encodeProtobuf(messageTypes.AgentCall, call);
  return client.stream(agent, { path: "/api/v1", headers, body, signal });
}

/** Null if the response is empty. */
export async function agentCall(
  client: AgentClient,
  agent: string,
  call: AgentCall,
  signal?: AbortSignal,
): Promise<AgentResponse | null> {
  const body = await readResponse(await openAgentCall(client, agent, call, signal));
  if (body.length === 0) return null;
  const message = decodeProtobuf(messageTypes.AgentResponse, body);
  if (!message.ok) throw new Error(`cannot decode the response of agent ${agent}: ${message.error}`);
  return message.value;
}
