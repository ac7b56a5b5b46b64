// A file system call blocks for as long as the server is down, and Node has only a few threads for all such calls. So the
// agent never touches shared storage itself: each launch has a child process for that, which is killed after a timeout.
import { type ChildProcess, fork } from "node:child_process";
import type { Clock } from "../../../../kernel/ports.ts";
import { abandon } from "../../../programs/abandon.ts";
import { STORAGE_FILL_TIMEOUT_MS, STORAGE_TIMEOUT_MS } from "../../limits.ts";
import type { STORAGE_JOBS } from "./storage-jobs.ts";

const PROGRAM = new URL("./storage-main.ts", import.meta.url);

type Jobs = typeof STORAGE_JOBS;
type Response = { readonly value?: unknown; readonly error?: string };

export class StorageProcess {
  readonly #clock: Clock;
  #child: ChildProcess | undefined;
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts the process if necessary. Calls must not overlap. */
  async call<Name extends keyof Jobs>(name: Name, argument: Parameters<Jobs[Name]>[0]) {
    if (this.#isClosed) throw new Error("the launch was cancelled");
    if (this.#child === undefined) {
      this.#child = fork(PROGRAM, { cwd: "/", detached: true, execArgv: [], stdio: "ignore" });
      this.#child.on("error", () => undefined);
      // On a busy machine, the start must not count as the server's delay.
      await this.#send(this.#child, { name: "start", argument: null }, STORAGE_FILL_TIMEOUT_MS);
    }
    const timeoutMs = name === "prepare" ? STORAGE_FILL_TIMEOUT_MS : STORAGE_TIMEOUT_MS;
    return (await this.#send(this.#child, { name, argument }, timeoutMs)) as Awaited<ReturnType<Jobs[Name]>>;
  }

  #send(child: ChildProcess, message: object, timeoutMs: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const finish = ({ value, error }: Response) => {
        timer.cancel();
        child.off("message", finish).off("exit", onExit).off("error", onExit);
        if (error === undefined) resolve(value);
        else reject(new Error(error));
      };
      const onExit = () => finish({ error: "the process that mounts it has exited" });
      const timer = this.#clock.after(timeoutMs, () =>
        finish({
          error: `no response within ${timeoutMs / 1_000} s. Check that the agent can reach the server`,
        }),
      );
      child.on("message", finish).on("exit", onExit).on("error", onExit).send(message);
    });
  }

  /** Kills the process with its children, and does not wait for them. */
  close(): void {
    this.#isClosed = true;
    if (this.#child !== undefined) abandon(this.#child);
  }
}
