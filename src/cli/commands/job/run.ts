// `tepui job run`: defines a job from flags or selects an existing one, starts a run and follows it until it finishes.

import { type Command, InvalidArgumentError } from "commander";
import { describeRun } from "../../../frameworks/jobs/definitions/demand.ts";
import { parseJob } from "../../../frameworks/jobs/definitions/parse.ts";
import type { RunSpec } from "../../../frameworks/jobs/definitions/types.ts";
import { fromCrontab } from "../../../frameworks/jobs/schedule/cron.ts";
import type { Fields } from "../../../host/definitions/definition-files.ts";
import { qualifyPath } from "../../../host/definitions/namespace-scope.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { type JobView, jobPath } from "../../client/jobs.ts";
import { createServicesClient } from "../../client/services.ts";
import { containerSettings, validateContainerFlags } from "../../flags/container-flags.ts";
import { toGpuConstraints } from "../../flags/gpu-flags.ts";
import { parseSeconds } from "../../flags/health-flags.ts";
import { withPositionalName } from "../../flags/namespace-scope.ts";
import { parseNetwork } from "../../flags/port-flags.ts";
import { prioritySetting } from "../../flags/priority-flags.ts";
import { toOption } from "../../flags/setting-values.ts";
import { positiveNumber, type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { megabytes } from "../../flags/sizes.ts";
import {
  toDockerSpec,
  toMounts,
  toNetwork,
  toWorkloadFields,
  type WorkloadFlags,
} from "../../flags/workload-flags.ts";
import { print, printJson } from "../../output/terminal.ts";
import { warnOfNeverFitting } from "../explain/never-fits.ts";
import { undefinedIfNotFound } from "../service/progress.ts";
import { type NamespacedRunFlags, secretSetting } from "../task/run-namespace.ts";
import { defineJob } from "./apply.ts";
import { type FollowFlags, followSettings } from "./follow.ts";
import { type GangFlags, gangSettings, toGangFields, validateGangFlags } from "./gang.ts";
import { nextRunLinesOfResponse } from "./next-runs.ts";
import { environmentOf, startRun } from "./start-retry.ts";

const COUNT_MAX = 1_000_000;

const definitionSettings: readonly Setting[] = [
  {
    flags: "-n, --instances <n>",
    description: "number of tasks; each gets its own TEPUI_INDEX, starting at 0",
    default: 1,
    parse: wholeNumber(1, COUNT_MAX),
  },
  {
    flags: "--parallel <n>",
    description: "maximum number of tasks that run at once",
    defaultText: "all",
    parse: wholeNumber(1, COUNT_MAX),
  },
  ...gangSettings,
  { flags: "--image <image>", description: "Docker image name, or the path of an OCI archive on the agent" },
  { flags: "--cpus <n>", description: "CPUs per task", default: 0.1, parse: positiveNumber },
  {
    flags: "--mem <size>",
    description: "memory per task, in MB or as in 4G",
    default: 128,
    parse: megabytes,
  },
  {
    flags: "--retries <n>",
    description: "how many times to retry a task that fails or is lost with its agent",
    defaultText: "no retries",
    parse: wholeNumber(0, COUNT_MAX),
  },
  {
    flags: "--time-limit <time>",
    description: "kill a task and count it as failed after this long, such as 10m",
    parse: parseSeconds,
  },
  {
    flags: "--backfill",
    description: "also use resources that are held for other work, and be preempted when that work can start",
  },
  {
    flags: "--grace-period <time>",
    description: "time between SIGTERM and SIGKILL when a task is stopped or preempted, such as 1m",
    defaultText: "the agent's",
    parse: parseSeconds,
  },
  { ...prioritySetting, default: 0 },
  { flags: "--role <role>", description: "role to use resources from", defaultText: "*" },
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
  {
    flags: "--network <name>",
    description: "network to join: host, bridge, cluster, a named network or a CNI network",
    defaultText: "host",
    parse: parseNetwork,
  },
  // Job definitions have no fields for these two.
  ...containerSettings.filter(({ flags }) => !/^--(hostname|memory-limit) /.test(flags)),
  secretSetting,
  {
    flags: "-u, --user <user>",
    description: "user to run as, in the image or, without an image, on the agent",
  },
];

const settings: readonly Setting[] = [
  { flags: "--name <name>", description: "job name; without a command or image, runs the existing job" },
  ...definitionSettings,
  ...followSettings,
];

interface RunFlags extends FollowFlags, WorkloadFlags, GangFlags, Pick<NamespacedRunFlags, "envSecret"> {
  readonly name?: string;
  readonly instances: number;
  readonly parallel?: number;
  readonly retries?: number;
  readonly timeLimit?: number;
  readonly backfill?: boolean;
  readonly gracePeriod?: number;
  readonly priority: number;
  readonly role?: string;
  readonly network?: string;
  readonly cron?: string;
  readonly timezone: string;
  readonly after?: readonly string[];
}

export function addRun(parent: Command): void {
  const command = parent
    .command("run")
    .description("run a job and wait for it, or schedule it; exits with 1 if the run fails")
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
  const flagError = validateContainerFlags(flags) ?? validateGangFlags(flags);
  if (flagError !== null) return command.error(`error: ${flagError}`);
  const client = await createServicesClient(flags);
  const existing = await undefinedIfNotFound(client.get<JobView>(jobPath(name)));
  const exists = existing !== undefined;
  const hasDefinition = args.length > 0 || image !== undefined;
  if (!hasDefinition && !exists)
    return command.error(
      `error: job ${jobName(name)} does not exist; pass a command or --image to create it`,
    );
  const strayFlag = hasDefinition ? undefined : findDefinitionFlag(command);
  if (strayFlag !== undefined)
    return command.error(`error: ${strayFlag} redefines the job, so its command or --image is also required`);
  const job = hasDefinition
    ? await defineJob(client, toJobDefinition(name, args, flags, existing), exists)
    : undefined;
  if (job === undefined) return await startRun(client, name, { env: environmentOf(flags) }, flags);
  const parsed = parseJob(job);
  // A gang that starts now reports the same reason when it is followed.
  if (parsed.ok && (parsed.value.run.gang !== true || (cron ?? after) !== undefined))
    await warnOfNeverFitting(flags.master, [[jobName(job.id), describeRun(job.id, parsed.value.run)]]);
  if ((cron ?? after) === undefined) return await startRun(client, name, {}, flags);
  if (flags.json === true) return printJson(job);
  print([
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
  const { cron, timezone, after = [] } = flags;
  const schedules = cron === undefined ? [] : [{ id: "default", ...cronFields(cron), timezone }];
  return {
    id: name,
    ...inheritedTriggers(existing, flags),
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
  return { schedules, dependencies };
}

function toRunSpec(args: readonly string[], flags: RunFlags): Partial<RunSpec> {
  const { image, instances, network, parallel, priority, retries, role, timeLimit } = flags;
  const volumes = toMounts(flags);
  const constraints = toGpuConstraints(flags).map(([attribute, operator, value]) => ({
    attribute,
    operator,
    value,
  }));
  return {
    ...withSecrets(toWorkloadFields(args, flags), flags),
    ...toGangFields(flags),
    instances,
    priority,
    ...(flags.backfill === true && { backfill: true }),
    ...(flags.gracePeriod !== undefined && { taskKillGracePeriodSeconds: flags.gracePeriod }),
    ...(parallel === undefined ? {} : { parallel }),
    ...(role === undefined ? {} : { role }),
    ...(network === undefined ? {} : { networks: [toNetwork(network)] }),
    ...(timeLimit === undefined ? {} : { timeLimitSeconds: Math.ceil(timeLimit) }),
    ...(retries === undefined ? {} : { restart: { policy: "ON_FAILURE", retries } as RunSpec["restart"] }),
    ...(volumes.length === 0 ? {} : { volumes }),
    ...(constraints.length === 0 ? {} : { placement: { constraints } }),
    ...(image === undefined
      ? {}
      : {
          docker: { ...toDockerSpec(image, flags), ...(flags.pull === true ? { forcePullImage: true } : {}) },
        }),
  };
}

function withSecrets(run: Partial<RunSpec>, flags: RunFlags): Partial<RunSpec> {
  const { envSecret } = flags;
  if (envSecret === undefined) return run;
  const references = envSecret.map(([variable]) => [variable, { secret: variable }]);
  const sources = envSecret.map(([variable, name]) => [variable, { source: qualifyPath(name, flags) }]);
  return {
    ...run,
    env: { ...run.env, ...Object.fromEntries(references) },
    secrets: Object.fromEntries(sources),
  };
}
