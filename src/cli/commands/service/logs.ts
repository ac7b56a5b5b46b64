// `tepui service logs`: prints the output of all instances of a service, including those that start later.

import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import { absolutePath } from "../../../frameworks/shared/definitions/paths.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { AccessDeniedError } from "../../client/http.ts";
import { clusterTarget } from "../../client/masters.ts";
import { SERVICES_FRAMEWORK } from "../../client/services.ts";
import { type LogSelection, TaskLogReader } from "../../client/task-log.ts";
import { type ClusterTask, fetchTasks } from "../../client/tasks.ts";
import { type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { type LogFlags, timeSettings } from "../../flags/log-flags.ts";
import { type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { print, printNotice } from "../../output/terminal.ts";
import { LogPrinter, type PrintOptions } from "../task/log-printer.ts";
import { TaskVersions } from "./task-versions.ts";

const POLL_MS = 500;
const TIMEOUT_SECONDS = 10;
/** How long after a crash an instance is still printed along with the running ones. */
const RECENT_CRASH_MS = 3_600_000;
/** A container's last output can reach its file just after its exit, so a terminated task is read again. */
const FINAL_READS = 2;

export const tailSetting: Setting = {
  flags: "--tail <lines>",
  description: "print only this many lines from the end of each task's stdout and stderr",
  defaultText: "all lines",
  parse: wholeNumber(0, Number.MAX_SAFE_INTEGER),
};

export interface LogsFlags extends ServiceFlags, LogFlags {
  readonly follow?: boolean;
  readonly access?: boolean;
}

export function addLogs(parent: Command): void {
  withSettings(
    parent
      .command("logs")
      .description(
        "print the output of a service's running instances and of the one that crashed most recently",
      )
      .argument("<name>", "service name, such as shop/web")
      .option("--canary", "print only the output of the canaries")
      .option("--access", "print the requests that the HTTP ingress has routed to the service instead")
      .action(logs),
    [
      {
        flags: "-f, --follow",
        description: "keep streaming output, including that of new instances, until Ctrl-C",
      },
      tailSetting,
      ...timeSettings,
      {
        flags: "-p, --previous",
        description: "print only the output of the most recent terminated instance",
      },
      ...serviceSettings.filter(({ flags }) => !flags.startsWith("--services")),
    ],
  );
}

async function logs(name: string, flags: LogsFlags & { readonly canary?: boolean }): Promise<void> {
  if (flags.access === true) return await (await import("./access-log.ts")).printAccessLog(name, flags);
  const id = absolutePath(name);
  const which = flags.previous === true ? "terminated instances" : "instances";
  const select =
    flags.previous === true
      ? (tasks: readonly ClusterTask[]) => previousInstance(id, tasks)
      : followInstances(id);
  const versions = new TaskVersions(id, flags.master);
  const selectByVersion: SelectTasks = async (tasks) => {
    await versions.learn(allInstances(id, tasks));
    if (flags.canary !== true) return await select(tasks);
    if (!versions.hasCanaries) throw new Error(`${id} has no canaries; see tepui service show ${id}`);
    return await select(tasks.filter((task) => versions.of(task.id) === "canary"));
  };
  await copyLogs(selectByVersion, `no ${which} of ${id} found; see tepui service ls`, {
    ...flags,
    labelOf: (taskId) => versions.of(taskId),
  });
}

export interface CopyFlags extends Pick<LogsFlags, "master">, LogFlags, LogSelection {
  /** Keeps streaming while this is, or returns, true. */
  readonly follow?: boolean | (() => boolean);
  /** Follows the task ID in its header. */
  readonly labelOf?: (taskId: string) => string | undefined;
}

type SelectTasks = (
  tasks: readonly ClusterTask[],
) => readonly ClusterTask[] | Promise<readonly ClusterTask[]>;

/** @param notFoundMessage the error if no task matches */
export async function copyLogs(
  selectTasks: SelectTasks,
  notFoundMessage: string,
  flags: CopyFlags,
): Promise<void> {
  const printHeader = headerPrinter(flags);
  const logs = new Map<string, InstanceLog>();
  // A task that starts later is printed in full.
  for (let selection = flags; ; selection = { ...flags, tail: undefined }) {
    const isFollowing = typeof flags.follow === "function" ? flags.follow() : flags.follow === true;
    const tasks = await selectTasks(await fetchTasks(clusterTarget({ ...flags, timeout: TIMEOUT_SECONDS })));
    if (tasks.length === 0 && logs.size === 0 && !isFollowing) throw new Error(notFoundMessage);
    for (const task of tasks) {
      const log = logs.get(task.id) ?? new InstanceLog(selection, () => printHeader(task.id));
      logs.set(task.id, log);
      // An unreachable agent must not hide the output of the tasks on other agents.
      await log.copy(task, isFollowing || tasks.length > 1);
    }
    if (!isFollowing) return assertComplete(tasks, logs);
    await sleep(POLL_MS);
  }
}

/** Beside running tasks, a crashed one does not count, because its agent may be gone. */
function assertComplete(tasks: readonly ClusterTask[], logs: ReadonlyMap<string, InstanceLog>): void {
  const live = tasks.filter(({ isOver }) => !isOver);
  const missing = (live.length > 0 ? live : tasks).filter(({ id }) => logs.get(id)?.isFailing);
  if (missing.length > 0)
    throw new Error(`the output of ${missing.length} of ${tasks.length} tasks is missing`);
}

/** Running instances first, then newest first. */
function allInstances(id: string, tasks: readonly ClusterTask[]): readonly ClusterTask[] {
  const prefix = `${id.slice(1).replaceAll("/", "_")}.instance-`;
  return tasks.filter(
    ({ framework, id: taskId }) => framework.name === SERVICES_FRAMEWORK && taskId.startsWith(prefix),
  );
}

function previousInstance(id: string, tasks: readonly ClusterTask[]): readonly ClusterTask[] {
  return allInstances(id, tasks)
    .filter(({ isOver }) => isOver)
    .slice(0, 1);
}

/**
 * Returns the instance that crashed most recently, if that was recent, and the active instances. If there are none,
 * returns the most recent terminal instance.
 */
export function instancesOf(
  id: string,
  tasks: readonly ClusterTask[],
  nowMs = Date.now(),
): readonly ClusterTask[] {
  const instances = allInstances(id, tasks);
  const live = instances.filter(({ isOver }) => !isOver);
  const crashed = instances.find(
    (each) => hasCrashed(each) && nowMs - Date.parse(each.since ?? "") < RECENT_CRASH_MS,
  );
  if (live.length === 0) return crashed === undefined ? instances.slice(0, 1) : [crashed];
  return crashed === undefined ? live : [crashed, ...live];
}

/** An old instance that handles SIGTERM may exit with any state, and a failed health check ends in a kill. */
function hasCrashed({ isOver, state, killCause }: ClusterTask): boolean {
  if (killCause !== undefined) return killCause === "health-check" || killCause === "out-of-memory";
  return isOver && state !== "TASK_KILLED";
}

/** Selects `instancesOf` at first, and then also every later instance, even one that exits between two polls. */
function followInstances(id: string): SelectTasks {
  let omitted: ReadonlySet<string> | undefined;
  return (tasks) => {
    const instances = allInstances(id, tasks);
    if (omitted === undefined) {
      const selected = new Set(instancesOf(id, tasks));
      omitted = new Set(instances.filter((task) => !selected.has(task)).map((task) => task.id));
    }
    return instances.filter((task) => !omitted?.has(task.id)).toReversed();
  };
}

/** Returns a function that prints a header with the task ID whenever the output switches to another task. */
function headerPrinter({ labelOf }: CopyFlags): (taskId: string) => void {
  let lastTaskId = "";
  return (taskId) => {
    const label = labelOf?.(taskId);
    if (lastTaskId !== taskId)
      print(`==> ${taskId}${label === undefined ? "" : ` (${label})`} <==`, process.stderr);
    lastTaskId = taskId;
  };
}

export class InstanceLog {
  readonly #reader: TaskLogReader;
  #finalReads = 0;
  isFailing = false;
  /** The task has ended, and has no sandbox. */
  isUnavailable = false;

  constructor(flags: LogFlags & PrintOptions, beforeWrite: () => void) {
    this.#reader = new TaskLogReader(flags, new LogPrinter({ ...flags, beforeWrite }));
  }

  get hasEnded(): boolean {
    return this.#finalReads >= FINAL_READS;
  }

  /**
   * Copies the output written since the last call.
   * @param mayFail print a notice instead of throwing if the agent is unreachable
   */
  async copy({ id, agent, sandbox, isOver, state }: ClusterTask, mayFail: boolean): Promise<void> {
    if (this.hasEnded) return;
    try {
      const exists =
        agent.address !== null && (await this.#reader.copy({ agent: agent.address, path: sandbox }));
      // A task in another state may never have had a sandbox.
      if (!exists && this.#finalReads === 0 && (state === "TASK_FINISHED" || state === "TASK_FAILED")) {
        const cause = agent.address === null ? "has left the cluster" : "has removed the sandbox";
        this.isUnavailable = true;
        printNotice(`the output of ${id} is unavailable because its agent ${cause}`);
      }
      this.isFailing = false;
      if (isOver) this.#finalReads += 1;
    } catch (error) {
      if (!mayFail || error instanceof AccessDeniedError) throw error;
      if (!this.isFailing) printNotice(`cannot read the output of ${id}: ${errorMessage(error)}`);
      this.isFailing = true;
    }
  }
}
