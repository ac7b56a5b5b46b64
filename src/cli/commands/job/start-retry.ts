// `tepui job start` and `retry`: run an existing job without changing its definition.

import type { Command } from "commander";
import { parseTaskId } from "../../../frameworks/jobs/core/step.ts";
import type { RetryRequest, RunParameters } from "../../../frameworks/jobs/definitions/types.ts";
import { omitUndefined } from "../../../frameworks/shared/tasks/omit-undefined.ts";
import { flagOfField } from "../../../host/definitions/field-flags.ts";
import { fetchJob, jobPath, type RunView, selectRun } from "../../client/jobs.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { containerSettings, toContainerFields } from "../../flags/container-flags.ts";
import { parseSeconds } from "../../flags/health-flags.ts";
import { withSettings } from "../../flags/settings.ts";
import { megabytes } from "../../flags/sizes.ts";
import { type FollowFlags, followRun, followSettings } from "./follow.ts";
import { fetchTarget } from "./targets.ts";

interface StartFlags extends FollowFlags {
  readonly env?: readonly string[];
}

interface RetryFlags extends FollowFlags {
  readonly run?: string;
  readonly failed?: boolean;
  readonly all?: boolean;
  readonly mem?: number;
  readonly timeLimit?: number;
}

export function addStartAndRetry(parent: Command): void {
  withSettings(parent.command("start"), [
    ...containerSettings.filter(({ flags }) => flags.startsWith("-e, ")),
    ...followSettings,
  ])
    .description("run an existing job with this run's own arguments and environment, and wait for it")
    .usage("NAME [options] [-- ARGUMENT …]")
    .argument("<name>", "job name")
    .argument("[argument...]", "appended to the job's command")
    .action(start);
  withSettings(parent.command("retry"), [
    { flags: "--failed", description: "repeat the tasks that have not succeeded, which is the default" },
    { flags: "--all", description: "also repeat the tasks that succeeded" },
    { flags: "--run <id>", description: "retry this run instead (see tepui job runs)" },
    { flags: "--mem <size>", description: "new memory per task, in MB or as in 4G", parse: megabytes },
    { flags: "--time-limit <time>", description: "new time limit, such as 10m", parse: parseSeconds },
    ...followSettings,
  ])
    .description("repeat the failed tasks of the latest run, with the command that they had, and wait for it")
    .argument("<name>", "job name or run id")
    .action(retry);
}

async function start(jobId: string, args: readonly string[], flags: StartFlags): Promise<void> {
  const client = await createServicesClient(flags);
  await fetchJob(client, jobId);
  await startRun(client, jobId, { args, env: environmentOf(flags) }, flags);
}

export function environmentOf({ env = [] }: Pick<StartFlags, "env">): Readonly<Record<string, string>> {
  return toContainerFields({ env }).environment ?? {};
}

export async function startRun(
  client: ServicesClient,
  jobId: string,
  parameters: RunParameters,
  flags: FollowFlags,
): Promise<void> {
  await followRun(client, jobId, await client.send("POST", jobPath(jobId, "/runs"), parameters), flags);
}

async function retry(name: string, flags: RetryFlags, command: Command): Promise<void> {
  const { all = false, failed, mem, timeLimit } = flags;
  if (all && failed === true) return command.error("error: --failed and --all cannot be used together");
  const client = await createServicesClient(flags, flagOfField);
  const target = await fetchTarget(client, name);
  const [jobId, runId] =
    "jobId" in target ? [target.jobId, flags.run ?? target.id] : [name, selectRun(target, flags.run).id];
  const path = jobPath(jobId, `/runs/${runId}`);
  const before = await client.get<RunView>(path);
  const timeLimitSeconds = timeLimit && Math.ceil(timeLimit);
  const request: RetryRequest = { all, ...omitUndefined({ mem, timeLimitSeconds }) };
  const retried = await client.send<RunView>("POST", `${path}/actions/retry`, request);
  const attempts = new Map<number | undefined, number>(
    before.tasks.map(({ id, index }) => [index, parseTaskId(id)?.attempt ?? 0]),
  );
  await followRun(client, jobId, retried, flags, ({ id }) => {
    const { index, attempt = 0 } = parseTaskId(id) ?? {};
    return attempt > (attempts.get(index) ?? 0);
  });
}
