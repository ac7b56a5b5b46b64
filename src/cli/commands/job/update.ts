// `tepui job hold`, `release` and `update`: change active runs without changing their job.

import type { Command } from "commander";
import type { RunUpdate } from "../../../frameworks/jobs/definitions/run-requests.ts";
import { omitUndefined } from "../../../frameworks/shared/tasks/omit-undefined.ts";
import { flagOfField } from "../../../host/definitions/field-flags.ts";
import { changeRuns, fetchRuns, idsOf, isActive, throwErrors } from "../../client/runs.ts";
import { createServicesClient } from "../../client/services.ts";
import { type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { parseSeconds } from "../../flags/health-flags.ts";
import { prioritySetting } from "../../flags/priority-flags.ts";
import { positiveNumber, type Setting, withSettings } from "../../flags/settings.ts";
import { megabytes } from "../../flags/sizes.ts";
import { print, printNotice } from "../../output/terminal.ts";
import { allUsersSetting, reportOwners, resolveActive, TARGETS, type TargetFlags } from "./targets.ts";

interface UpdateFlags extends ServiceFlags, TargetFlags, Pick<RunUpdate, "priority" | "cpus" | "mem"> {
  readonly timeLimit?: number;
}

export function addUpdates(parent: Command): void {
  const add = (name: string, description: string, own: readonly Setting[] = []) =>
    withSettings(parent.command(name).description(description).argument("<name...>", TARGETS), [
      ...own,
      allUsersSetting,
      ...serviceSettings,
    ]);
  add("hold", "keep the waiting tasks of runs from starting").action((names, flags) =>
    change(names, { held: true }, "held", flags),
  );
  add("release", "put held runs back into the queue").action((names, flags) =>
    change(names, { held: false }, "released", flags),
  );
  add("update", "change waiting runs, or extend the time limit of running ones", [
    prioritySetting,
    {
      flags: "--time-limit <time>",
      description: "new time limit from each task's start, such as 12h",
      parse: parseSeconds,
    },
    { flags: "--cpus <n>", description: "new CPUs per task", parse: positiveNumber },
    { flags: "--mem <size>", description: "new memory per task, in MB or as in 4G", parse: megabytes },
  ]).action(update);
}

async function update(names: readonly string[], flags: UpdateFlags, command: Command): Promise<void> {
  const { priority, cpus, mem, timeLimit } = flags;
  if ((priority ?? cpus ?? mem ?? timeLimit) === undefined)
    return command.error("error: pass --priority, --time-limit, --cpus or --mem");
  const changes = omitUndefined({ priority, cpus, mem, timeLimitSeconds: timeLimit && Math.ceil(timeLimit) });
  await change(names, changes, "updated", flags);
}

async function change(
  names: readonly string[],
  changes: RunUpdate,
  action: string,
  flags: UpdateFlags,
): Promise<void> {
  const client = await createServicesClient(flags, flagOfField);
  const ids = await resolveActive(client, names, flags);
  const before = changes.held === false ? (await fetchRuns(client, ids)).runs : [];
  const notHeld = new Set(idsOf(before.filter((run) => isActive(run) && run.hold === undefined)));
  for (const id of notHeld) print(`${id} is not held`);
  const result = await changeRuns(
    client,
    "update",
    ids.filter((id) => !notHeld.has(id)),
    changes,
  );
  const skipsRunning =
    changes.held === true || (changes.priority ?? changes.cpus ?? changes.mem) !== undefined;
  reportOwners(action, result);
  for (const { id, counts } of result.runs) {
    if (skipsRunning && counts?.running)
      printNotice(`the running tasks of run ${id} continue with their priority and resources`);
    print(`${id} ${action}`);
  }
  throwErrors(result);
}
