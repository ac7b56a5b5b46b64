// Connects `tepui run` to the local standard streams. With -t, it attaches to the task's terminal, which survives agent
// restarts. Tasks without a terminal have no standard input, so with -i alone the task only keeps the container alive,
// and the command runs in a nested session. The task is killed when that session exits.
import type { Offer, TaskStatus } from "../../../frameworks/sdk/index.ts";
import { type SandboxAddress, sandboxAddress } from "../../../frameworks/sdk/tasks/task-request.ts";
import { AttachedTask } from "./attached-task.ts";
import { runInTerminal, type SessionFlags, sessionCommand } from "./exec.ts";

/** PID 1 of a container ignores SIGTERM unless it installs a handler. */
const KEEP_ALIVE_COMMAND = "trap 'exit 0' TERM; while :; do sleep 3600 & wait $!; done";

export class RunSession {
  readonly #args: readonly string[];
  readonly #flags: SessionFlags;
  #sandbox: SandboxAddress = { agent: "", path: "" };
  #session: Promise<number | null> | null = null;

  /** @param args if empty, the image's default command, or a shell if there is no image */
  constructor(args: readonly string[], flags: SessionFlags & { readonly image?: string }) {
    this.#args = args.length === 0 && (flags.image === undefined || flags.tty !== true) ? ["/bin/sh"] : args;
    this.#flags = flags;
  }

  /** The command line of the task itself. */
  get taskArgs(): readonly string[] {
    return this.#flags.tty === true ? this.#args : [KEEP_ALIVE_COMMAND];
  }

  get hasStarted(): boolean {
    return this.#session !== null;
  }

  launched(taskId: string, offer: Offer): void {
    this.#sandbox = sandboxAddress(offer, taskId) ?? this.#sandbox;
  }

  /** @param end called when the session exits, to kill the task */
  update({ state, container_status }: TaskStatus, end: () => void): void {
    const container = container_status?.container_id?.value;
    if (state !== "TASK_RUNNING" || container === undefined || this.#session !== null) return;
    this.#session = this.#flags.tty === true ? this.#attach(container) : this.#enter(container);
    this.#session.then(end, end);
  }

  /** The session's exit code, or null if the task's exit code applies. */
  async code(): Promise<number | null> {
    return await this.#session;
  }

  async #attach(container: string): Promise<null> {
    const { interactive = false } = this.#flags;
    const target = { sandbox: this.#sandbox, containers: [container] };
    await new AttachedTask({ ...target, fromStart: true, hasInput: interactive, detachKeys: null }).attach();
    return null;
  }

  #enter(container: string): Promise<number> {
    const [only = "", ...others] = this.#args;
    const args = others.length === 0 ? ["/bin/sh", "-c", only] : this.#args;
    return runInTerminal(this.#sandbox.agent, [container], sessionCommand(args), this.#flags);
  }
}
