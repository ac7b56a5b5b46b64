// Streams a task's output from its agent to this process' stdout and stderr.
import type { Offer, SandboxAddress } from "../../../frameworks/sdk/index.ts";
import { formatAddress } from "../../../kernel/address.ts";
import { AgentUnreachableError } from "../../client/agents.ts";
import { TaskLogReader } from "../../client/task-log.ts";
import { printNotice } from "../../output/terminal.ts";
import { LogPrinter } from "./log-printer.ts";

const OUTPUT_POLL_MS = 200;

/** Follows the task's output while it runs, and copies the rest when it exits. */
export class TaskOutput {
  private readonly taskId: string;
  private sandbox: SandboxAddress | undefined;
  private following: Promise<void> | undefined;
  private wake: () => void = () => undefined;
  private readonly finished = new AbortController();
  private readonly reader: TaskLogReader;
  /** The last connection error, or null if the agent responded. */
  private connectionError: string | null = null;

  /** @param hasTerminal if true, stdout is skipped because the attached terminal shows it */
  constructor(taskId: string, hasTerminal = false) {
    this.taskId = taskId;
    const stream = hasTerminal ? "stderr" : undefined;
    this.reader = new TaskLogReader({ stream, isFromStart: true }, new LogPrinter({ raw: true }));
  }

  start(frameworkId: string, offer: Offer): void {
    const address = offer.url?.address;
    if (address === undefined) return;
    this.sandbox = {
      agent: formatAddress({ host: address.ip ?? address.hostname ?? offer.hostname, port: address.port }),
      path: `/frameworks/${frameworkId}/executors/${this.taskId}/runs/latest`,
    };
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
    this.wake();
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
      if (!signal.aborted) await this.sleep();
    }
  }

  private sleep(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, OUTPUT_POLL_MS);
      this.wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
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
