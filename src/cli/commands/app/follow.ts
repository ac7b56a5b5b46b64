// Waits for the outcome of a release. The cluster carries it out, and rolls it back if it fails.
import { setTimeout as sleep } from "node:timers/promises";
import type { ReleaseView } from "../../../contract/calls/releases.ts";
import type { CanaryStatus } from "../../../frameworks/services/canary-status.ts";
import { fetchApplication } from "../../../host/definitions/releases.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { ServicesClient } from "../../client/services.ts";
import { printNotice } from "../../output/terminal.ts";
import { type FollowFlags, followDeployment } from "../service/follow-deployment.ts";
import { POLL_MS } from "../service/following/follower.ts";

/** @throws Error unless the release has finished, or has paused at its canaries */
export async function followRelease(
  client: ServicesClient,
  sent: ReleaseView,
  flags: FollowFlags,
): Promise<{ readonly release: ReleaseView; readonly canaries: readonly CanaryStatus[] }> {
  if (sent.status === "finished" || (flags.detach === true && sent.deployment !== undefined))
    return { release: sent, canaries: [] };
  const canaries = await followServices(client, sent, flags).catch(async (error: unknown) => {
    const release = await refresh(client, sent);
    if (release.status !== "failed" && release.status !== "rolled-back") throw error;
    throw new Error(`${errorMessage(error)}\n${statusLine(release)}`);
  });
  let release = await refresh(client, sent);
  for (let reason: string | undefined; release.status === "running" && canaries.length === 0;) {
    if (release.reason !== undefined && release.reason !== reason) printNotice(`waiting: ${release.reason}`);
    reason = release.reason;
    await sleep(POLL_MS);
    release = await refresh(client, sent);
  }
  if (release.status === "finished" || canaries.length > 0) return { release, canaries };
  throw new Error(releaseLine(release));
}

export async function followServices(
  client: ServicesClient,
  { deployment, application }: ReleaseView,
  flags: FollowFlags,
): Promise<readonly CanaryStatus[]> {
  if (deployment === undefined) return [];
  return await followDeployment(client, { ...deployment, application }, flags);
}

async function refresh(client: ServicesClient, { application, number }: ReleaseView): Promise<ReleaseView> {
  const [release] = (await fetchApplication(client, application, number)).releases;
  if (release !== undefined) return release;
  throw new Error(
    `release ${number} of ${application} is no longer recorded; see tepui app show ${application}`,
  );
}

const STATUS_TEXTS: Readonly<Record<ReleaseView["status"], string>> = {
  running: "is in progress",
  paused: "waits for the promotion",
  failing: "keeps failing",
  finished: "has finished",
  failed: "has failed and was rolled back",
  "rolled-back": "was rolled back",
  superseded: "was superseded by a newer release",
  canceled: "was canceled",
};

function statusLine({ application, number, status }: ReleaseView): string {
  return `release ${number} of ${application} ${STATUS_TEXTS[status]}`;
}

export function releaseLine(release: ReleaseView): string {
  const { reason, expiresAt } = release;
  const cause = reason === undefined ? "" : `: ${reason}`;
  const expiry = expiresAt === undefined ? "" : `; the application expires at ${expiresAt}`;
  return statusLine(release) + cause + expiry;
}
