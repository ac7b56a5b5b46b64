// `tepui job stop` and `rm`.
import type { Command } from "commander";
import { type JobShown, jobCalled, jobPath, parentsFirst, untilEnded } from "./client/jobs.ts";
import { NotFoundError, servicesClient } from "./client/services.ts";
import { type ServiceFlags, serviceSettings } from "./client/settings.ts";
import { withSettings } from "./settings.ts";
import { print } from "./terminal.ts";

interface StopFlags extends ServiceFlags {
  readonly run?: string;
}

interface RemoveFlags extends ServiceFlags {
  readonly force?: boolean;
}

export function addOrders(parent: Command): void {
  withSettings(
    parent
      .command("stop")
      .description("end the runs of a job that are under way, and wait until they have; its schedules go on")
      .argument("<name>", "as tepui job ls names it")
      .action(stop),
    [{ flags: "--run <id>", description: "only this one, as tepui job runs names it" }, ...serviceSettings],
  );
  withSettings(
    parent
      .command("rm")
      .description("remove jobs, with their schedules and what is known of their runs")
      .argument("<name...>", "as tepui job ls names them")
      .action(removeAll),
    [{ flags: "--force", description: "end runs that are under way" }, ...serviceSettings],
  );
}

async function stop(name: string, flags: StopFlags): Promise<void> {
  const client = await servicesClient(flags);
  const ids = runsMeant(await jobCalled(client, name), flags.run);
  for (const id of ids) await client.send("POST", jobPath(name, `/runs/${id}/actions/stop`));
  for (const id of ids) {
    await untilEnded(client, name, id);
    print(id);
  }
}

function runsMeant({ id: name, activeRuns = [] }: JobShown, only: string | undefined): readonly string[] {
  const ids = activeRuns.map(({ id }) => id);
  if (only !== undefined && !ids.includes(only))
    throw new NotFoundError(`no run ${only} of ${name} is under way; see tepui job runs ${name}`);
  if (ids.length === 0) throw new NotFoundError(`no run of ${name} is under way`);
  return only === undefined ? ids : [only];
}

async function removeAll(names: readonly string[], flags: RemoveFlags): Promise<void> {
  const client = await servicesClient(flags);
  const jobs = await Promise.all(names.map((name) => jobCalled(client, name)));
  for (const { id, activeRuns = [] } of jobs) {
    if (activeRuns.length > 0 && flags.force !== true)
      throw new Error(`${id} runs just now; --force ends that, too`);
  }
  // Nothing may depend on a job that goes.
  for (const name of parentsFirst(jobs).reverse()) {
    await client.send("DELETE", jobPath(name, `?stopCurrentJobRuns=${flags.force === true}`));
    print(`${name} is gone`);
  }
}
