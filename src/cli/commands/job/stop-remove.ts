// `tepui job stop` and `rm`.
import type { Command } from "commander";
import { sortByDependencies } from "../../../host/definitions/job-plan.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { fetchJob, type JobView, jobPath, waitForRun } from "../../client/jobs.ts";
import { createServicesClient, NotFoundError } from "../../client/services.ts";
import { type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { print } from "../../output/terminal.ts";

interface StopFlags extends ServiceFlags {
  readonly run?: string;
}

interface RemoveFlags extends ServiceFlags {
  readonly force?: boolean;
}

export function addStopAndRemove(parent: Command): void {
  withSettings(
    parent
      .command("stop")
      .description("stop a job's active runs and wait for them to exit; its schedules stay enabled")
      .argument("<name>", "job name")
      .action(stop),
    [{ flags: "--run <id>", description: "stop only this run (see tepui job runs)" }, ...serviceSettings],
  );
  withSettings(
    parent
      .command("rm")
      .description("delete jobs with their schedules and run history")
      .argument("<name...>", "job names")
      .action(removeAll),
    [{ flags: "--force", description: "also stop active runs" }, ...serviceSettings],
  );
}

async function stop(name: string, flags: StopFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const ids = selectRuns(await fetchJob(client, name), flags.run);
  for (const id of ids) await client.send("POST", jobPath(name, `/runs/${id}/actions/stop`));
  for (const id of ids) {
    await waitForRun(client, name, id);
    print(id);
  }
}

function selectRuns({ id: jobId, activeRuns = [] }: JobView, only: string | undefined): readonly string[] {
  const name = jobName(jobId);
  const ids = activeRuns.map(({ id }) => id);
  if (only !== undefined && !ids.includes(only))
    throw new NotFoundError(`job ${name} has no active run ${only}; see tepui job runs ${name}`);
  if (ids.length === 0) throw new NotFoundError(`job ${name} has no active runs`);
  return only === undefined ? ids : [only];
}

async function removeAll(names: readonly string[], flags: RemoveFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const jobs = await Promise.all(names.map((name) => fetchJob(client, name)));
  for (const { id, activeRuns = [] } of jobs) {
    if (activeRuns.length > 0 && flags.force !== true)
      throw new Error(`job ${jobName(id)} has an active run; use --force to stop it`);
  }
  // Delete dependents first: a job cannot be deleted while another depends on it.
  for (const name of sortByDependencies(jobs).reverse()) {
    await client.send("DELETE", jobPath(name, `?stopCurrentJobRuns=${flags.force === true}`));
    print(`${jobName(name)} deleted`);
  }
}
