// `tepui logs`: what a task has written, and with -f what it writes until it ends.
import { setTimeout as sleep } from "node:timers/promises";
import { Command } from "commander";
import type { SandboxAddress } from "../frameworks/sdk/index.ts";
import { isTerminal } from "../kernel/task-states.ts";
import { queryAgent } from "./client/agents.ts";
import { clusterTarget } from "./client/masters.ts";
import { type OperatorFlags, operatorSettings } from "./client/settings.ts";
import { clusterTasks, taskCalled } from "./cluster-tasks.ts";
import { CopiedFile } from "./copied-file.ts";
import { wholeNumber, withSettings } from "./settings.ts";
import { tell } from "./terminal.ts";

const POLL_MS = 200;
/** Between two looks at whether the task still runs. */
const LOOK_MS = 1_000;

interface LogsFlags extends OperatorFlags {
  readonly follow?: boolean;
  readonly tail?: number;
  readonly stderr?: boolean;
  readonly raw?: boolean;
}

export function logsCommand(): Command {
  const command = new Command("logs")
    .description("show what a task has written, from its first line on")
    .argument("<task>", "its id, its name, or a part of one that no other task has");
  return withSettings(command, [
    { flags: "-f, --follow", description: "go on with what it writes, until it ends" },
    {
      flags: "-n, --tail <lines>",
      description: "begin with the last lines",
      defaultText: "with the first",
      parse: wholeNumber(0, Number.MAX_SAFE_INTEGER),
    },
    { flags: "--stderr", description: "only what it wrote to standard error" },
    { flags: "--raw", description: "byte for byte on a terminal, too, where it can do what it likes" },
    ...operatorSettings.filter(({ flags }) => flags !== "--json"),
  ]).action(logs);
}

async function logs(which: string, flags: LogsFlags): Promise<void> {
  const task = taskCalled(which, await clusterTasks(clusterTarget(flags)));
  const { address } = task.agent;
  if (address === null)
    throw new Error(`the agent of ${task.id} has left the cluster, and its files with it`);
  const isRaw = flags.raw === true;
  const files = [
    ...(flags.stderr === true ? [] : [new CopiedFile("stdout", process.stdout, isRaw)]),
    new CopiedFile("stderr", process.stderr, isRaw),
  ];
  const sandbox = { agent: address, path: task.sandbox };
  if (flags.tail !== undefined) for (const file of files) await file.skipTo(sandbox, flags.tail);
  if (flags.follow === true) await follow(sandbox, files, task.id);
  else {
    const found = await Promise.all(files.map((file) => file.copy(sandbox)));
    if (!found.includes(true)) throw new Error(`the agent at ${address} has no files of ${task.id} any more`);
  }
  for (const file of files) file.end();
}

/** An agent that is away comes back, or somebody presses Ctrl-C. */
async function follow(sandbox: SandboxAddress, files: readonly CopiedFile[], taskId: string): Promise<void> {
  let isAway = false;
  let lookAtMs = 0;
  for (;;) {
    try {
      const isDue = performance.now() >= lookAtMs;
      const runs = !isDue || (await isThere(sandbox, taskId));
      if (isDue) lookAtMs = performance.now() + LOOK_MS;
      for (const file of files) await file.copy(sandbox);
      if (isAway) tell("the agent is back");
      isAway = false;
      if (!runs) return;
    } catch (error) {
      if (!isAway)
        tell(`the agent is away (${error instanceof Error ? error.message : error}), waiting for it`);
      isAway = true;
      lookAtMs = 0;
    }
    await sleep(POLL_MS);
  }
}

/** Whether the agent has the task and its end is not told yet. */
async function isThere({ agent, path }: SandboxAddress, taskId: string): Promise<boolean> {
  const { tasks, recovering } = (await queryAgent(agent, "/tepui/v1/agent/state")) as {
    readonly recovering: boolean;
    readonly tasks: readonly {
      readonly frameworkId: string;
      readonly taskId: string;
      readonly state: string;
    }[];
  };
  const framework = path.split("/")[2];
  const own = tasks.find((task) => task.taskId === taskId && task.frameworkId === framework);
  return recovering || (own !== undefined && !isTerminal(own.state));
}
