// `tepui job logs`: what the tasks of a run have written, also after its end.
import type { Command } from "commander";
import { nameOfTask } from "../frameworks/jobs/core/turn.ts";
import { FRAMEWORK, jobCalled } from "./client/jobs.ts";
import { servicesClient } from "./client/services.ts";
import { serviceSettings } from "./client/settings.ts";
import type { ClusterTask } from "./cluster-tasks.ts";
import { copyLogs, type LogsFlags, tailSetting } from "./service-logs.ts";
import { withSettings } from "./settings.ts";

interface RunLogsFlags extends LogsFlags {
  readonly run?: string;
}

export function addLogs(parent: Command): void {
  withSettings(
    parent
      .command("logs")
      .description("show what the newest run of a job has written, also after its end")
      .argument("<name>", "as tepui job ls names it")
      .action(logs),
    [
      { flags: "--run <id>", description: "that run, as tepui job runs names it" },
      { flags: "-f, --follow", description: "go on with what its tasks write, until Ctrl-C" },
      tailSetting,
      ...serviceSettings,
    ],
  );
}

async function logs(name: string, flags: RunLogsFlags): Promise<void> {
  const { run } = flags;
  await jobCalled(await servicesClient(flags), name);
  const nobody = `no task of ${run ?? name} is known any more; see tepui job runs ${name}`;
  await copyLogs((tasks) => tasksOfRun(name, run, tasks), nobody, flags);
}

/** Of the newest run if none is named, by their index; all attempts. */
export function tasksOfRun(
  job: string,
  run: string | undefined,
  tasks: readonly ClusterTask[],
): readonly ClusterTask[] {
  const own = tasks.flatMap((task) => {
    const name = task.framework.name === FRAMEWORK && task.name === job ? nameOfTask(task.id) : undefined;
    return name === undefined ? [] : [{ task, name }];
  });
  const [newest] = own
    .map(({ name }) => name.runId)
    .sort()
    .slice(-1);
  return own
    .filter(({ name }) => name.runId === (run ?? newest))
    .sort(({ name: a }, { name: b }) => a.index - b.index || a.attempt - b.attempt)
    .map(({ task }) => task);
}
