// Sends a request about a container's current run to its agent.
import { errorMessage } from "../../../kernel/errors.ts";
import { type AgentClient, AgentError } from "../../sdk/agent/index.ts";
import type { Engine } from "../engine.ts";
import { EngineError } from "../http/errors.ts";
import type { Container } from "../model.ts";

/** @returns undefined if the container has no processes */
export async function askAgent<Result>(
  { agentClient }: Engine,
  { status, runs }: Container,
  request: (client: AgentClient, agent: string, container: string) => Promise<Result>,
): Promise<Result | undefined> {
  const run = status === "running" || status === "paused" ? runs.at(-1) : undefined;
  if (run?.containerId === undefined) return undefined;
  try {
    return await request(agentClient, run.agentAddress, run.containerId);
  } catch (error) {
    if (error instanceof AgentError && error.status === 404) return undefined;
    throw new EngineError(503, `the request to agent ${run.agentAddress} failed: ${errorMessage(error)}`);
  }
}
