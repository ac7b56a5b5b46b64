// Follows the releases of a simulated cluster, and rolls back and removes its applications.
import type { ApplicationView, ReleaseView } from "../../contract/calls/releases.ts";
import { RequestError } from "../../frameworks/runtime/errors.ts";
import { absolutePath } from "../../frameworks/shared/definitions/paths.ts";
import { fetchApplication, sendRemoval, sendRollback } from "../../host/definitions/releases.ts";
import { jobName } from "../../kernel/built-in/task-ids.ts";
import { formatVirtualDuration } from "../durations.ts";
import type { ClusterWorld } from "../world.ts";
import { TIMEOUT_MS, waitForDeployments, withRetries } from "./requests.ts";
import type { Release } from "./types.ts";

const POLL_MS = 500;
const NOT_FOUND = 404;

/** Newest first. Empty if there is no such application. */
export async function releasesOf(world: ClusterWorld, name: string): Promise<readonly Release[]> {
  return ((await findApplication(world, absolutePath(name.trim())))?.releases ?? []).map(toRelease);
}

/** @throws Error unless the release finishes in time, or pauses at its canaries */
export async function waitForRelease(
  world: ClusterWorld,
  { application, number }: ReleaseView,
  withinMs: number,
): Promise<void> {
  const isDue = (view?: ReleaseView) => view?.status === "running";
  const last = await waitWhile(world, application, number, withinMs, isDue);
  if (last?.status === "finished" || last?.status === "paused") return;
  throw new Error(`release ${number} of ${application} is ${last?.status ?? "removed"}: ${last?.reason}`);
}

export async function rollBackApplication(world: ClusterWorld, name: string, to?: number): Promise<void> {
  const id = absolutePath(name.trim());
  const { restores } = await withRetries(world, (client) => sendRollback(client, id, { to, dryRun: true }));
  // With the number, a retry does not go back a second time.
  const { release, changes } = await withRetries(world, (client) =>
    sendRollback(client, id, { to: restores }),
  );
  const services = changes.filter(({ part }) => part === "service").map((change) => change.id);
  await waitForDeployments(world, services, TIMEOUT_MS);
  // The rollback of an unfinished release ends that release, and starts no other.
  if (release !== undefined && release.status !== "rolled-back")
    await waitForRelease(world, release, TIMEOUT_MS);
}

export async function removeApplication(world: ClusterWorld, name: string, volumes: boolean): Promise<void> {
  const id = absolutePath(name.trim());
  await withRetries(world, (client) => sendRemoval(client, id, { dryRun: true }));
  await withRetries(world, (client) => sendRemoval(client, id, { volumes })).catch(undefinedIfNotFound);
  await waitWhile(world, id, undefined, TIMEOUT_MS, (release) => release !== undefined);
}

/** @param number of the release to watch; by default the latest @throws Error on a timeout */
async function waitWhile(
  world: ClusterWorld,
  id: string,
  number: number | undefined,
  withinMs: number,
  isDue: (release?: ReleaseView) => boolean,
): Promise<ReleaseView | undefined> {
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const [release] = (await findApplication(world, id, number))?.releases ?? [];
    if (!isDue(release)) return release;
    if (waitedMs >= withinMs)
      throw new Error(
        `the change of ${id} did not complete within ${formatVirtualDuration(withinMs)}: ${release?.reason}`,
      );
    await world.operator.until(() => false, POLL_MS);
  }
}

function findApplication(
  world: ClusterWorld,
  id: string,
  release?: number,
): Promise<ApplicationView | undefined> {
  return withRetries(world, (client) => fetchApplication(client, id, release)).catch(undefinedIfNotFound);
}

function undefinedIfNotFound(error: unknown): undefined {
  if (!(error instanceof RequestError) || error.status !== NOT_FOUND) throw error;
}

function toRelease({ number, status, restores, reason, services, jobs }: ReleaseView): Release {
  const details = { ...(restores !== undefined && { restores }), ...(reason !== undefined && { reason }) };
  return { number, status, ...details, services: services.map(({ id }) => id), jobs: jobs.map(jobName) };
}
