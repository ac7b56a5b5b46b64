// Input to a task's own process. Each piece is a request that the agent acknowledges, so that the sender can tell which
// input has arrived and continue after an agent restart.
import type { ContainerID } from "../../../contract/types.ts";
import { hasCode } from "../../../kernel/errors.ts";
import { type AgentClient, AgentError } from "./client.ts";
import { ContainerInput, type TerminalWindow } from "./process-io.ts";

export type InputResult =
  | "delivered"
  /** The container has exited, or its input is closed. */
  | "closed"
  /** Nothing was delivered, and a retry may succeed. */
  | "unavailable"
  /** The connection broke. Any part may have been delivered. */
  | "interrupted";

/** @param input bytes, EOF or a new terminal size @throws AgentError if access is denied */
export async function sendInput(
  client: AgentClient,
  agent: string,
  id: ContainerID,
  input: Uint8Array | TerminalWindow,
  signal?: AbortSignal,
): Promise<InputResult> {
  const request = await ContainerInput.open(client, agent, id, signal).catch(() => undefined);
  if (request === undefined) return "unavailable";
  try {
    if (input instanceof Uint8Array) request.type(input);
    else request.resize(input);
    await request.finish();
    return "delivered";
  } catch (error) {
    if (!(error instanceof AgentError)) return hasCode(error, "ECONNREFUSED") ? "unavailable" : "interrupted";
    if (error.status === 503) return "unavailable";
    if (error.status === 400 || error.status === 404) return "closed";
    throw error;
  }
}
