// `tepui job stop` and `rm`.
import type { Command } from "commander";
import { sortByDependencies } from "../../../frameworks/jobs/definitions/dependencies.ts";
import { isRunId, jobName } from "../../../kernel/built-in/task-ids.ts";
import { jobPath } from "../../client/jobs.ts";
import {
  changeRuns,
  fetchRuns,
  idsOf,
  isActive,
  queryRuns,
  throwErrors,
  waitForRuns,
} from "../../client/runs.ts";
import { createServicesClient, NotFoundError, type ServicesClient } from "../../client/services.ts";
import { type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { print } from "../../output/terminal.ts";
import { reportDefiners } from "./notices.ts";
import {
  allUsersSetting,
  fetchTarget,
  reportOwners,
  resolveActive,
  resolveIds,
  selectByName,
  TARGETS,
  type TargetFlags,
} from "./targets.ts";

interface StopFlags extends ServiceFlags, TargetFlags {
  readonly run?: string;
  readonly detach?: boolean;
}

interface RemoveFlags extends ServiceFlags, TargetFlags {
  readonly force?: boolean;
}

export function addStopAndRemove(parent: Command): void {
  withSettings(parent.command("stop"), [
    { flags: "--run <id>", description: "stop only this run (see tepui job runs)" },
    { flags: "-d, --detach", description: "do not wait for the tasks to exit" },
    allUsersSetting,
    ...serviceSettings,
  ])
    .description("stop runs and wait for them to exit; a job's schedules stay enabled")
    .argument("<name...>", TARGETS)
    .action(stop);
  withSettings(parent.command("rm"), [
    { flags: "--force", description: "also stop active runs" },
    allUsersSetting,
    ...serviceSettings,
  ])
    .description("delete jobs with their schedules and run history, or submissions")
    .argument("<name...>", "job names, or ids or names of submissions")
    .action(removeAll);
}

async function stop(names: readonly string[], flags: StopFlags, command: Command): Promise<void> {
  const [name = "", ...others] = names;
  if (flags.run !== undefined && others.length > 0) return command.error("error: --run takes one job name");
  const client = await createServicesClient(flags);
  if (flags.run !== undefined) await requireActiveRun(client, name, flags.run);
  const ids = flags.run === undefined ? await resolveActive(client, names, flags) : [flags.run];
  const result = await changeRuns(client, "stop", ids);
  const runs = result.runs.filter(({ outcome }) => outcome === null || outcome === "stopped");
  reportOwners("stopped", { ...result, runs });
  if (flags.detach !== true) await waitForRuns(client, idsOf(runs.filter(isActive)));
  for (const { id } of result.runs) print(id);
  throwErrors(result);
}

async function requireActiveRun(client: ServicesClient, jobId: string, id: string): Promise<void> {
  const { runs } = await queryRuns(client, { name: jobId });
  const name = jobName(jobId);
  if (!idsOf(runs.filter(isActive)).includes(id))
    throw new NotFoundError(`job ${name} has no active run ${id}; see tepui job runs ${name}`);
}

async function removeAll(names: readonly string[], flags: RemoveFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const targets = await Promise.all(
    names.filter((name) => !isRunId(name)).map((name) => fetchTarget(client, name)),
  );
  const jobs = targets.filter((each) => "schedules" in each);
  for (const { id, activeRuns = [] } of jobs) {
    if (activeRuns.length > 0 && flags.force !== true)
      throw new Error(`job ${jobName(id)} has an active run; use --force to stop it`);
  }
  await removeSubmissions(
    client,
    names.filter((name) => !idsOf(jobs).includes(name)),
    flags,
  );
  const owned = jobs.flatMap(({ activeRuns = [] }) => activeRuns.filter(({ owner }) => owner !== undefined));
  const stopped = await fetchRuns(client, idsOf(owned));
  // Delete dependents first: a job cannot be deleted while another depends on it.
  for (const { id: name } of sortByDependencies(jobs).reverse()) {
    await client.send("DELETE", jobPath(name, `?stopCurrentJobRuns=${flags.force === true}`));
    print(`${jobName(name)} deleted`);
  }
  reportOwners("stopped", stopped);
  await reportDefiners(client, "deleted", jobs);
}

async function removeSubmissions(
  client: ServicesClient,
  names: readonly string[],
  flags: RemoveFlags,
): Promise<void> {
  const ids = await resolveIds(names, async (name) => {
    const selected = selectByName(await queryRuns(client, { name }), (run) => run.isSubmission, flags);
    if (selected.length === 0) throw new NotFoundError(`you have no submissions named ${jobName(name)}`);
    return selected;
  });
  if (flags.force === true) {
    const submissions = (await fetchRuns(client, ids)).runs.filter((run) => run.isSubmission);
    await waitForRuns(client, idsOf((await changeRuns(client, "stop", idsOf(submissions))).runs));
  }
  const result = await changeRuns(client, "delete", ids);
  reportOwners("deleted", result);
  for (const { id } of result.runs) print(`${id} deleted`);
  throwErrors(result);
}
