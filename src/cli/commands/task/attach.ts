// `tepui attach`: attaches to a running task's terminal, like `docker attach`.

import { Command } from "commander";
import { DetachKeyDetector, parseDetachKeys } from "../../../frameworks/sdk/agent/detach-keys.ts";
import { EXIT, toShellExitCode } from "../../../host/exit-codes.ts";
import { clusterTarget } from "../../client/masters.ts";
import { assertNotPod } from "../../client/pod-tasks.ts";
import { type ClusterTask, fetchTasks, findReachableTask } from "../../client/tasks.ts";
import { type OperatorFlags, plainSettings } from "../../flags/client-settings.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { validated, withSettings } from "../../flags/settings.ts";
import { printNoticeOnNewLine } from "../../output/terminal.ts";
import { AttachedTask } from "./attached-task.ts";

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
  return withNamespace(
    withSettings(command, [
      { flags: "--no-stdin", description: "do not forward standard input" },
      {
        flags: "--detach-keys <keys>",
        description: "key sequence that detaches without stopping the task",
        default: "ctrl-p,ctrl-q",
        parse: (text) => validated(text, parseDetachKeys),
      },
      ...plainSettings,
    ]),
  ).action(attach);
}

async function attach(taskName: string, flags: AttachFlags): Promise<void> {
  const task = findReachableTask(taskName, await fetchTasks(clusterTarget(flags)));
  assertNotPod(task, "attach");
  if (task.isOver) throw new Error(`task ${task.id} is no longer running (${task.state})`);
  if (task.agent.address === null) throw new Error(`the agent of task ${task.id} is not registered`);
  if (task.containers.length === 0) throw new Error(`task ${task.id} has no container yet (${task.state})`);
  const hasInput = task.hasTerminal && flags.stdin;
  if (hasInput && !process.stdin.isTTY)
    throw new Error(
      "standard input is not a terminal; use --no-stdin to only watch, or tepui exec -i to pipe input",
    );
  const result = await new AttachedTask({
    sandbox: { agent: task.agent.address, path: task.sandbox },
    containers: task.containers,
    fromStart: false,
    hasInput,
    detachKeys: new DetachKeyDetector(parseDetachKeys(flags.detachKeys.toLowerCase())),
  }).attach();
  if (result.kind === "detached") printNoticeOnNewLine(`detached; ${task.id} is still running`);
  else
    process.exitCode =
      result.status === null ? await exitCodeFromState(task, flags) : toShellExitCode(result.status);
}

/** Derives the exit code from the task's state when the agent did not report an exit status. */
async function exitCodeFromState({ id, framework }: ClusterTask, flags: AttachFlags): Promise<number> {
  const tasks = await fetchTasks(clusterTarget(flags));
  const state = tasks.find((task) => task.id === id && task.framework.id === framework.id)?.state;
  return state === "TASK_FINISHED" ? EXIT.done : EXIT.failed;
}
