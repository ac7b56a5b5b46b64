// `tepui job submit` and `wait`: queue a one-off run that leaves no definition, and wait for runs.

import type { Command } from "commander";
import { describeRun } from "../../../frameworks/jobs/definitions/demand.ts";
import { parseJob } from "../../../frameworks/jobs/definitions/parse.ts";
import { flagOfField } from "../../../host/definitions/field-flags.ts";
import { qualifyJob } from "../../../host/definitions/namespace-scope.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { isActive, type RunDetail, submitRun, throwErrors, waitForRuns } from "../../client/runs.ts";
import { createServicesClient } from "../../client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { withPositionalName } from "../../flags/namespace-scope.ts";
import { type FlagsOf, type Setting, withSettings } from "../../flags/settings.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import { warnOfNeverFitting } from "../explain/never-fits.ts";
import { followRun, reportWaitingReason } from "./follow.ts";
import { detailsTable } from "./list-show.ts";
import { withJobNetwork } from "./network.ts";
import {
  type RunSpecFlags,
  runSpecSettings,
  toRunSpec,
  validateRunSpecFlags,
  withUpload,
} from "./run-spec.ts";
import { fetchLatestRun, resolveIds } from "./targets.ts";

const DEFAULT_NAME = "submission";

const settings = [
  {
    flags: "--name <name>",
    description: "name in lists and reports; it need not be unique",
    defaultText: DEFAULT_NAME,
  },
  ...runSpecSettings,
  {
    flags: "--after <run>",
    description:
      "start when this run, or the latest run of this name, has succeeded; separate several with commas",
    separator: ",",
    parse: (text) => text.trim(),
  },
  { flags: "--hold", description: "do not start until tepui job release" },
  { flags: "-f, --follow", description: "print the run's output and wait for it; exits with 1 if it fails" },
  ...serviceSettings,
  jsonSetting,
] as const satisfies readonly Setting[];

type SubmitFlags = FlagsOf<typeof settings> & RunSpecFlags;

export function addSubmitAndWait(parent: Command): void {
  const command = parent
    .command("submit")
    .description("queue a command to run once, without defining a job, and print the run's id")
    .usage("[NAME] [options] -- COMMAND [ARGUMENT …]")
    .argument("[command...]", "a shell command line as a single argument, or a program and its arguments");
  withPositionalName(withSettings(command, settings)).action(submit);
  withSettings(parent.command("wait"), [...serviceSettings, jsonSetting])
    .description("wait until runs have finished; exits with 1 unless all succeed")
    .argument("<name...>", "run ids; a name stands for its latest run")
    .action(wait);
}

async function submit(args: readonly string[], flags: SubmitFlags, command: Command): Promise<void> {
  // Without the separator, `submit python train.py` would run `train.py` under the name `python`.
  if (args.length === 0 ? flags.image === undefined : !process.argv.includes("--"))
    return command.error("error: pass a command after --, as in tepui job submit -- ./train.sh");
  const flagError = validateRunSpecFlags(flags);
  if (flagError !== null) return command.error(`error: ${flagError}`);
  const name = flags.name ?? qualifyJob(DEFAULT_NAME, flags);
  const client = await createServicesClient(flags, flagOfField);
  const after = await resolveIds(flags.after ?? [], async (each) => {
    const latest = await fetchLatestRun(client, each);
    printNotice(`--after ${jobName(each)} is run ${latest.id} (${latest.outcome ?? "not finished"})`);
    return [latest];
  });
  const run = toRunSpec(args, await withUpload(name, await withJobNetwork(client, name, flags)));
  const submitted = await submitRun(client, { name, run, after, held: flags.hold === true });
  const parsed = parseJob({ id: name, run: { ...run, role: submitted.role } });
  // A gang reports the same reason when it is followed.
  if (parsed.ok && submitted.gang !== true)
    await warnOfNeverFitting(flags.master, [[jobName(name), describeRun(name, parsed.value.run)]]);
  if (flags.follow === true) printNotice(`submitted run ${submitted.id}`);
  await followRun(client, name, submitted, { ...flags, detach: flags.follow !== true });
}

async function wait(names: readonly string[], flags: ServiceFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const ids = await resolveIds(names, async (name) => [await fetchLatestRun(client, name)]);
  const { runs, errors } = await waitForRuns(client, ids, waitReporter(flags.master));
  if (flags.json === true) printJson(runs);
  else if (runs.length > 0) print(detailsTable(runs));
  throwErrors({ errors });
  const failed = runs.filter(({ outcome }) => outcome !== "succeeded").length;
  if (failed > 0)
    throw new Error(`${runs.length === 1 ? "the run" : `${failed} of ${runs.length} runs`} did not succeed`);
}

/** Reports every held run. Other reasons cost the leader a query, so they are reported for one run at a time. */
function waitReporter(masters: readonly string[]): (runs: readonly RunDetail[]) => void {
  const latest = new Map<string, RunDetail>();
  let explained = "";
  return (runs) => {
    for (const run of runs) {
      if (run.hold !== undefined && latest.get(run.id)?.hold === undefined)
        printNotice(`run ${run.id} is held; release it with tepui job release ${run.id}`);
      latest.set(run.id, run);
    }
    const first = runs.find(isActive);
    if (first === undefined || first.hold !== undefined || first.id === explained) return;
    explained = first.id;
    void reportWaitingReason(first.id, masters, () => latest.get(first.id) ?? first);
  };
}
