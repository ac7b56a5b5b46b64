// `tepui logs`: prints a task's output, and with `-f` follows it until the task exits.

import { setTimeout as sleep } from "node:timers/promises";
import { Command } from "commander";
import type { SandboxAddress } from "../../../frameworks/sdk/index.ts";
import { qualifyPath } from "../../../host/definitions/namespace-scope.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { isTerminal } from "../../../kernel/task-states.ts";
import { queryAgent } from "../../client/agents.ts";
import { AccessDeniedError } from "../../client/http.ts";
import { clusterTarget } from "../../client/masters.ts";
import { assertNotPod } from "../../client/pod-tasks.ts";
import { TaskLogReader } from "../../client/task-log.ts";
import {
  type ClusterTask,
  displayName,
  fetchTaskListing,
  findReachableTask,
  findTask,
  matchTasks,
} from "../../client/tasks.ts";
import { type OperatorFlags, plainSettings } from "../../flags/client-settings.ts";
import { type LogFlags, timeSettings } from "../../flags/log-flags.ts";
import { type NamespaceFlags, withNamespace } from "../../flags/namespace-scope.ts";
import { wholeNumber, withSettings } from "../../flags/settings.ts";
import { printNotice } from "../../output/terminal.ts";
import { LogPrinter } from "./log-printer.ts";

const POLL_MS = 200;
/** Interval between checks of whether the task is still running. */
const STATE_POLL_MS = 1_000;

interface LogsFlags extends OperatorFlags, LogFlags, NamespaceFlags {
  readonly follow?: boolean;
  readonly stderr?: boolean;
  readonly raw?: boolean;
  readonly access?: boolean;
}

export function logsCommand(): Command {
  const command = new Command("logs")
    .description(
      "Print the standard output and standard error of a task, or of all tasks of a service or job.",
    )
    .argument("<task>", "task ID or name, a unique part of either, or the name of a service or job")
    .option("--access", "print the requests that the HTTP ingress has routed to the service instead");
  return withNamespace(
    withSettings(command, [
      { flags: "-f, --follow", description: "keep printing new output until the tasks exit" },
      {
        flags: "-n, --tail <lines>",
        description: "print only this many lines from the end of each stream",
        defaultText: "all",
        parse: wholeNumber(0, Number.MAX_SAFE_INTEGER),
      },
      ...timeSettings,
      {
        flags: "-p, --previous",
        description: "print the output of the most recent terminated task with the same name",
      },
      { flags: "--stderr", description: "print only standard error" },
      { flags: "--raw", description: "do not escape control characters on a terminal" },
      ...plainSettings,
    ]),
  ).action(logs);
}

async function logs(taskName: string, flags: LogsFlags): Promise<void> {
  if (flags.access === true) {
    const { printAccessLog } = await import("../service/access-log.ts");
    return await printAccessLog(qualifyPath(taskName, flags), flags);
  }
  const tasks = await fetchCandidates(taskName, flags);
  const selection = { ...flags, stream: flags.stderr === true ? ("stderr" as const) : undefined };
  const matches = matchTasks(taskName, tasks);
  if (flags.previous !== true && matches.length > 1) {
    // It loads much of the jobs framework, which the output of one task does not need.
    const { copyWorkloadLogs } = await import("./workload-logs.ts");
    if (await copyWorkloadLogs(taskName, matches, selection)) return;
  }
  const task =
    flags.previous === true ? findPreviousTask(taskName, tasks) : findReachableTask(taskName, tasks);
  assertNotPod(task, "logs");
  const { address } = task.agent;
  if (address === null)
    throw new Error(`the output of task ${task.id} is unavailable because its agent has left the cluster`);
  const printer = new LogPrinter(flags);
  const reader = new TaskLogReader(selection, printer);
  const sandbox = { agent: address, path: task.sandbox };
  if (flags.follow === true) await follow(sandbox, reader, task.id);
  else if (!(await reader.copy(sandbox)))
    throw new Error(
      `the sandbox of task ${task.id} no longer exists on agent ${address}, which removes sandboxes after a week, or earlier if it needs the room`,
    );
  printer.end();
}

/** The masters may have dropped some or all of a finished job's tasks. */
async function fetchCandidates(query: string, flags: LogsFlags): Promise<readonly ClusterTask[]> {
  const { tasks, hasJobs } = await fetchTaskListing(clusterTarget(flags));
  const isFound = ({ id, isOver }: ClusterTask) => id === query || !isOver;
  const isOfOtherFramework = matchTasks(query, tasks).some(({ framework }) => framework.name !== "jobs");
  if (!hasJobs || isOfOtherFramework || matchTasks(query, tasks, { isExact: true }).some(isFound))
    return tasks;
  const { withRecordedTasks } = await import("./recorded-tasks.ts");
  return await withRecordedTasks(query, tasks, flags);
}

/**
 * Returns the most recent terminated task with the same name and framework. For the ID of a terminated task, returns
 * the one before it.
 */
export function findPreviousTask(query: string, tasks: readonly ClusterTask[]): ClusterTask {
  const task = findNamesake(query, tasks);
  const terminated = tasks.filter((other) => other.isOver && nameOf(other) === nameOf(task));
  const previous = terminated[task.id === query ? terminated.indexOf(task) + 1 : 0];
  if (previous === undefined)
    throw new Error(
      `no previous task named "${displayName(task, task.framework.name)}" found; see tepui ps -a`,
    );
  return previous;
}

/** Like findTask, but the query may match several tasks of one name. */
function findNamesake(query: string, tasks: readonly ClusterTask[]): ClusterTask {
  try {
    return findTask(query, tasks);
  } catch {
    return findTask(query, [...new Map(tasks.map((task) => [nameOf(task), task])).values()]);
  }
}

function nameOf({ framework, name }: ClusterTask): string {
  return `${framework.id}/${name}`;
}

/** Retries indefinitely while the agent is unreachable. */
async function follow(sandbox: SandboxAddress, reader: TaskLogReader, taskId: string): Promise<void> {
  let isDisconnected = false;
  let nextCheckMs = 0;
  for (;;) {
    try {
      const isDue = performance.now() >= nextCheckMs;
      const isRunning = !isDue || (await isTaskActive(sandbox, taskId));
      if (isDue) nextCheckMs = performance.now() + STATE_POLL_MS;
      await reader.copy(sandbox);
      if (isDisconnected) printNotice("reconnected to the agent");
      isDisconnected = false;
      if (!isRunning) return;
    } catch (error) {
      if (error instanceof AccessDeniedError) throw error;
      if (!isDisconnected)
        printNotice(`lost the connection to the agent (${errorMessage(error)}), reconnecting`);
      isDisconnected = true;
      nextCheckMs = 0;
    }
    await sleep(POLL_MS);
  }
}

/** Whether the agent has the task in a non-terminal state, or is still recovering. */
async function isTaskActive({ agent, path }: SandboxAddress, taskId: string): Promise<boolean> {
  const { tasks, recovering } = (await queryAgent(agent, "/tepui/v1/agent/state")) as {
    readonly recovering: boolean;
    readonly tasks: readonly {
      readonly frameworkId: string;
      readonly taskId: string;
      readonly state: string;
    }[];
  };
  const framework = path.split("/")[2];
  const agentTask = tasks.find((task) => task.taskId === taskId && task.frameworkId === framework);
  return recovering || (agentTask !== undefined && !isTerminal(agentTask.state));
}
