// `tepui ps`: what runs in the whole cluster.
import { Command } from "commander";
import { clusterTarget } from "./client/masters.ts";
import { type OperatorFlags, operatorSettings } from "./client/settings.ts";
import { agentText, type ClusterTask, clusterTasks, isMeantBy } from "./cluster-tasks.ts";
import { withSettings } from "./settings.ts";
import { table } from "./table.ts";
import { type Line, print, printJson } from "./terminal.ts";
import { watched, watchSetting } from "./watch.ts";

interface PsFlags extends OperatorFlags {
  readonly all?: boolean;
  readonly quiet?: boolean;
}

export function psCommand(): Command {
  const command = new Command("ps")
    .description("show the tasks that run in the cluster")
    .argument(
      "[words...]",
      "only tasks with all of these in their id, name, framework, agent, state or ports",
    );
  return withSettings(command, [
    { flags: "-a, --all", description: "those that are over, too, as far as the masters remember them" },
    { flags: "-q, --quiet", description: "only their ids, as for tepui stop $(tepui ps -q web)" },
    watchSetting,
    ...operatorSettings,
  ]).action(watched(ps));
}

async function ps(words: readonly string[], flags: PsFlags): Promise<void> {
  const tasks = (await clusterTasks(clusterTarget(flags))).filter(
    (task) => (flags.all === true || !task.isOver) && isMeantBy(words, task),
  );
  if (flags.json === true) printJson(tasks);
  else if (flags.quiet === true) print(tasks.map(({ id }) => id));
  else print(tasksTable(tasks));
}

export function tasksTable(tasks: readonly ClusterTask[]): readonly Line[] {
  const rows = tasks.map((task) => [
    task.id,
    task.name,
    task.framework.name,
    agentText(task),
    task.state.replace(/^TASK_/, "").toLowerCase(),
    task.since ?? "",
    task.ports.join(", "),
  ]);
  return table(["ID", "NAME", "FRAMEWORK", "AGENT", "STATE", "SINCE", "PORTS"], rows);
}
