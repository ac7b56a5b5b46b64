// Sends a test's requests to the simulated services processes: applies files and starts jobs.
import { RequestError } from "../../frameworks/runtime/errors.ts";
import type { RunSpec } from "../../frameworks/services/model.ts";
import { hasCustomExecutor } from "../../frameworks/services/placement/resources/requests.ts";
import { applyApplication, readApplications } from "../../host/definitions/application.ts";
import type { ServicesClient } from "../../host/definitions/client.ts";
import { formatIgnored } from "../../host/definitions/preview.ts";
import { jobIdIn, jobName } from "../../kernel/built-in/task-ids.ts";
import { durationToMs, formatVirtualDuration } from "../durations.ts";
import { suggest } from "../options.ts";
import { outsideSimulation } from "../process/user-process.ts";
import type { ClusterWorld } from "../world.ts";
import { localClient } from "./local-api.ts";
import type { ApplyOptions, ApplyResult, JobParameters } from "./types.ts";
import { WorkloadViews } from "./views.ts";

const TIMEOUT_MS = 600_000;
/** A fault may keep an agent away for the rest of the test. */
const AGENTS_WAIT_MS = 30_000;
const RETRIES_MAX = 100;
const UNAVAILABLE = 503;
/** A request that the end of a term interrupts gets 500. */
const RETRIED_STATUSES = [500, UNAVAILABLE];

/**
 * Starts the services processes if necessary, and sends requests to the active one.
 * @throws RequestError with status 503 if that process dies or loses its lease meanwhile
 */
export async function withServices<Value>(
  world: ClusterWorld,
  send: (client: ServicesClient) => Promise<Value>,
): Promise<Value> {
  const { builtIns, operator } = world;
  if (builtIns.machines.length === 0) {
    outsideSimulation(() => builtIns.start());
    await operator.until(() => world.isReady(), AGENTS_WAIT_MS);
  }
  if (!(await operator.until(() => builtIns.active !== undefined, TIMEOUT_MS)))
    throw new Error(`no services process became active within ${formatVirtualDuration(TIMEOUT_MS)}`);
  const core = builtIns.active?.services;
  let isSettled = false;
  const sending = outsideSimulation(() => send(localClient(() => builtIns.api)));
  void Promise.allSettled([sending]).then(() => {
    isSettled = true;
  });
  // The promises of a dead process never settle.
  await operator.until(() => isSettled || builtIns.active?.services !== core);
  if (!isSettled) throw new RequestError(UNAVAILABLE, "the services process failed before it responded");
  return await sending;
}

/** @throws Error if the file is invalid or refused, or if its deployment does not complete in time */
export async function applyFile(
  world: ClusterWorld,
  source: string | URL | object,
  { namespace, force = false, wait = true, within = TIMEOUT_MS }: ApplyOptions,
): Promise<ApplyResult> {
  const withinMs = durationToMs(within, '"within"');
  const known = [...world.state().namespaces.keys()];
  if (namespace !== undefined && !known.includes(namespace))
    throw new Error(
      `namespace "${namespace}" does not exist${suggest(namespace, known) || '; create it with the option "namespaces"'}`,
    );
  const reading = outsideSimulation(() =>
    readApplications(source, namespace === undefined ? {} : { namespace }),
  );
  const applications = await world.realIo.track("files", reading);
  // If a request is applied but its response is lost, the retry finds no changes.
  const changed = new Set<string>();
  const check = (spec: RunSpec): void => {
    checkSimulated(spec);
    changed.add(spec.definition.id);
  };
  const warnings: string[] = [];
  for (const application of applications) {
    const { changes, ignored } = await withRetries(world, (client) =>
      applyApplication(client, application, { force, check }),
    );
    for (const { id } of changes) changed.add(application.kind === "jobs" ? jobName(id) : id);
    for (const each of ignored) warnings.push(formatIgnored(each).slice(2));
    world.notes.warn(warnings);
    if (wait && application.kind === "services") await waitForDeployments(world, [...changed], withinMs);
  }
  return { changed: [...changed], warnings };
}

/** If a request is applied but its response is lost, the retry has nothing to do. */
export async function endCanaries(
  world: ClusterWorld,
  path: string,
  how: "promote" | "rollback",
): Promise<void> {
  const views = new WorkloadViews(world);
  const hasCanaries = () => views.deploymentOf(path)?.canaries?.[path] !== undefined;
  if (!hasCanaries())
    throw new Error(`${path} has no canaries; the label TEPUI_CANARY makes an update start them`);
  await withRetries(world, async (client) => {
    if (!hasCanaries()) return;
    if (how === "promote") await client.send("POST", `/v2/canaries${path}/promote`);
    else await client.send("DELETE", `/v2/deployments/${views.deploymentOf(path)?.id}`);
  });
  await waitForDeployments(world, [path], TIMEOUT_MS);
}

/** Is not retried, because that could start two runs. @returns the id of the run */
export async function startJob(
  world: ClusterWorld,
  name: string,
  parameters: JobParameters,
): Promise<string> {
  const path = `/v1/jobs/${encodeURIComponent(jobIdIn(name))}/runs`;
  const run = await withServices(world, (client) =>
    client.send<{ readonly id: string }>("POST", path, parameters),
  );
  return run.id;
}

async function withRetries<Value>(
  world: ClusterWorld,
  send: (client: ServicesClient) => Promise<Value>,
): Promise<Value> {
  for (let retries = 0; ; retries++) {
    try {
      return await withServices(world, send);
    } catch (error) {
      if (
        !(error instanceof RequestError) ||
        !RETRIED_STATUSES.includes(error.status) ||
        retries === RETRIES_MAX
      )
        throw error;
    }
  }
}

function checkSimulated(spec: RunSpec): void {
  if (spec.kind === "app" && hasCustomExecutor(spec.definition))
    throw new Error(`${spec.definition.id} has a custom "executor", which a simulation cannot run`);
}

async function waitForDeployments(
  world: ClusterWorld,
  ids: readonly string[],
  withinMs: number,
): Promise<void> {
  const views = new WorkloadViews(world);
  const deploying = () =>
    ids.filter((id) => {
      const deployment = views.deploymentOf(id);
      return deployment !== undefined && deployment.pausedAt === undefined;
    });
  if (await world.operator.until(() => deploying().length === 0, withinMs)) return;
  const reasons = deploying().flatMap((id) => views.diagnose(id));
  throw new Error(
    [`the deployment did not complete within ${formatVirtualDuration(withinMs)}`, ...reasons].join("\n"),
  );
}
