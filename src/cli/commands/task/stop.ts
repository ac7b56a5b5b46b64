// `tepui stop`: kills tasks through their agents. Their frameworks receive TASK_KILLED and may launch replacements.

import { Command } from "commander";
import { agentCall } from "../../../frameworks/sdk/agent/calls.ts";
import { containerId } from "../../../frameworks/sdk/agent/process-io.ts";
import { EXIT } from "../../../host/exit-codes.ts";
import { agentClient } from "../../client/agents.ts";
import { clusterTarget } from "../../client/masters.ts";
import { assertNotPod } from "../../client/pod-tasks.ts";
import { type ClusterTask, fetchTasks, findTask } from "../../client/tasks.ts";
import { type OperatorFlags, plainSettings } from "../../flags/client-settings.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { print, printNotice } from "../../output/terminal.ts";

const SIGTERM = 15;
const SIGKILL = 9;

interface StopFlags extends OperatorFlags {
  readonly now?: boolean;
}

export function stopCommand(): Command {
  const command = new Command("stop")
    .description("stop running tasks and wait for them to exit; their frameworks may launch replacements")
    .argument("<task...>", "task id or name, or a unique part of either");
  return withNamespace(
    withSettings(command, [
      { flags: "--now", description: "kill immediately with SIGKILL, without a grace period" },
      ...plainSettings,
    ]),
  ).action(stop);
}

async function stop(names: readonly string[], flags: StopFlags): Promise<void> {
  const all = await fetchTasks(clusterTarget(flags));
  const tasks = [...new Set(names.map((name) => findTask(name, all)))];
  const signal = flags.now === true ? SIGKILL : SIGTERM;
  const results = await Promise.allSettled(tasks.map((task) => stopTask(task, signal)));
  results.forEach((result, at) => {
    const id = tasks[at]?.id ?? "";
    if (result.status === "fulfilled") print(id);
    else {
      printNotice(`${id}: ${(result.reason as Error).message}`);
      process.exitCode = EXIT.failed;
    }
  });
  const stopped = tasks.filter((_, at) => results[at]?.status === "fulfilled");
  for (const task of stopped) {
    const others = all.filter((other) => !stopped.includes(other) && runsInContainerOf(task, other));
    if (others.length > 0)
      printNotice(
        `${task.id}: also stopped the other tasks of its executor: ${others.map(({ name }) => name).join(", ")}`,
      );
  }
}

function runsInContainerOf({ agent, containers }: ClusterTask, other: ClusterTask): boolean {
  return (
    !other.isOver && other.agent.id === agent.id && containers.every((id, at) => other.containers[at] === id)
  );
}

export async function stopTask(task: ClusterTask, signal: number): Promise<void> {
  assertNotPod(task, "delete pod");
  const { agent, containers, isOver, state } = task;
  if (isOver) throw new Error(`the task is not running (${state})`);
  if (agent.address === null) throw new Error("the task's agent is not available");
  if (containers.length === 0) throw new Error(`the task has no container yet (${state})`);
  const container_id = containerId(containers);
  await Promise.all([
    agentCall(agentClient(), agent.address, { type: "WAIT_CONTAINER", wait_container: { container_id } }),
    agentCall(agentClient(), agent.address, {
      type: "KILL_CONTAINER",
      kill_container: { container_id, signal },
    }),
  ]);
}
