// Connects the local terminal to a running task's input and output. After an agent restart, the output resumes where it
// stopped.
import type { IncomingMessage } from "node:http";
import { Writable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { SandboxAddress } from "../frameworks/sdk/index.ts";
import { AgentError, openAgentCall } from "./client/agent-calls.ts";
import type { KeyWatch } from "./detach-keys.ts";
import { inOwnTerminal, windowOf } from "./own-terminal.ts";
import { bytesFrom, copyFile, NoFile } from "./sandbox-file.ts";
import { ContainerInput, containerId, copyOutput, exitStatus } from "./session.ts";
import { tellBetween } from "./terminal.ts";

const RETRY_MS = 200;
/** How far to search back for the start of an unfinished line, such as a prompt. */
const LINE_BYTES_MAX = 4096;
const NEWLINE = 0x0a;
const CTRL_C = 0x03;
const NOT_FOUND = 404;
const RECOVERING = 503;

export interface AttachedOptions {
  readonly sandbox: SandboxAddress;
  /** The container's ID, preceded by its ancestors, outermost first. */
  readonly containers: readonly string[];
  /** Whether to replay all earlier output. Otherwise only the last, unfinished line is replayed. */
  readonly fromStart: boolean;
  readonly hasInput: boolean;
  /** Detects the detach keys. Null if the user cannot detach. */
  readonly leaving: KeyWatch | null;
}

export type AttachedEnd =
  /** @property status as returned by wait(2); null if unknown */
  { readonly how: "ended"; readonly status: number | null } | { readonly how: "left" };

export class AttachedTask {
  readonly #options: AttachedOptions;
  /** How much of the task's `stdout` file has been printed. Null before the first output. */
  #offset: number | null;
  /** Null while the agent is unreachable. */
  #input: ContainerInput | null = null;
  readonly #left = new AbortController();

  constructor(options: AttachedOptions) {
    this.#options = options;
    this.#offset = options.fromStart ? 0 : null;
  }

  /** @throws AgentError if the agent rejects the attach call */
  async join(): Promise<AttachedEnd> {
    const { stdin } = process;
    const { hasInput } = this.#options;
    const type = (typed: Uint8Array): void => this.#type(typed);
    // Input is buffered until the connection is open.
    if (hasInput) stdin.on("data", type).pause();
    const terminal = {
      isRaw: hasInput && stdin.isTTY,
      resize: (window: Parameters<ContainerInput["resize"]>[0]) => this.#input?.resize(window),
    };
    try {
      return await inOwnTerminal(terminal, () => this.#follow());
    } finally {
      if (hasInput) stdin.off("data", type).pause();
      this.#input?.close();
    }
  }

  async #follow(): Promise<AttachedEnd> {
    const { sandbox, containers } = this.#options;
    const id = containerId(containers);
    for (let isAway = false; !this.#left.signal.aborted; await sleep(RETRY_MS)) {
      const answer = await this.#open(id);
      if (answer === "ended") return await this.#finish(null);
      if (answer !== "away") {
        if (isAway) tellBetween("reconnected to the agent");
        isAway = false;
        const status = exitStatus(sandbox.agent, id, this.#left.signal);
        if (await this.#show(answer, id)) return await this.#finish(await status);
      }
      if (!isAway && !this.#left.signal.aborted)
        tellBetween("lost the connection to the agent, reconnecting; press Ctrl-C to detach");
      isAway = true;
      // Keep reading input, so that the user can detach.
      if (this.#options.hasInput) process.stdin.resume();
    }
    return { how: "left" };
  }

  async #open(id: ReturnType<typeof containerId>): Promise<IncomingMessage | "ended" | "away"> {
    try {
      const call = {
        type: "ATTACH_CONTAINER_OUTPUT",
        attach_container_output: { container_id: id },
      } as const;
      return await openAgentCall(this.#options.sandbox.agent, call);
    } catch (error) {
      if (!(error instanceof AgentError)) return "away";
      if (error.status === NOT_FOUND) return "ended";
      if (error.status === RECOVERING) return "away";
      throw error;
    }
  }

  /** @returns whether the task has exited */
  async #show(answer: IncomingMessage, id: ReturnType<typeof containerId>): Promise<boolean> {
    const begins = Number(answer.headers["tepui-output-begins"] ?? 0);
    const leave = (): void => void answer.destroy();
    this.#left.signal.addEventListener("abort", leave);
    try {
      process.stdout.write(await this.#missed(begins));
      this.#offset = begins;
      if (this.#options.hasInput) {
        this.#input = await this.#keyboard(id);
        process.stdin.resume();
      }
      const stdout = new Writable({
        write: (bytes: Uint8Array, _, done) => {
          this.#offset = (this.#offset ?? 0) + bytes.length;
          process.stdout.write(bytes, done);
        },
      });
      return (await copyOutput(answer, { stdout, stderr: process.stderr })) && !this.#left.signal.aborted;
    } finally {
      this.#left.signal.removeEventListener("abort", leave);
      this.#input?.close();
      this.#input = null;
    }
  }

  /** The output written while disconnected or, on the first connection, the unfinished last line. */
  async #missed(begins: number): Promise<Uint8Array> {
    const from = this.#offset ?? Math.max(0, begins - LINE_BYTES_MAX);
    const bytes = await orNothing(bytesFrom(this.#options.sandbox, "stdout", from, begins - from));
    return this.#offset === null ? bytes.subarray(bytes.lastIndexOf(NEWLINE) + 1) : bytes;
  }

  /** Resizes the terminal twice, which makes full-screen programs redraw. */
  async #keyboard(id: ReturnType<typeof containerId>): Promise<ContainerInput> {
    const input = await ContainerInput.open(this.#options.sandbox.agent, id);
    const window = windowOf(process.stdout);
    if (!this.#options.fromStart) input.resize({ ...window, rows: window.rows + 1 });
    input.resize(window);
    return input;
  }

  #type(typed: Uint8Array): void {
    const input = this.#input;
    const { rest, isLeaving } = this.#options.leaving?.take(typed) ?? { rest: typed, isLeaving: false };
    if (isLeaving || (input === null && typed.includes(CTRL_C))) this.#left.abort();
    else if (input !== null && rest.length > 0 && !input.type(rest)) {
      process.stdin.pause();
      void input.drained().then(() => process.stdin.resume());
    }
  }

  /** Prints any output that is in the file but was not streamed. */
  async #finish(status: number | null): Promise<AttachedEnd> {
    const show = async (bytes: Uint8Array): Promise<void> => void process.stdout.write(bytes);
    if (this.#offset !== null) {
      await orNothing(copyFile(this.#options.sandbox, "stdout", this.#offset, show).then(() => NOTHING));
    }
    return { how: "ended", status };
  }
}

const NOTHING = new Uint8Array(0);

async function orNothing(work: Promise<Uint8Array>): Promise<Uint8Array> {
  return await work.catch((error: unknown) => {
    if (error instanceof NoFile) return NOTHING;
    throw error;
  });
}
