// `tepui attach`: attaches to a running task's terminal, like `docker attach`.
import { Command } from "commander";
import { EXIT, shellCodeOfStatus } from "../host/exit-codes.ts";
import { AttachedTask } from "./attached-task.ts";
import { clusterTarget } from "./client/masters.ts";
import { type OperatorFlags, operatorSettings } from "./client/settings.ts";
import { type ClusterTask, clusterTasks, taskCalled } from "./cluster-tasks.ts";
import { KeyWatch, readKeys } from "./detach-keys.ts";
import { checked, withSettings } from "./settings.ts";
import { tellBetween } from "./terminal.ts";

interface AttachFlags extends OperatorFlags {
  readonly stdin: boolean;
  readonly detachKeys: string;
}

export function attachCommand(): Command {
  const command = new Command("attach")
    .description("Attach to the terminal or output of a running task. Exits with the task's exit code.")
    .argument("<task>", "task ID or name, or a unique part of either")
    .addHelpText(
      "after",
      "\nA task without a terminal takes no input. Ctrl-C detaches and leaves the task running.",
    );
  return withSettings(command, [
    { flags: "--no-stdin", description: "do not forward standard input" },
    {
      flags: "--detach-keys <keys>",
      description: "key sequence that detaches without stopping the task",
      default: "ctrl-p,ctrl-q",
      parse: (text) => checked(text, readKeys),
    },
    ...operatorSettings.filter(({ flags }) => flags !== "--json"),
  ]).action(attach);
}

async function attach(which: string, flags: AttachFlags): Promise<void> {
  const task = taskCalled(which, await clusterTasks(clusterTarget(flags)));
  if (task.isOver) throw new Error(`task ${task.id} is no longer running (${task.state})`);
  if (task.agent.address === null) throw new Error(`the agent of task ${task.id} is not registered`);
  if (task.containers.length === 0) throw new Error(`task ${task.id} has no container yet (${task.state})`);
  const hasInput = task.hasTerminal && flags.stdin;
  if (hasInput && !process.stdin.isTTY)
    throw new Error(
      "standard input is not a terminal; use --no-stdin to only watch, or tepui exec -i to pipe input",
    );
  const end = await new AttachedTask({
    sandbox: { agent: task.agent.address, path: task.sandbox },
    containers: task.containers,
    fromStart: false,
    hasInput,
    leaving: new KeyWatch(readKeys(flags.detachKeys)),
  }).join();
  if (end.how === "left") tellBetween(`detached; ${task.id} is still running`);
  else process.exitCode = end.status === null ? await codeOf(task, flags) : shellCodeOfStatus(end.status);
}

/** Derives the exit code from the task's state when the agent did not report an exit status. */
async function codeOf({ id, framework }: ClusterTask, flags: AttachFlags): Promise<number> {
  const tasks = await clusterTasks(clusterTarget(flags));
  const state = tasks.find((task) => task.id === id && task.framework.id === framework.id)?.state;
  return state === "TASK_FINISHED" ? EXIT.done : EXIT.failed;
}
