// A lab process in its host's namespace, with its output in a log file.
import { type ChildProcess, spawn } from "node:child_process";
import { createWriteStream } from "node:fs";
import { readFile } from "node:fs/promises";
import { eventually } from "../support/cluster.ts";

/** The grace period before SIGKILL. */
const END_TIMEOUT_MS = 15_000;

export interface MemberPlan {
  readonly host: string;
  /** The command line, including the prefix that enters the namespace. */
  readonly command: readonly string[];
  /** File that its output is appended to. */
  readonly log: string;
}

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export class Member {
  readonly host: string;
  readonly #plan: MemberPlan;
  readonly #exits: Exit[] = [];
  readonly #messages: ((message: unknown) => void)[] = [];
  #child: ChildProcess | undefined;

  constructor(plan: MemberPlan) {
    this.host = plan.host;
    this.#plan = plan;
  }

  isUp(): boolean {
    return this.#child !== undefined;
  }

  /** The IPC channel lets the child detect the parent's exit. */
  start(): void {
    const [program = "", ...args] = this.#plan.command;
    const environment = Object.entries(process.env).filter(([name]) => !name.startsWith("TEPUI_"));
    const child = spawn(program, args, {
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      detached: true,
      env: Object.fromEntries(environment),
    });
    this.#child = child;
    const log = createWriteStream(this.#plan.log, { flags: "a" });
    child.stdout?.pipe(log, { end: false });
    child.stderr?.pipe(log, { end: false });
    child.once("close", () => log.end());
    child.on("message", (message) => {
      for (const handler of this.#messages) handler(message);
    });
    child.once("error", () => this.#ended({ code: null, signal: null }));
    child.once("exit", (code, signal) => this.#ended({ code, signal }));
  }

  onMessage(handler: (message: unknown) => void): void {
    this.#messages.push(handler);
  }

  send(message: object): void {
    this.#child?.send(message);
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  /** Returns all exits so far, oldest first. */
  exits(): readonly Exit[] {
    return this.#exits;
  }

  /** Waits for the process to exit. */
  async waitForExit(timeoutMs: number = END_TIMEOUT_MS): Promise<Exit> {
    const child = this.#child;
    if (child !== undefined) {
      await eventually(
        `${this.host} to exit`,
        () => this.#child !== child,
        timeoutMs,
        () => "",
      );
    }
    return this.#exits.at(-1) ?? { code: null, signal: null };
  }

  /** Sends a signal, then SIGKILL after the grace period. */
  async end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    child.kill(signal);
    const timer = setTimeout(() => child.kill("SIGKILL"), END_TIMEOUT_MS);
    await this.waitForExit(2 * END_TIMEOUT_MS);
    clearTimeout(timer);
  }

  output(): Promise<string> {
    return readFile(this.#plan.log, "utf8");
  }

  #ended(exit: Exit): void {
    this.#exits.push(exit);
    this.#child = undefined;
  }
}
