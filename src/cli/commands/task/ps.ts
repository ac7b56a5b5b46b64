// `tepui ps`: lists the tasks in the cluster.

import { Command } from "commander";
import { killSummary } from "../../../kernel/declarations/kill-cause.ts";
import { withHistory } from "../../client/history.ts";
import { clusterTarget } from "../../client/masters.ts";
import { fetchPastTasks } from "../../client/past-tasks.ts";
import {
  type ClusterTask,
  displayName,
  fetchTasks,
  formatAgentAddress,
  matchesAll,
} from "../../client/tasks.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { atSetting, logSetting, type SourceFlags } from "../../flags/log-source.ts";
import { type NamespaceFlags, withNamespace } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { exitColumns } from "../../output/exit-columns.ts";
import { tableOf } from "../../output/table.ts";
import { type Line, print, printJson } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";

interface PsFlags extends OperatorFlags, NamespaceFlags, SourceFlags {
  readonly all?: boolean;
  readonly quiet?: boolean;
}

export function psCommand(): Command {
  const command = new Command("ps")
    .description("list the tasks in the cluster, with the time of their latest status update")
    .argument(
      "[filter...]",
      "show only tasks that match all of these terms in their id, name, framework, agent, state or ports",
    );
  return withNamespace(
    withSettings(command, [
      { flags: "-a, --all", description: "include the completed tasks that the masters still retain" },
      { flags: "-q, --quiet", description: "print only task ids, as in tepui stop $(tepui ps -q web)" },
      { ...logSetting, variable: "TEPUI_PS_LOG" },
      { ...atSetting, variable: "TEPUI_PS_AT" },
      watchSetting,
      ...operatorSettings,
    ]),
  ).action(withWatch(ps));
}

async function ps(terms: readonly string[], flags: PsFlags): Promise<void> {
  const all = await (flags.log === undefined && flags.at === undefined
    ? fetchTasks(clusterTarget(flags))
    : withHistory(flags, (history) => fetchPastTasks(history, flags.namespace)));
  const tasks = all.filter((task) => (flags.all === true || !task.isOver) && matchesAll(terms, task));
  if (flags.json === true) printJson(tasks);
  else if (flags.quiet === true) print(tasks.map(({ id }) => id));
  else print(tasksTable(tasks));
}

export function tasksTable(tasks: readonly ClusterTask[]): readonly Line[] {
  return tableOf(tasks, {
    ID: ({ id }) => id,
    NAME: (task) => displayName(task, task.framework.name),
    FRAMEWORK: ({ framework }) => framework.name,
    AGENT: (task) => task.agent.agentName ?? formatAgentAddress(task),
    STATE: ({ state, isRevocable }) =>
      `${state.replace(/^TASK_/, "").toLowerCase()}${isRevocable ? " (revocable)" : ""}`,
    SINCE: ({ since }) => since ?? "",
    GPUS: tasks.some(({ gpus }) => gpus !== undefined) && (({ gpus }) => gpus ?? ""),
    PORTS: ({ ports }) => ports.join(", "),
    ...exitColumns(tasks),
    CAUSE:
      tasks.some(({ killCause }) => killCause) &&
      (({ killCause }) => (killCause ? killSummary(killCause) : "")),
  });
}
