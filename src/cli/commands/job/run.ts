// `tepui job run`: defines a job from flags or selects an existing one, starts a run and follows it until it finishes.

import { type Command, InvalidArgumentError } from "commander";
import { describeRun } from "../../../frameworks/jobs/definitions/demand.ts";
import { parseJob } from "../../../frameworks/jobs/definitions/parse.ts";
import { fromCrontab, withDayMatch } from "../../../frameworks/jobs/schedule/cron.ts";
import type { Fields } from "../../../host/definitions/definition-files.ts";
import { flagOfField } from "../../../host/definitions/field-flags.ts";
import { sendJob } from "../../../host/definitions/job-plan.ts";
import { isRunId, jobName } from "../../../kernel/built-in/task-ids.ts";
import { fetchJob, type JobView } from "../../client/jobs.ts";
import { createServicesClient } from "../../client/services.ts";
import { dropVolumesSetting } from "../../flags/definition-files.ts";
import { labelSetting, warnOfUnknownLabels } from "../../flags/label-flags.ts";
import { withPositionalName } from "../../flags/namespace-scope.ts";
import { toOption } from "../../flags/setting-values.ts";
import { type FlagsOf, type Setting, withSettings } from "../../flags/settings.ts";
import { printResult } from "../../output/terminal.ts";
import { warnOfNeverFitting } from "../explain/never-fits.ts";
import { undefinedIfNotFound } from "../service/progress.ts";
import { followSettings } from "./follow.ts";
import { withJobNetwork } from "./network.ts";
import { nextRunLinesOfResponse } from "./next-runs.ts";
import { reportDefiners, reportEarlierSuccesses } from "./notices.ts";
import {
  type RunSpecFlags,
  runSpecSettings,
  toRunSpec,
  validateRunSpecFlags,
  withUpload,
} from "./run-spec.ts";
import { environmentOf, startRun } from "./start-retry.ts";

const definitionSettings = [
  ...runSpecSettings,
  labelSetting,
  dropVolumesSetting,
  {
    flags: "--cron <expression>",
    description: "run on a cron schedule instead of now, such as '0 3 * * *'",
    parse: (text) => cronFields(text).cron,
  },
  { flags: "--timezone <zone>", description: "time zone for --cron, such as Europe/Berlin", default: "UTC" },
  {
    flags: "--after <job>",
    description: "run each time this job succeeds instead of now; separate several with commas",
    separator: ",",
    parse: (text) => text.trim(),
  },
] as const satisfies readonly Setting[];

const settings = [
  { flags: "--name <name>", description: "job name; without a command or image, runs the existing job" },
  ...definitionSettings,
  ...followSettings,
] as const satisfies readonly Setting[];

type RunFlags = FlagsOf<typeof settings> & RunSpecFlags;

export function addRun(parent: Command): void {
  const command = parent
    .command("run")
    .description("define a job, run it and wait for it, or schedule it; exits with 1 if the run fails")
    .usage("[--name] NAME [options] [-- COMMAND [ARGUMENT …]]")
    .argument("[command...]", "a shell command line as a single argument, or a program and its arguments");
  withPositionalName(withSettings(command, settings)).action(run);
}

async function run(args: readonly string[], flags: RunFlags, command: Command): Promise<void> {
  const { name, image, cron, after } = flags;
  if (name === undefined) return command.error("error: --name is required");
  if (cron !== undefined && after !== undefined)
    return command.error("error: --cron and --after cannot be used together");
  if (cron === undefined && command.getOptionValueSource("timezone") === "cli")
    return command.error("error: --timezone requires --cron");
  if (after?.some(isRunId))
    return command.error("error: a job cannot depend on a single run; use tepui job submit --after");
  const flagError = validateRunSpecFlags(flags);
  if (flagError !== null) return command.error(`error: ${flagError}`);
  const client = await createServicesClient(flags, flagOfField);
  const existing = await undefinedIfNotFound(fetchJob(client, name));
  const exists = existing !== undefined;
  const hasDefinition = args.length > 0 || image !== undefined;
  if (!hasDefinition && !exists)
    return command.error(
      `error: job ${jobName(name)} does not exist; pass a command or --image to create it`,
    );
  const strayFlag = hasDefinition ? undefined : findDefinitionFlag(command);
  if (strayFlag !== undefined)
    return command.error(`error: ${strayFlag} redefines the job, so its command or --image is also required`);
  const complete = await withUpload(name, await withJobNetwork(client, name, flags));
  if (!hasDefinition) return await startRun(client, name, { env: environmentOf(flags) }, flags);
  const body = toJobDefinition(name, args, complete, existing);
  const job: JobView = await sendJob(client, { body, exists, chronos: undefined }, flags);
  const before = exists ? [existing] : [];
  await reportDefiners(
    client,
    "replaced",
    before,
    "; tepui job submit runs a command without defining a job",
  );
  reportEarlierSuccesses(job, [
    ...before,
    ...(await Promise.all((after ?? []).map((id) => fetchJob(client, id)))),
  ]);
  warnOfUnknownLabels(jobName(name), Object.fromEntries(flags.label ?? []));
  const parsed = parseJob(job);
  // A gang that starts now reports the same reason when it is followed.
  if (parsed.ok && (parsed.value.run.gang !== true || (cron ?? after) !== undefined))
    await warnOfNeverFitting(flags.master, [[jobName(job.id), describeRun(job.id, parsed.value.run)]]);
  if ((cron ?? after) === undefined) return await startRun(client, name, {}, flags);
  printResult(flags, job, [
    `${jobName(name)} ${exists ? "updated" : "created"}`,
    ...nextRunLinesOfResponse(job.schedules, Date.now()),
  ]);
}

/** The first flag on the command line that describes a job. Such flags need a command or an image. `--env` may describe one run. */
function findDefinitionFlag(command: Command): string | undefined {
  return definitionSettings
    .map(toOption)
    .filter(({ long }) => long !== "--env")
    .find((option) => command.getOptionValueSource(option.attributeName()) === "cli")?.long;
}

function cronFields(text: string): { readonly cron: string } {
  const fields = fromCrontab(text);
  if (!fields.ok) throw new InvalidArgumentError(fields.error);
  return fields.value;
}

/** @param existing the current job with this name, if any */
export function toJobDefinition(
  name: string,
  args: readonly string[],
  flags: RunFlags,
  existing?: Pick<JobView, "schedules" | "dependencies">,
): Fields {
  const { cron, timezone, after = [], label } = flags;
  const schedules = cron === undefined ? [] : [{ id: "default", ...cronFields(cron), timezone }];
  return {
    id: name,
    ...inheritedTriggers(existing, flags),
    ...(label && { labels: Object.fromEntries(label) }),
    run: toRunSpec(args, flags),
    ...(schedules.length === 0 ? {} : { schedules }),
    ...(after.length === 0 ? {} : { dependencies: after.map((id) => ({ id })) }),
  };
}

/** Preserves the existing schedules and dependencies unless `--cron` or `--after` is set. */
function inheritedTriggers(
  existing: Pick<JobView, "schedules" | "dependencies"> | undefined,
  { cron, after }: RunFlags,
): object {
  if (existing === undefined || (cron ?? after) !== undefined) return {};
  const { schedules, dependencies = [] } = existing;
  return { schedules: schedules.map(withDayMatch), dependencies };
}
