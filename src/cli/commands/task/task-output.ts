// Streams a task's output from its agent to this process' stdout and stderr.
import { setTimeout as sleep } from "node:timers/promises";
import type { Offer } from "../../../frameworks/sdk/index.ts";
import { type SandboxAddress, sandboxAddress } from "../../../frameworks/sdk/tasks/task-request.ts";
import { AgentUnreachableError } from "../../client/agents.ts";
import { TaskLogReader } from "../../client/task-log.ts";
import { printNotice } from "../../output/terminal.ts";
import { LogPrinter } from "./log-printer.ts";

const OUTPUT_POLL_MS = 200;

/** Follows the task's output while it runs, and copies the rest when it exits. */
export class TaskOutput {
  private sandbox: SandboxAddress | undefined;
  private following: Promise<void> | undefined;
  private readonly finished = new AbortController();
  private readonly reader: TaskLogReader;
  /** The last connection error, or null if the agent responded. */
  private connectionError: string | null = null;

  /** @param hasTerminal if true, stdout is skipped because the attached terminal shows it */
  constructor(hasTerminal = false) {
    const stream = hasTerminal ? "stderr" : undefined;
    this.reader = new TaskLogReader({ stream, isFromStart: true }, new LogPrinter({ raw: true }));
  }

  start(taskId: string, offer: Offer): void {
    this.sandbox = sandboxAddress(offer, taskId);
  }

  /** Call if the launch was refused. */
  pause(): void {
    this.sandbox = undefined;
  }

  follow(): void {
    this.following ??= this.poll();
  }

  stop(): void {
    this.finished.abort();
  }

  async finish(): Promise<void> {
    this.stop();
    await this.following;
    await this.copy();
    if (this.connectionError === null) return;
    printNotice(
      `cannot fetch the task's output: its agent is not reachable from this machine (${this.connectionError})`,
    );
  }

  /** Copies run sequentially so that no output is duplicated. */
  private async poll(): Promise<void> {
    const { signal } = this.finished;
    while (!signal.aborted) {
      await this.copy(signal);
      await sleep(OUTPUT_POLL_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  private async copy(followUntil?: AbortSignal): Promise<void> {
    if (this.sandbox === undefined) return;
    try {
      await this.reader.copy(this.sandbox, followUntil);
      this.connectionError = null;
    } catch (error) {
      // The agent is unreachable. The next poll or `finish` copies the rest.
      const cause = error instanceof AgentUnreachableError ? error.cause : error;
      this.connectionError = cause instanceof Error && "code" in cause ? cause.message : null;
    }
  }
}
