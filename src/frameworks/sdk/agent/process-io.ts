// The standard streams and exit status of a container or session, through the agent's operator API.
import type { ClientRequest, IncomingMessage } from "node:http";
import { decodeProtobuf, encodeProtobuf } from "../../../contract/codec/codec.ts";
import { encodeRecord, RecordDecoder } from "../../../contract/codec/record-io.ts";
import { messageTypes } from "../../../contract/message-types.ts";
import type { LogStream } from "../../../contract/task-logs.ts";
import type { AgentCall, AgentProcessIO, ContainerID } from "../../../contract/types.ts";
import { firstEvent } from "../../../http/first-event.ts";
import { agentCall, PROTOBUF } from "./calls.ts";
import { type AgentClient, responseTo } from "./client.ts";

export interface TerminalWindow {
  readonly rows: number;
  readonly columns: number;
}

/** As input, an empty chunk closes the container's stdin. */
export const EOF = new Uint8Array(0);

/** @param path the ids of the container and its ancestors, outermost first */
export function containerId(path: readonly string[]): ContainerID {
  const ancestors = path.slice(0, -1);
  const value = path.at(-1) ?? "";
  return ancestors.length === 0 ? { value } : { value, parent: containerId(ancestors) };
}

/** Returns the raw wait(2) status, or null if it is unavailable, for example because the agent is gone. */
export async function waitForExitStatus(
  client: AgentClient,
  agent: string,
  id: ContainerID,
  signal?: AbortSignal,
): Promise<number | null> {
  try {
    const call = { type: "WAIT_CONTAINER", wait_container: { container_id: id } } as const;
    const response = await agentCall(client, agent, call, signal);
    return response?.wait_container?.exit_status ?? null;
  } catch {
    return null;
  }
}

/** Decodes the response to a session's launch or to ATTACH_CONTAINER_OUTPUT. Throws if it is cut off. */
export async function* readProcessOutput(
  response: IncomingMessage,
): AsyncGenerator<{ readonly stream: LogStream; readonly bytes: Uint8Array }> {
  const decoder = new RecordDecoder();
  for await (const bytes of response) {
    const records = decoder.push(bytes as Uint8Array);
    if (!records.ok) throw new Error(`invalid response from the agent: ${records.error}`);
    for (const record of records.value) {
      const io = decodeProtobuf(messageTypes.AgentProcessIO, record);
      const data = io.ok ? io.value.data : undefined;
      if (data?.data !== undefined)
        yield { stream: data.type === "STDERR" ? "stderr" : "stdout", bytes: data.data };
    }
  }
}

/**
 * Sends standard input and terminal size changes to a container in one streaming request.
 * Create one with `await ContainerInput.open(client, agent, containerId)`.
 */
export class ContainerInput {
  readonly #request: ClientRequest;
  readonly #response: Promise<unknown>;

  private constructor(request: ClientRequest, id: ContainerID) {
    this.#request = request;
    this.#response = responseTo(request).then((response) => response.resume());
    // The request fails if the container exits before reading all input.
    this.#response.catch(() => undefined);
    this.#write({ type: "CONTAINER_ID", container_id: id });
  }

  static async open(
    client: AgentClient,
    agent: string,
    id: ContainerID,
    signal?: AbortSignal,
  ): Promise<ContainerInput> {
    const headers = {
      Accept: PROTOBUF,
      "Content-Type": "application/recordio",
      "Message-Content-Type": PROTOBUF,
    };
    return new ContainerInput(
      await client.open(agent, { method: "POST", path: "/api/v1", headers, signal }),
      id,
    );
  }

  get isClosed(): boolean {
    return this.#request.destroyed;
  }

  /** @returns false if the next write must wait for `drained` */
  type(data: Uint8Array): boolean {
    return this.#send({ type: "DATA", data: { type: "STDIN", data } });
  }

  drained(): Promise<void> {
    return firstEvent(this.#request, ["drain", "close"]);
  }

  resize(size: TerminalWindow): void {
    this.#send({ type: "CONTROL", control: { type: "TTY_INFO", tty_info: { window_size: size } } });
  }

  /** Ends the request, and resolves when the agent has passed everything on. @throws as `responseTo` does */
  async finish(): Promise<void> {
    this.#request.end();
    await this.#response;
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
