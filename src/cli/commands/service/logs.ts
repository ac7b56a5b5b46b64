// `tepui service logs`: prints the output of all instances of a service, including those that start later.
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import { absolutePath } from "../../../frameworks/services/definitions/index.ts";
import { clusterTarget } from "../../client/masters.ts";
import { copyFile, FileNotFoundError, startOfTail } from "../../client/sandbox-file.ts";
import { SERVICES_FRAMEWORK } from "../../client/services.ts";
import { type ClusterTask, fetchTasks } from "../../client/tasks.ts";
import { type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { OutputSanitizer } from "../../output/sanitize.ts";
import { print } from "../../output/terminal.ts";

const POLL_MS = 500;
const TIMEOUT_SECONDS = 10;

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
  selectTasks: (tasks: readonly ClusterTask[]) => readonly ClusterTask[],
  notFoundMessage: string,
  flags: CopyFlags,
): Promise<void> {
  const output = new InstancesOutput();
  const files = new Map<string, InstanceFile>();
  for (;;) {
    const isFollowing = typeof flags.follow === "function" ? flags.follow() : flags.follow === true;
    const tasks = selectTasks(await fetchTasks(clusterTarget({ ...flags, timeout: TIMEOUT_SECONDS })));
    if (tasks.length === 0 && files.size === 0 && !isFollowing) throw new Error(notFoundMessage);
    for (const task of tasks) {
      for (const file of ["stdout", "stderr"] as const) {
        const key = `${task.id} ${file}`;
        const instanceFile = files.get(key) ?? new InstanceFile(task, file, output);
        if (!files.has(key) && flags.tail !== undefined) await instanceFile.skipTo(flags.tail);
        files.set(key, instanceFile);
        await instanceFile.copy();
      }
    }
    if (!isFollowing) return;
    await sleep(POLL_MS);
  }
}

/** Returns the active instances, or the most recent terminal one if there are none. */
export function instancesOf(id: string, tasks: readonly ClusterTask[]): readonly ClusterTask[] {
  const prefix = `${id.slice(1).replaceAll("/", "_")}.instance-`;
  const instances = tasks.filter(
    ({ framework, id: taskId }) => framework.name === SERVICES_FRAMEWORK && taskId.startsWith(prefix),
  );
  const live = instances.filter(({ isOver }) => !isOver);
  return live.length > 0 ? live : instances.slice(0, 1);
}

/** Prints a header with the task id whenever the output switches to another task. */
class InstancesOutput {
  #lastTaskId = "";

  write(taskId: string, stream: NodeJS.WriteStream, chunk: string | Uint8Array): void {
    if (chunk.length === 0) return;
    if (this.#lastTaskId !== taskId) print(`==> ${taskId} <==`, process.stderr);
    this.#lastTaskId = taskId;
    stream.write(chunk);
  }
}

class InstanceFile {
  readonly #task: ClusterTask;
  readonly #name: "stdout" | "stderr";
  readonly #output: InstancesOutput;
  readonly #text = new OutputSanitizer();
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
    const stream = process[this.#name];
    await this.#read(async (sandbox) => {
      await copyFile(sandbox, this.#name, this.#offset, (bytes) => {
        this.#output.write(this.#task.id, stream, stream.isTTY ? this.#text.write(bytes) : bytes);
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
      if (!(error instanceof FileNotFoundError)) throw error;
    });
  }
}
