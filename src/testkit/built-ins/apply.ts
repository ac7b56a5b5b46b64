// Applies a file of services and jobs, or a Compose file, to a simulated cluster.
import type { RunSpec } from "../../frameworks/services/model.ts";
import { hasCustomExecutor } from "../../frameworks/services/placement/resources/requests.ts";
import { type Application, type ReadOptions, readApplication } from "../../host/definitions/application.ts";
import { applyParts } from "../../host/definitions/apply-parts.ts";
import type { Removals, ServicesClient } from "../../host/definitions/client.ts";
import { planJobs } from "../../host/definitions/job-plan.ts";
import { formatIgnored } from "../../host/definitions/preview.ts";
import { type ReleaseOptions, sendRelease, supportsReleases } from "../../host/definitions/releases.ts";
import { planServices } from "../../host/definitions/service-plan.ts";
import { jobName } from "../../kernel/built-in/task-ids.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { durationToMs } from "../durations.ts";
import { suggest } from "../options.ts";
import { outsideSimulation } from "../process/user-process.ts";
import { applyStack } from "../stacks/apply.ts";
import { readComposeFile } from "../stacks/compose-file.ts";
import type { ClusterWorld } from "../world.ts";
import { waitForRelease } from "./applications.ts";
import { TIMEOUT_MS, waitForDeployments, withRetries } from "./requests.ts";
import type { ApplyOptions, ApplyResult } from "./types.ts";

/** @throws Error if the file is invalid or refused, or if its deployment does not complete in time */
export async function applyFile(
  world: ClusterWorld,
  source: string | URL | object,
  { stack, wait = true, within = TIMEOUT_MS, expireAfter, ...options }: ApplyOptions,
): Promise<ApplyResult> {
  const { namespace } = options;
  const withinMs = durationToMs(within, '"within"');
  const known = [...world.state().namespaces.keys()];
  if (namespace !== undefined && !known.includes(namespace))
    throw new Error(
      `namespace "${namespace}" does not exist${suggest(namespace, known) || '; create it with the option "namespaces"'}`,
    );
  const reading = outsideSimulation(async () => {
    const file = await readComposeFile(source, stack);
    if (file !== undefined) return await world.stacks.load(file);
    return await readApplication([source], options);
  });
  const loaded = await world.realIo.track("files", reading);
  const waitMs = wait ? withinMs : undefined;
  if ("services" in loaded) {
    if ((options.set ?? options.name ?? expireAfter) !== undefined)
      throw new Error('"set", "name" and "expireAfter" do not apply to Compose files');
    return await applyStack(world, loaded, namespace ?? "", waitMs);
  }
  if (stack !== undefined) world.notes.warn([`the stack name ${stack} applies only to Compose files`]);
  const expiry = expireAfter !== undefined && {
    expireAfter: Math.ceil(durationToMs(expireAfter, '"expireAfter"') / 1_000),
  };
  return await applyApplication(world, loaded, { ...options, ...expiry }, waitMs);
}

/** Rethrows the error. A test cannot run the command that the masters suggest. */
export function suggestCeph(cause: unknown): never {
  const message = errorMessage(cause);
  if (!message.includes("tepui volume ceph")) throw cause;
  throw new Error(`${message}\nIn a simulation, pass the option "ceph: true".`, { cause });
}

async function applyApplication(
  world: ClusterWorld,
  application: Application,
  options: ReadOptions & ReleaseOptions,
  waitMs: number | undefined,
): Promise<ApplyResult> {
  // The plan comes first, because the retry of a request whose response is lost finds no changes.
  const { services, jobs, warnings } = await withRetries(world, (client) =>
    plan(client, application, options),
  );
  world.notes.warn(warnings);
  const response = await withRetries(world, async (client) => {
    if (await supportsReleases(client, options)) return await sendRelease(client, application, options);
    // A fork of a cluster whose upgrade is not finalized.
    await applyParts(client, application, options);
    return undefined;
  });
  if (waitMs !== undefined) await waitForDeployments(world, services, waitMs);
  if (waitMs !== undefined && response?.release) await waitForRelease(world, response.release, waitMs);
  const others = response?.changes.map(({ part, id }) => (part === "job" ? jobName(id) : id)) ?? [];
  return { changed: [...new Set([...services, ...jobs, ...others])], warnings };
}

async function plan(client: ServicesClient, { items, jobs }: Application, removals: Removals) {
  const { preview, changed } = await planServices(client, items, removals);
  for (const spec of changed) checkSimulated(spec);
  const { changes } = await planJobs(client, jobs, await client.get("/v1/jobs"), removals);
  return {
    services: preview.changes.map(({ id }) => id),
    jobs: changes.map(({ id }) => jobName(id)),
    warnings: preview.ignored.map((each) => formatIgnored(each).slice(2)),
  };
}

function checkSimulated(spec: RunSpec): void {
  if (spec.kind === "app" && hasCustomExecutor(spec.definition))
    throw new Error(`${spec.definition.id} has a custom "executor", which a simulation cannot run`);
}
