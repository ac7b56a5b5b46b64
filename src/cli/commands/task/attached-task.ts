// Connects the local terminal to a running task's input and output. After an agent restart, the output resumes where it
// stopped.

import type { IncomingMessage } from "node:http";
import { Writable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { openAgentCall } from "../../../frameworks/sdk/agent/calls.ts";
import { AgentError } from "../../../frameworks/sdk/agent/client.ts";
import type { DetachKeyDetector } from "../../../frameworks/sdk/agent/detach-keys.ts";
import { ContainerInput, containerId, waitForExitStatus } from "../../../frameworks/sdk/agent/process-io.ts";
import type { SandboxAddress } from "../../../frameworks/sdk/index.ts";
import { agentClient } from "../../client/agents.ts";
import { AccessDeniedError } from "../../client/http.ts";
import { copyFile, FileNotFoundError, readRange } from "../../client/sandbox-file.ts";
import { printNoticeOnNewLine } from "../../output/terminal.ts";
import { copyOutput } from "./container-session.ts";
import { windowSize, withLocalTerminal } from "./local-terminal.ts";

const RETRY_MS = 200;
/** How far to search back for the start of an unfinished line, such as a prompt. */
const LINE_BYTES_MAX = 4096;
const NEWLINE = 0x0a;
const CTRL_C = 0x03;
const NOT_FOUND = 404;
const RECOVERING = 503;

export interface AttachOptions {
  readonly sandbox: SandboxAddress;
  /** The container's ID, preceded by its ancestors, outermost first. */
  readonly containers: readonly string[];
  /** Whether to replay all earlier output. Otherwise only the last, unfinished line is replayed. */
  readonly fromStart: boolean;
  readonly hasInput: boolean;
  /** Detects the detach keys. Null if the user cannot detach. */
  readonly detachKeys: DetachKeyDetector | null;
}

export type AttachResult =
  /** @property status as returned by wait(2); null if unknown */
  { readonly kind: "exited"; readonly status: number | null } | { readonly kind: "detached" };

export class AttachedTask {
  readonly #options: AttachOptions;
  /** How much of the task's `stdout` file has been printed. Null before the first output. */
  #offset: number | null;
  /** Null while the agent is unreachable. */
  #input: ContainerInput | null = null;
  readonly #client = agentClient();
  readonly #detached = new AbortController();

  constructor(options: AttachOptions) {
    this.#options = options;
    this.#offset = options.fromStart ? 0 : null;
  }

  /** @throws AgentError if the agent rejects the attach call */
  async attach(): Promise<AttachResult> {
    const { stdin } = process;
    const { hasInput } = this.#options;
    const onKeys = (keys: Uint8Array): void => this.#forwardInput(keys);
    // Input is buffered until the connection is open.
    if (hasInput) stdin.on("data", onKeys).pause();
    const terminal = {
      isRaw: hasInput && stdin.isTTY,
      resize: (window: Parameters<ContainerInput["resize"]>[0]) => this.#input?.resize(window),
    };
    try {
      return await withLocalTerminal(terminal, () => this.#follow());
    } finally {
      if (hasInput) stdin.off("data", onKeys).pause();
      this.#input?.close();
    }
  }

  async #follow(): Promise<AttachResult> {
    const { sandbox, containers } = this.#options;
    const id = containerId(containers);
    for (let isDisconnected = false; !this.#detached.signal.aborted; await sleep(RETRY_MS)) {
      const response = await this.#open(id);
      if (response === "exited") return await this.#finish(null);
      if (response !== "unreachable") {
        if (isDisconnected) printNoticeOnNewLine("reconnected to the agent");
        isDisconnected = false;
        const status = waitForExitStatus(this.#client, sandbox.agent, id, this.#detached.signal);
        if (await this.#streamOutput(response, id)) return await this.#finish(await status);
      }
      if (!isDisconnected && !this.#detached.signal.aborted)
        printNoticeOnNewLine("lost the connection to the agent, reconnecting; press Ctrl-C to detach");
      isDisconnected = true;
      // Keep reading input, so that the user can detach.
      if (this.#options.hasInput) process.stdin.resume();
    }
    return { kind: "detached" };
  }

  async #open(id: ReturnType<typeof containerId>): Promise<IncomingMessage | "exited" | "unreachable"> {
    try {
      const call = {
        type: "ATTACH_CONTAINER_OUTPUT",
        attach_container_output: { container_id: id },
      } as const;
      return await openAgentCall(this.#client, this.#options.sandbox.agent, call);
    } catch (error) {
      if (error instanceof AccessDeniedError) throw error;
      if (!(error instanceof AgentError)) return "unreachable";
      if (error.status === NOT_FOUND) return "exited";
      if (error.status === RECOVERING) return "unreachable";
      throw error;
    }
  }

  /** @returns whether the task has exited */
  async #streamOutput(response: IncomingMessage, id: ReturnType<typeof containerId>): Promise<boolean> {
    const streamOffset = Number(response.headers["tepui-output-begins"] ?? 0);
    const detach = (): void => void response.destroy();
    this.#detached.signal.addEventListener("abort", detach);
    try {
      process.stdout.write(await this.#readMissedOutput(streamOffset));
      this.#offset = streamOffset;
      if (this.#options.hasInput) {
        this.#input = await this.#openInput(id);
        process.stdin.resume();
      }
      const stdout = new Writable({
        // Queued output would not be counted yet when the stream ends, and would be read from the file again.
        highWaterMark: 0,
        write: (bytes: Uint8Array, _, done) => {
          this.#offset = (this.#offset ?? 0) + bytes.length;
          process.stdout.write(bytes, done);
        },
      });
      return (
        (await copyOutput(response, { stdout, stderr: process.stderr })) && !this.#detached.signal.aborted
      );
    } finally {
      this.#detached.signal.removeEventListener("abort", detach);
      this.#input?.close();
      this.#input = null;
    }
  }

  /** The output written while disconnected or, on the first connection, the unfinished last line. */
  async #readMissedOutput(streamOffset: number): Promise<Uint8Array> {
    const from = this.#offset ?? Math.max(0, streamOffset - LINE_BYTES_MAX);
    const bytes = await emptyIfMissing(readRange(this.#options.sandbox, "stdout", from, streamOffset - from));
    return this.#offset === null ? bytes.subarray(bytes.lastIndexOf(NEWLINE) + 1) : bytes;
  }

  /** Resizes the terminal twice, which makes full-screen programs redraw. */
  async #openInput(id: ReturnType<typeof containerId>): Promise<ContainerInput> {
    const input = await ContainerInput.open(this.#client, this.#options.sandbox.agent, id);
    const window = windowSize(process.stdout);
    if (!this.#options.fromStart) input.resize({ ...window, rows: window.rows + 1 });
    input.resize(window);
    return input;
  }

  #forwardInput(keys: Uint8Array): void {
    const input = this.#input;
    const { rest, shouldDetach } = this.#options.detachKeys?.take(keys) ?? {
      rest: keys,
      shouldDetach: false,
    };
    if (shouldDetach || (input === null && keys.includes(CTRL_C))) this.#detached.abort();
    else if (input !== null && rest.length > 0 && !input.type(rest)) {
      process.stdin.pause();
      void input.drained().then(() => process.stdin.resume());
    }
  }

  /** Prints any output that is in the file but was not streamed. */
  async #finish(status: number | null): Promise<AttachResult> {
    const show = async (bytes: Uint8Array): Promise<void> => void process.stdout.write(bytes);
    if (this.#offset !== null) {
      await emptyIfMissing(copyFile(this.#options.sandbox, "stdout", this.#offset, show).then(() => EMPTY));
    }
    return { kind: "exited", status };
  }
}

const EMPTY = new Uint8Array(0);

async function emptyIfMissing(bytes: Promise<Uint8Array>): Promise<Uint8Array> {
  return await bytes.catch((error: unknown) => {
    if (error instanceof FileNotFoundError) return EMPTY;
    throw error;
  });
}
