// `tepui logs`: prints a task's output, and with `-f` follows it until the task exits.
import { setTimeout as sleep } from "node:timers/promises";
import { Command } from "commander";
import type { SandboxAddress } from "../../../frameworks/sdk/index.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { isTerminal } from "../../../kernel/task-states.ts";
import { queryAgent } from "../../client/agents.ts";
import { clusterTarget } from "../../client/masters.ts";
import { fetchTasks, findTask } from "../../client/tasks.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { wholeNumber, withSettings } from "../../flags/settings.ts";
import { printNotice } from "../../output/terminal.ts";
import { FileFollower } from "./file-follower.ts";

const POLL_MS = 200;
/** Interval between checks of whether the task is still running. */
const STATE_POLL_MS = 1_000;

interface LogsFlags extends OperatorFlags {
  readonly follow?: boolean;
  readonly tail?: number;
  readonly stderr?: boolean;
  readonly raw?: boolean;
}

export function logsCommand(): Command {
  const command = new Command("logs")
    .description("Print a task's standard output and standard error.")
    .argument("<task>", "task ID or name, or a unique part of either");
  return withSettings(command, [
    { flags: "-f, --follow", description: "keep printing new output until the task exits" },
    {
      flags: "-n, --tail <lines>",
      description: "print only this many lines from the end",
      defaultText: "all",
      parse: wholeNumber(0, Number.MAX_SAFE_INTEGER),
    },
    { flags: "--stderr", description: "print only standard error" },
    { flags: "--raw", description: "do not escape control characters on a terminal" },
    ...operatorSettings.filter(({ flags }) => flags !== "--json"),
  ]).action(logs);
}

async function logs(taskName: string, flags: LogsFlags): Promise<void> {
  const task = findTask(taskName, await fetchTasks(clusterTarget(flags)));
  const { address } = task.agent;
  if (address === null)
    throw new Error(`the output of task ${task.id} is unavailable because its agent has left the cluster`);
  const isRaw = flags.raw === true;
  const files = [
    ...(flags.stderr === true ? [] : [new FileFollower("stdout", process.stdout, isRaw)]),
    new FileFollower("stderr", process.stderr, isRaw),
  ];
  const sandbox = { agent: address, path: task.sandbox };
  if (flags.tail !== undefined) for (const file of files) await file.skipTo(sandbox, flags.tail);
  if (flags.follow === true) await follow(sandbox, files, task.id);
  else {
    const found = await Promise.all(files.map((file) => file.copy(sandbox)));
    if (!found.includes(true))
      throw new Error(`the sandbox of task ${task.id} no longer exists on agent ${address}`);
  }
  for (const file of files) file.end();
}

/** Retries indefinitely while the agent is unreachable. */
async function follow(
  sandbox: SandboxAddress,
  files: readonly FileFollower[],
  taskId: string,
): Promise<void> {
  let isDisconnected = false;
  let nextCheckMs = 0;
  for (;;) {
    try {
      const isDue = performance.now() >= nextCheckMs;
      const isRunning = !isDue || (await isTaskActive(sandbox, taskId));
      if (isDue) nextCheckMs = performance.now() + STATE_POLL_MS;
      for (const file of files) await file.copy(sandbox);
      if (isDisconnected) printNotice("reconnected to the agent");
      isDisconnected = false;
      if (!isRunning) return;
    } catch (error) {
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
