// `tepui service logs`: prints the output of all instances of a service, including those that start later.
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import { absolutePath } from "../frameworks/services/definitions/index.ts";
import { FRAMEWORK } from "./client/jobs.ts";
import { clusterTarget } from "./client/masters.ts";
import { type ServiceFlags, serviceSettings } from "./client/settings.ts";
import { type ClusterTask, clusterTasks } from "./cluster-tasks.ts";
import { copyFile, NoFile, startOfTail } from "./sandbox-file.ts";
import { type Setting, wholeNumber, withSettings } from "./settings.ts";
import { ShownText } from "./shown-output.ts";
import { print } from "./terminal.ts";

const POLL_MS = 500;
const ANSWER_SECONDS = 10;

export const tailSetting: Setting = {
  flags: "--tail <lines>",
  description: "print only this many lines from the end of each task's output",
  defaultText: "all lines",
  parse: wholeNumber(0, Number.MAX_SAFE_INTEGER),
};

export interface LogsFlags extends ServiceFlags {
  readonly follow?: boolean;
  readonly tail?: number;
}

export function addLogs(parent: Command): void {
  withSettings(
    parent
      .command("logs")
      .description("print the output of a service's instances, or of the most recent one if none is running")
      .argument("<name>", "service name, such as shop/web")
      .action(logs),
    [
      {
        flags: "-f, --follow",
        description: "keep streaming output, including that of new instances, until Ctrl-C",
      },
      tailSetting,
      ...serviceSettings.filter(({ flags }) => !flags.startsWith("--services")),
    ],
  );
}

async function logs(name: string, flags: LogsFlags): Promise<void> {
  const id = absolutePath(name);
  await copyLogs(
    (tasks) => instancesOf(id, tasks),
    `no instances of ${id} found; see tepui service ls`,
    flags,
  );
}

export interface CopyFlags extends Pick<LogsFlags, "master" | "tail"> {
  /** Keeps streaming while this is, or returns, true. */
  readonly follow?: boolean | (() => boolean);
}

/** @param notFoundMessage the error if no task matches */
export async function copyLogs(
  tasksMeant: (tasks: readonly ClusterTask[]) => readonly ClusterTask[],
  nobody: string,
  flags: CopyFlags,
): Promise<void> {
  const output = new InstancesOutput();
  const files = new Map<string, InstanceFile>();
  for (;;) {
    const goesOn = typeof flags.follow === "function" ? flags.follow() : flags.follow === true;
    const tasks = tasksMeant(await clusterTasks(clusterTarget({ ...flags, timeout: ANSWER_SECONDS })));
    if (tasks.length === 0 && files.size === 0 && !goesOn) throw new Error(nobody);
    for (const task of tasks) {
      for (const file of ["stdout", "stderr"] as const) {
        const key = `${task.id} ${file}`;
        const known = files.get(key) ?? new InstanceFile(task, file, output);
        if (!files.has(key) && flags.tail !== undefined) await known.skipTo(flags.tail);
        files.set(key, known);
        await known.copy();
      }
    }
    if (!goesOn) return;
    await sleep(POLL_MS);
  }
}

/** Returns the active instances, or the most recent terminal one if there are none. */
export function instancesOf(id: string, tasks: readonly ClusterTask[]): readonly ClusterTask[] {
  const prefix = `${id.slice(1).replaceAll("/", "_")}.instance-`;
  const own = tasks.filter(
    ({ framework, id: taskId }) => framework.name === FRAMEWORK && taskId.startsWith(prefix),
  );
  const live = own.filter(({ isOver }) => !isOver);
  return live.length > 0 ? live : own.slice(0, 1);
}

/** Prints a header with the task id whenever the output switches to another task. */
class InstancesOutput {
  #writer = "";

  write(taskId: string, to: NodeJS.WriteStream, shown: string | Uint8Array): void {
    if (shown.length === 0) return;
    if (this.#writer !== taskId) print(`==> ${taskId} <==`, process.stderr);
    this.#writer = taskId;
    to.write(shown);
  }
}

class InstanceFile {
  readonly #task: ClusterTask;
  readonly #name: "stdout" | "stderr";
  readonly #output: InstancesOutput;
  readonly #text = new ShownText();
  #offset = 0;

  constructor(task: ClusterTask, name: "stdout" | "stderr", output: InstancesOutput) {
    this.#task = task;
    this.#name = name;
    this.#output = output;
  }

  async skipTo(lines: number): Promise<void> {
    await this.#read(async (sandbox) => {
      this.#offset = await startOfTail(sandbox, this.#name, lines);
    });
  }

  /** Copies the output written since the last call. */
  async copy(): Promise<void> {
    const to = process[this.#name];
    await this.#read(async (sandbox) => {
      await copyFile(sandbox, this.#name, this.#offset, (bytes) => {
        this.#output.write(this.#task.id, to, to.isTTY ? this.#text.take(bytes) : bytes);
        this.#offset += bytes.length;
      });
    });
  }

  /** Skips the files of removed agents, and files that do not exist. */
  async #read(
    work: (sandbox: { readonly agent: string; readonly path: string }) => Promise<void>,
  ): Promise<void> {
    const { agent, sandbox } = this.#task;
    if (agent.address === null) return;
    await work({ agent: agent.address, path: sandbox }).catch((error: unknown) => {
      if (!(error instanceof NoFile)) throw error;
    });
  }
}
