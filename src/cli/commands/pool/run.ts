// `tepui pool run`: carries out the leader's orders for one pool, with the operator's program for the cloud.

import { randomUUID } from "node:crypto";
import { access, constants, stat } from "node:fs/promises";
import { resolve } from "node:path";
import { runPool } from "../../../contract/pools/runner.ts";
import { nodeClock } from "../../../host/node/clock.ts";
import { CLOUD_PROGRAM_SECONDS_DEFAULT, CLOUD_PROGRAM_SECONDS_MAX } from "../../../host/pools/limits.ts";
import { callLeader, clusterTarget, fetchAnyStatus, findLeader } from "../../client/masters.ts";
import type { OperatorFlags } from "../../flags/client-settings.ts";
import { loggingOf, logSettings } from "../../flags/common-settings.ts";
import { type FlagsOf, type Setting, wholeNumber } from "../../flags/settings.ts";
import { watchShutdown } from "../daemons/shutdown.ts";
import { installSettings, toInstallOptions } from "../install/cloud-settings.ts";

export type RunFlags = FlagsOf<typeof runSettings> & OperatorFlags;

export const runSettings = [
  {
    flags: "--program <path>",
    description: "the program that creates, deletes and lists the machines; required",
  },
  {
    flags: "--program-timeout <seconds>",
    description: "time after which a call of the program is killed, and counts as failed",
    default: CLOUD_PROGRAM_SECONDS_DEFAULT,
    parse: wholeNumber(1, CLOUD_PROGRAM_SECONDS_MAX),
  },
  ...installSettings,
  ...logSettings,
] as const satisfies readonly Setting[];

export async function run(pool: string, flags: RunFlags): Promise<void> {
  const shutdown = watchShutdown();
  const install = toInstallOptions(flags);
  const path = await findExecutable(flags.program);
  const params = { name: pool };
  const { machine } = await callLeader(clusterTarget(flags), "GET /tepui/v1/pools/{name}", { params });
  if (machine === null)
    throw new Error(
      `the leader does not size pool ${pool}: run tepui pool update ${pool} --machine RESOURCES`,
    );
  const { clusterId } = await fetchAnyStatus([await findLeader(clusterTarget(flags))]);
  if (!clusterId) throw new Error("the leader did not report the cluster's id");
  // The other subcommands start faster without these.
  const { createLogger } = await import("../../../host/logging/pino-logger.ts");
  const { programCloud } = await import("../../../host/pools/cloud-program.ts");
  const logger = await createLogger(loggingOf(flags, `pool ${pool}`));
  const calls = new AbortController();
  const bounds = { timeoutMs: flags.programTimeout * 1_000, signal: calls.signal };
  const invite = (machine: string) =>
    callLeader(clusterTarget(flags), "POST /tepui/v1/pools/{name}/machines/{machine}/invitation", {
      params: { ...params, machine },
    });
  const id = randomUUID();
  logger.info("started", { program: path, clusterId });
  const runner = runPool({
    cloud: programCloud({ path, pool, clusterId, install, env: process.env, logger, ...bounds }),
    clock: nodeClock,
    logger,
    sync: (report) =>
      callLeader(clusterTarget(flags), "POST /tepui/v1/pools/{name}/sync", {
        params,
        body: { ...report, runner: id },
      }),
    invite: async (name) => (await invite(name)).invitation,
  });
  await shutdown.requested();
  runner.stop();
  calls.abort();
  shutdown.exit();
}

/** The PATH is not searched, because it may have the cloud's own client under the same name. */
async function findExecutable(program: string | undefined): Promise<string> {
  if (!program)
    throw new Error("--program is required: name the program that creates, deletes and lists machines");
  const path = resolve(program);
  const isExecutable = await access(path, constants.X_OK).then(
    async () => (await stat(path)).isFile(),
    () => false,
  );
  if (!isExecutable) throw new Error(`--program: ${path} is not an executable file`);
  return path;
}
