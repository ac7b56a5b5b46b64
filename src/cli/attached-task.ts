// A running task, joined with the terminal here: what it shows, and what is typed. When its agent is started again, it goes on from
// where it was cut off.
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
/** Of a line that is not at its end, such as a prompt, so much is looked for. Bytes. */
const LINE_BYTES_MAX = 4096;
const NEWLINE = 0x0a;
const CTRL_C = 0x03;
const NOT_FOUND = 404;
const RECOVERING = 503;

export interface AttachedOptions {
  readonly sandbox: SandboxAddress;
  /** The container and those around it, the outermost first. */
  readonly containers: readonly string[];
  /** All that it has shown before, too; else only the line that is not at its end. */
  readonly fromStart: boolean;
  readonly hasInput: boolean;
  /** Null: it is not left but by its end. */
  readonly leaving: KeyWatch | null;
}

export type AttachedEnd =
  /** @property status as of wait(2); null if that is not known */
  { readonly how: "ended"; readonly status: number | null } | { readonly how: "left" };

export class AttachedTask {
  readonly #options: AttachedOptions;
  /** Of the task's `stdout`: up to where it was shown. Null before anything was. */
  #offset: number | null;
  /** Null while the agent is away. */
  #input: ContainerInput | null = null;
  readonly #left = new AbortController();

  constructor(options: AttachedOptions) {
    this.#options = options;
    this.#offset = options.fromStart ? 0 : null;
  }

  /** @throws AgentError if it cannot be attached to */
  async join(): Promise<AttachedEnd> {
    const { stdin } = process;
    const { hasInput } = this.#options;
    const type = (typed: Uint8Array): void => this.#type(typed);
    // What is typed before somebody reads it waits.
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
        if (isAway) tellBetween("the agent is back");
        isAway = false;
        const status = exitStatus(sandbox.agent, id, this.#left.signal);
        if (await this.#show(answer, id)) return await this.#finish(await status);
      }
      if (!isAway && !this.#left.signal.aborted)
        tellBetween("the agent is away, waiting for it; Ctrl-C leaves");
      isAway = true;
      // Somebody may want to leave.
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

  /** @returns whether it has ended */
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

  /** What it has shown since it was cut off; at first, the line that is not at its end. */
  async #missed(begins: number): Promise<Uint8Array> {
    const from = this.#offset ?? Math.max(0, begins - LINE_BYTES_MAX);
    const bytes = await orNothing(bytesFrom(this.#options.sandbox, "stdout", from, begins - from));
    return this.#offset === null ? bytes.subarray(bytes.lastIndexOf(NEWLINE) + 1) : bytes;
  }

  /** A change of size makes programs that fill the screen draw it anew. */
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

  /** What is in the file and was not told. */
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
