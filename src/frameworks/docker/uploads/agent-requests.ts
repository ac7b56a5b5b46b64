// Sends a request about a copy to the agent that has its volume.

import type { IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";
import type { VolumeInfo } from "../../../contract/named-volumes.ts";
import { type CopyState, UPLOAD_PATHS } from "../../../contract/uploads/api.ts";
import { shownName } from "../../../kernel/agents/name.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { AgentError, type AgentRequest } from "../../sdk/agent/index.ts";
import type { Engine } from "../engine.ts";
import { EngineError } from "../http/errors.ts";
import { COPY_CHECK_TIMEOUT_MS } from "./limits.ts";

export async function requestAgent(
  engine: Engine,
  volume: VolumeInfo | undefined,
  request: AgentRequest,
): Promise<IncomingMessage> {
  if (volume === undefined) throw new EngineError(409, "no container has started with the volume yet");
  const agent = await engine.agents.find(volume.agentId);
  if (agent === undefined)
    throw new EngineError(
      409,
      volume.reason ?? `the volume is on agent ${shownName(volume)}, which is unreachable`,
    );
  const query = { ...request.query, owner: volume.owner, volume: volume.name };
  return await engine.agentClient.stream(agent.address, { ...request, query }).catch((error: unknown) => {
    throw engineErrorOf(volume.hostname, error);
  });
}

export function engineErrorOf(agent: string, error: unknown): EngineError {
  if (!(error instanceof AgentError))
    return new EngineError(503, `the request to agent ${agent} failed: ${errorMessage(error)}`);
  return new EngineError(error.status, `agent ${agent}: ${error.message}`);
}

/** Whether containers have written to the path. True if the agent cannot tell. */
export async function mayHaveChanges(
  engine: Engine,
  volume: VolumeInfo | undefined,
  path: string,
): Promise<boolean> {
  if (volume === undefined) return false;
  try {
    const request = { path: UPLOAD_PATHS.copy, query: { path, limit: 1 }, timeoutMs: COPY_CHECK_TIMEOUT_MS };
    const { modified, added } = (await json(await requestAgent(engine, volume, request))) as CopyState;
    return modified.length + added.length > 0;
  } catch {
    return true;
  }
}
