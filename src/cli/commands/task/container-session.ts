// Client for a nested container session. The launch call streams the output, a second call carries the input, and a
// third waits for the exit status. The session ends when the launch call is closed.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import type { Readable, Writable } from "node:stream";
import type { CommandInfo } from "../../../contract/types.ts";
import { openAgentCall } from "../../../frameworks/sdk/agent/calls.ts";
import {
  ContainerInput,
  containerId,
  EOF,
  readProcessOutput,
  type TerminalWindow,
  waitForExitStatus,
} from "../../../frameworks/sdk/agent/process-io.ts";
import { agentClient } from "../../client/agents.ts";

export interface SessionOptions {
  /** `host:port` of the agent. */
  readonly agent: string;
  /** The ids of the container and its ancestors, outermost first. */
  readonly container: readonly string[];
  readonly command: CommandInfo;
  /** Null if the command has no terminal. */
  readonly terminal: TerminalWindow | null;
  /** Null if the command gets no input. */
  readonly stdin: Readable | null;
  readonly stdout: Writable;
  readonly stderr: Writable;
}

export interface Session {
  resize(window: TerminalWindow): void;
  /** Raw wait(2) status, or null if it is unknown. */
  readonly exited: Promise<number | null>;
}

/** @throws AgentError if the agent rejects the launch */
export async function startSession(options: SessionOptions): Promise<Session> {
  const { agent, terminal, command, stdin } = options;
  const id = containerId([...options.container, randomUUID()]);
  const window =
    terminal === null ? {} : ({ container: { type: "MESOS", tty_info: { window_size: terminal } } } as const);
  const client = agentClient();
  const output = await openAgentCall(client, agent, {
    type: "LAUNCH_NESTED_CONTAINER_SESSION",
    launch_nested_container_session: { container_id: id, command, ...window },
  });
  const waiting = waitForExitStatus(client, agent, id);
  const input = await ContainerInput.open(client, agent, id);
  if (stdin === null) input.type(EOF);
  else void copyInput(stdin, input);
  const exited = copyOutput(output, options).then(async () => {
    stdin?.pause();
    input.close();
    return await waiting;
  });
  return { resize: (size) => input.resize(size), exited };
}

async function copyInput(stdin: Readable, input: ContainerInput): Promise<void> {
  for await (const data of stdin) {
    if (input.isClosed) return;
    if (!input.type(data as Uint8Array)) await input.drained();
  }
  input.type(EOF);
}

/** Error codes for a connection closed by the agent or by this process. */
const CONNECTION_CLOSED_CODES = ["ECONNRESET", "ERR_STREAM_PREMATURE_CLOSE"];

/** @returns false if the stream was interrupted, for example because the agent stopped */
export async function copyOutput(
  response: IncomingMessage,
  { stdout, stderr }: Pick<SessionOptions, "stdout" | "stderr">,
): Promise<boolean> {
  try {
    for await (const { stream, bytes } of readProcessOutput(response)) {
      const to = stream === "stderr" ? stderr : stdout;
      if (!to.write(bytes)) await once(to, "drain");
    }
    return true;
  } catch (error) {
    if (!CONNECTION_CLOSED_CODES.includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
    return false;
  }
}
