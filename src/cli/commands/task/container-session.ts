// Client for a nested container session. The launch call streams the output, a second call carries the input, and a
// third waits for the exit status. The session ends when the launch call is closed.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import type { ClientRequest, IncomingMessage } from "node:http";
import type { Readable, Writable } from "node:stream";
import { decodeProtobuf, encodeProtobuf } from "../../../contract/codec/codec.ts";
import { encodeRecord, RecordDecoder } from "../../../contract/codec/record-io.ts";
import { messageTypes } from "../../../contract/message-types.ts";
import type { AgentCall, AgentProcessIO, CommandInfo, ContainerID } from "../../../contract/types.ts";
import { agentCall, openAgentCall, PROTOBUF } from "../../client/agent-calls.ts";
import { streamToAgent } from "../../client/agents.ts";

export interface TerminalWindow {
  readonly rows: number;
  readonly columns: number;
}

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
  const output = await openAgentCall(agent, {
    type: "LAUNCH_NESTED_CONTAINER_SESSION",
    launch_nested_container_session: { container_id: id, command, ...window },
  });
  const waiting = waitForExitStatus(agent, id);
  const input = await ContainerInput.open(agent, id);
  if (stdin === null) input.type(new Uint8Array(0));
  else void copyInput(stdin, input);
  const exited = copyOutput(output, options).then(async () => {
    stdin?.pause();
    input.close();
    return await waiting;
  });
  return { resize: (size) => input.resize(size), exited };
}

/** @param path the ids of the container and its ancestors, outermost first */
export function containerId(path: readonly string[]): ContainerID {
  const ancestors = path.slice(0, -1);
  const value = path.at(-1) ?? "";
  return ancestors.length === 0 ? { value } : { value, parent: containerId(ancestors) };
}

/**
 * Waits for the container to exit. Returns null if the status is unavailable, for example because the agent is gone.
 */
export async function waitForExitStatus(
  agent: string,
  id: ContainerID,
  signal?: AbortSignal,
): Promise<number | null> {
  try {
    const call = { type: "WAIT_CONTAINER", wait_container: { container_id: id } } as const;
    const response = await agentCall(agent, call, signal);
    return response?.wait_container?.exit_status ?? null;
  } catch {
    return null;
  }
}

/** Sends standard input and terminal size changes to a container over a dedicated connection. */
export class ContainerInput {
  readonly #request: ClientRequest;

  private constructor(request: ClientRequest, id: ContainerID) {
    this.#request = request;
    // The request fails if the container exits before reading all input.
    this.#request.on("error", () => undefined);
    this.#request.on("response", (response) => response.resume());
    this.#write({ type: "CONTAINER_ID", container_id: id });
  }

  static async open(agent: string, id: ContainerID): Promise<ContainerInput> {
    const headers = {
      Accept: PROTOBUF,
      "Content-Type": "application/recordio",
      "Message-Content-Type": PROTOBUF,
    };
    return new ContainerInput(await streamToAgent(agent, "/api/v1", headers), id);
  }

  get isClosed(): boolean {
    return this.#request.destroyed;
  }

  /** @param data an empty chunk signals EOF @returns false if the next write must wait for `drained` */
  type(data: Uint8Array): boolean {
    return this.#send({ type: "DATA", data: { type: "STDIN", data } });
  }

  async drained(): Promise<void> {
    await Promise.race([once(this.#request, "drain"), once(this.#request, "close")]);
  }

  resize(size: TerminalWindow): void {
    this.#send({ type: "CONTROL", control: { type: "TTY_INFO", tty_info: { window_size: size } } });
  }

  close(): void {
    this.#request.destroy();
  }

  #send(io: AgentProcessIO): boolean {
    return this.#write({ type: "PROCESS_IO", process_io: io });
  }

  #write(part: NonNullable<AgentCall["attach_container_input"]>): boolean {
    const call = { type: "ATTACH_CONTAINER_INPUT", attach_container_input: part } as const;
    const record = encodeRecord(encodeProtobuf(messageTypes.AgentCall, call));
    return this.#request.destroyed || this.#request.write(record);
  }
}

async function copyInput(stdin: Readable, input: ContainerInput): Promise<void> {
  for await (const data of stdin) {
    if (input.isClosed) return;
    if (!input.type(data as Uint8Array)) await input.drained();
  }
  input.type(new Uint8Array(0));
}

/** Error codes for a connection closed by the agent or by this process. */
const CONNECTION_CLOSED_CODES = ["ECONNRESET", "ERR_STREAM_PREMATURE_CLOSE"];

/** @returns false if the stream was interrupted, for example because the agent stopped */
export async function copyOutput(
  response: IncomingMessage,
  { stdout, stderr }: Pick<SessionOptions, "stdout" | "stderr">,
): Promise<boolean> {
  const decoder = new RecordDecoder();
  try {
    for await (const bytes of response) {
      const records = decoder.push(bytes as Uint8Array);
      if (!records.ok) throw new Error(`invalid response from the agent: ${records.error}`);
      for (const record of records.value) {
        const io = decodeProtobuf(messageTypes.AgentProcessIO, record);
        const data = io.ok ? io.value.data : undefined;
        if (data?.data === undefined) continue;
        const to = data.type === "STDERR" ? stderr : stdout;
        if (!to.write(data.data)) await once(to, "drain");
      }
    }
    return true;
  } catch (error) {
    if (!CONNECTION_CLOSED_CODES.includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
    return false;
  }
}
