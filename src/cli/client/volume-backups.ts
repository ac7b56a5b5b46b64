// Requests to the backup endpoints, and waiting for what they start.
import { setTimeout as sleep } from "node:timers/promises";
import { printNotice } from "../output/terminal.ts";
import { AccessDeniedError, expectOk, RejectedError, Retry, retryUntil } from "./http.ts";
import { clusterTarget, hasLostLeadership, queryLeader, requestLeader, retryOnLeader } from "./masters.ts";

type ClusterFlags = Parameters<typeof clusterTarget>[0];

/** The leader waits for an agent's restic, which waits for the repository. */
export const REPOSITORY_TIMEOUT_MS = 150_000;
const POLL_MS = 250;
/** A backup or a restore goes on while the masters restart, so waiting for it does too. */
const MASTERS_WAIT_MS = 120_000;

export function readRepository<Result>(flags: ClusterFlags, path: string): Promise<Result> {
  return retryOnLeader<Result>(
    clusterTarget(flags),
    path,
    { timeoutMs: REPOSITORY_TIMEOUT_MS },
    (response) =>
      response === null || hasLostLeadership(response)
        ? new Retry(response?.text || "the leader is not responding")
        : JSON.parse(expectOk(response)),
  );
}

/** The request takes effect at most once. */
export async function sendChange<Result>(
  flags: ClusterFlags,
  method: string,
  path: string,
  body?: object,
): Promise<Result> {
  const options = { method, body, idempotent: false, timeoutMs: REPOSITORY_TIMEOUT_MS };
  return JSON.parse(expectOk(await requestLeader(clusterTarget(flags), path, options)));
}

/** @param reasonOf is printed whenever it changes */
export async function pollUntil<Status>(
  flags: ClusterFlags,
  path: string,
  isDone: (status: Status) => boolean,
  reasonOf: (status: Status) => string | null | undefined = () => null,
): Promise<Status> {
  const read = () =>
    queryLeader(path, clusterTarget(flags)).catch((error: Error) => {
      if (error instanceof RejectedError || error instanceof AccessDeniedError) throw error;
      return new Retry(error.message);
    });
  for (let printed = ""; ;) {
    const status = (await retryUntil(performance.now() + MASTERS_WAIT_MS, read)) as Status;
    if (isDone(status)) return status;
    const reason = reasonOf(status) ?? printed;
    if (reason !== printed) printNotice(reason);
    printed = reason;
    await sleep(POLL_MS);
  }
}
