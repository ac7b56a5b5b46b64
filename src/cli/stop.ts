// `tepui stop`: ends tasks on their agents. Their frameworks hear that they were killed, and may start others.
import { Command } from "commander";
import { EXIT } from "../host/exit-codes.ts";
import { agentCall } from "./client/agent-calls.ts";
import { clusterTarget } from "./client/masters.ts";
import { type OperatorFlags, operatorSettings } from "./client/settings.ts";
import { type ClusterTask, clusterTasks, taskCalled } from "./cluster-tasks.ts";
import { containerId } from "./session.ts";
import { withSettings } from "./settings.ts";
import { print, tell } from "./terminal.ts";

const SIGTERM = 15;
const SIGKILL = 9;

interface StopFlags extends OperatorFlags {
  readonly now?: boolean;
}

export function stopCommand(): Command {
  const command = new Command("stop")
    .description("end running tasks, and wait until they have; their frameworks may start others")
    .argument("<task...>", "its id, its name, or a part of one that no other task has");
  return withSettings(command, [
    { flags: "--now", description: "without the time that each may take to end in good order" },
    ...operatorSettings.filter(({ flags }) => flags !== "--json"),
  ]).action(stop);
}

async function stop(names: readonly string[], flags: StopFlags): Promise<void> {
  const all = await clusterTasks(clusterTarget(flags));
  const tasks = [...new Set(names.map((name) => taskCalled(name, all)))];
  const signal = flags.now === true ? SIGKILL : SIGTERM;
  const results = await Promise.allSettled(tasks.map((task) => stopOne(task, signal)));
  results.forEach((result, at) => {
    const id = tasks[at]?.id ?? "";
    if (result.status === "fulfilled") print(id);
    else {
      tell(`${id}: ${(result.reason as Error).message}`);
      process.exitCode = EXIT.failed;
    }
  });
}

async function stopOne({ agent, containers, isOver, state }: ClusterTask, signal: number): Promise<void> {
  if (isOver) throw new Error(`it does not run any more: it is ${state}`);
  if (agent.address === null) throw new Error("its agent is not there");
  if (containers.length === 0) throw new Error(`it has no container yet: it is ${state}`);
  const container_id = containerId(containers);
  await Promise.all([
    agentCall(agent.address, { type: "WAIT_CONTAINER", wait_container: { container_id } }),
    agentCall(agent.address, { type: "KILL_CONTAINER", kill_container: { container_id, signal } }),
  ]);
}
