// Requests to the backup endpoints, and waiting for what they start.
import { setTimeout as sleep } from "node:timers/promises";
import { type Call, type Output, type RouteName, routeRequest } from "../../contract/calls/route-request.ts";
import { printNotice } from "../output/terminal.ts";
import { AccessDeniedError, expectOk, RejectedError, Retry, retryUntil } from "./http.ts";
import { clusterTarget, hasLostLeadership, requestLeader, retryOnLeader } from "./masters.ts";

type ClusterFlags = Parameters<typeof clusterTarget>[0];

/** The leader waits for an agent's restic, which waits for the repository. */
export const REPOSITORY_TIMEOUT_MS = 150_000;
const POLL_MS = 250;
/** A backup or a restore goes on while the masters restart, so waiting for it does too. */
const MASTERS_WAIT_MS = 120_000;

export function readRepository<Name extends RouteName>(
  flags: ClusterFlags,
  ...call: Call<Name>
): Promise<Output<Name>> {
  const { path, read } = routeRequest<Name>(...call);
  return retryOnLeader(clusterTarget(flags), path, { timeoutMs: REPOSITORY_TIMEOUT_MS }, (response) =>
    response === null || hasLostLeadership(response)
      ? new Retry(response?.text || "the leader is not responding")
      : read(expectOk(response)),
  );
}

/** The request takes effect at most once. */
export async function sendChange<Name extends RouteName>(
  flags: ClusterFlags,
  ...call: Call<Name>
): Promise<Output<Name>> {
  const { method, path, body, read } = routeRequest<Name>(...call);
  const options = { method, body, idempotent: false, timeoutMs: REPOSITORY_TIMEOUT_MS };
  return read(expectOk(await requestLeader(clusterTarget(flags), path, options)));
}

/** @param reasonOf is printed whenever it changes */
export async function pollUntil<Status>(
  fetch: () => Promise<Status>,
  isDone: (status: Status) => boolean,
  reasonOf: (status: Status) => string | null | undefined = () => null,
): Promise<Status> {
  const read = () =>
    fetch().catch((error: Error) => {
      if (error instanceof RejectedError || error instanceof AccessDeniedError) throw error;
      return new Retry(error.message);
    });
  for (let printed = ""; ;) {
    const status = await retryUntil<Status>(performance.now() + MASTERS_WAIT_MS, read);
    if (isDone(status)) return status;
    const reason = reasonOf(status) ?? printed;
    if (reason !== printed) printNotice(reason);
    printed = reason;
    await sleep(POLL_MS);
  }
}
