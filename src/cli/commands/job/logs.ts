// `tepui job logs`: prints the output of the tasks of an active or finished run.
import type { Command } from "commander";
import { parseTaskId } from "../../../frameworks/jobs/core/step.ts";
import { fetchJob, JOBS_FRAMEWORK } from "../../client/jobs.ts";
import { createServicesClient } from "../../client/services.ts";
import type { ClusterTask } from "../../client/tasks.ts";
import { serviceSettings } from "../../flags/client-settings.ts";
import { timeSettings } from "../../flags/log-flags.ts";
import { withSettings } from "../../flags/settings.ts";
import { copyLogs, type LogsFlags, tailSetting } from "../service/logs.ts";

interface RunLogsFlags extends LogsFlags {
  readonly run?: string;
}

export function addLogs(parent: Command): void {
  withSettings(
    parent
      .command("logs")
      .description("print the output of a job's latest run, whether active or finished")
      .argument("<name>", "job name")
      .action(logs),
    [
      { flags: "--run <id>", description: "print this run instead (see tepui job runs)" },
      { flags: "-f, --follow", description: "keep printing new output until Ctrl-C" },
      tailSetting,
      ...timeSettings,
      { flags: "-p, --previous", description: "print the run before the latest one, or before --run" },
      ...serviceSettings,
    ],
  );
}

async function logs(name: string, flags: RunLogsFlags): Promise<void> {
  const { run } = flags;
  await fetchJob(await createServicesClient(flags), name);
  const notFoundMessage = `no tasks found for ${flags.previous === true ? "the previous run of " : ""}${run ?? name}; see tepui job runs ${name}`;
  await copyLogs((tasks) => tasksOfRun(name, run, tasks, flags.previous), notFoundMessage, flags);
}

/**
 * All attempts of a run's tasks, sorted by index. Defaults to the latest run.
 * @param isPrevious select the run before that one
 */
export function tasksOfRun(
  job: string,
  run: string | undefined,
  tasks: readonly ClusterTask[],
  isPrevious = false,
): readonly ClusterTask[] {
  const jobTasks = tasks.flatMap((task) => {
    const name =
      task.framework.name === JOBS_FRAMEWORK && task.name === job ? parseTaskId(task.id) : undefined;
    return name === undefined ? [] : [{ task, name }];
  });
  const runIds = jobTasks.map(({ name }) => name.runId).sort();
  const current = run ?? runIds.at(-1) ?? "";
  const selected = isPrevious ? runIds.findLast((runId) => runId < current) : current;
  return jobTasks
    .filter(({ name }) => name.runId === selected)
    .sort(({ name: a }, { name: b }) => a.index - b.index || a.attempt - b.attempt)
    .map(({ task }) => task);
}
