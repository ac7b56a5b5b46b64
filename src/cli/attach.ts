// `tepui attach`: the terminal of a running task, with the habits of docker's.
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
    .description("join the terminal of a running task, or see what it writes; ends with its exit code")
    .argument("<task>", "its id, its name, or a part of one that no other task has")
    .addHelpText(
      "after",
      "\nA task without a terminal takes no input. Ctrl-C detaches and leaves the task running.",
    );
  return withSettings(command, [
    { flags: "--no-stdin", description: "look on, and type nothing" },
    {
      flags: "--detach-keys <keys>",
      description: "what leaves the terminal without ending the task",
      default: "ctrl-p,ctrl-q",
      parse: (text) => checked(text, readKeys),
    },
    ...operatorSettings.filter(({ flags }) => flags !== "--json"),
  ]).action(attach);
}

async function attach(which: string, flags: AttachFlags): Promise<void> {
  const task = taskCalled(which, await clusterTasks(clusterTarget(flags)));
  if (task.isOver) throw new Error(`${task.id} does not run any more: it is ${task.state}`);
  if (task.agent.address === null) throw new Error(`the agent of ${task.id} is not there`);
  if (task.containers.length === 0) throw new Error(`${task.id} has no container yet: it is ${task.state}`);
  const hasInput = task.hasTerminal && flags.stdin;
  if (hasInput && !process.stdin.isTTY)
    throw new Error("this is no terminal: --no-stdin looks on, and tepui exec -i takes what is piped in");
  const end = await new AttachedTask({
    sandbox: { agent: task.agent.address, path: task.sandbox },
    containers: task.containers,
    fromStart: false,
    hasInput,
    leaving: new KeyWatch(readKeys(flags.detachKeys)),
  }).join();
  if (end.how === "left") tellBetween(`${task.id} runs on`);
  else process.exitCode = end.status === null ? await codeOf(task, flags) : shellCodeOfStatus(end.status);
}

/** Its agent did not say how it ended. */
async function codeOf({ id, framework }: ClusterTask, flags: AttachFlags): Promise<number> {
  const tasks = await clusterTasks(clusterTarget(flags));
  const state = tasks.find((task) => task.id === id && task.framework.id === framework.id)?.state;
  return state === "TASK_FINISHED" ? EXIT.done : EXIT.failed;
}
