// The last part of a release, once its services have finished: the jobs change, and a removal deletes what is left. Each
// call may be repeated, so the next leader starts it again.
import { errorMessage } from "../../../../kernel/errors.ts";
import { toSteady } from "../../../runtime/steady-time.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Core } from "../core.ts";
import { COMMIT_RETRY_MS, OUTCOME_REASON_CHARACTERS_MAX } from "../limits.ts";
import type { Commit, Release, ReleaseAmendment, ReleasePorts } from "./model.ts";
import { storedVersion } from "./parts.ts";
import { APPLICATIONS_TIMER, endRelease, returnParts } from "./progress.ts";
import { latestRelease, putRelease } from "./records.ts";
import { expire, finishRemoval } from "./removal.ts";
import { expiryOf } from "./start-release.ts";

export type CommitResult =
  { readonly kind: "done" } | { readonly kind: "refused" | "failed"; readonly reason: string };

/** Call it when the timer of the applications fires. */
export function wakeApplications(core: Core): void {
  if (core.placement.releases === undefined) return;
  for (const application of [...core.state.applications.keys()]) {
    core.guard(
      () => `application ${application}`,
      () => wake(core, application),
    );
  }
}

function wake(core: Core, application: PathId): void {
  const release = latestRelease(core, application);
  if (release === undefined) return;
  const { expiry, isServed } = release;
  const expiresAt = expiry === undefined ? Number.POSITIVE_INFINITY : toSteady(expiry, expiry.at);
  const commitAt = isServed ? (core.releases.commitAt.get(application) ?? 0) : Number.POSITIVE_INFINITY;
  if (expiresAt <= core.nowMs) {
    if (!expire(core, release)) core.timers.add(core.nowMs + COMMIT_RETRY_MS, APPLICATIONS_TIMER);
    return;
  }
  core.timers.add(expiresAt, APPLICATIONS_TIMER);
  if (commitAt > core.nowMs) return void core.timers.add(commitAt, APPLICATIONS_TIMER);
  core.releases.commitAt.set(application, Number.POSITIVE_INFINITY);
  core.actions.push({ kind: "commit-release", release, digests: digestsOf(core, release) });
}

function digestsOf(core: Core, { services }: Release): Commit["digests"] {
  const specs = Object.entries(services).map(([id, version]) => storedVersion(core.state, id, version));
  return Object.fromEntries(specs.flatMap((spec) => Object.entries(spec?.imagePolicy?.digests ?? {})));
}

/** Runs outside of the core's steps. Never rejects. */
export async function commit(ports: ReleasePorts | undefined, action: Commit): Promise<CommitResult> {
  const { createdBy: principal, jobs: parts, removedJobs: removed, volumes, kind } = action.release;
  const written = parts.filter(({ role }) => role !== "kept");
  try {
    if (written.length > 0 || removed.length > 0) {
      const jobs = ports?.jobs();
      if (jobs === undefined) return { kind: "failed", reason: "the jobs framework has not started" };
      const what = kind === "removal" ? "deleted job" : "released job";
      const audit = principal === undefined ? undefined : { principal, action: what };
      const reason = await jobs.apply({ jobs: written, removed }, action.digests, audit);
      if (reason !== undefined) return { kind: "refused", reason };
    }
    for (const name of volumes?.names ?? []) await ports?.removeVolume(name, volumes?.sinceMs);
    return { kind: "done" };
  } catch (error) {
    return { kind: "failed", reason: errorMessage(error) };
  }
}

export function handleCommit(core: Core, { application, version }: Release, result: CommitResult): void {
  const release = latestRelease(core, application);
  core.releases.commitAt.delete(application);
  // A removal has superseded it, and has waited for this response.
  if (release?.version !== version) return void core.timers.add(core.nowMs, APPLICATIONS_TIMER);
  if (result.kind === "done" && release.kind === "removal") finishRemoval(core, release);
  else if (result.kind === "done") endRelease(core, release, "finished");
  else if (result.kind === "refused" && release.kind !== "removal")
    returnParts(core, release, "failed", result.reason);
  else {
    const reason = result.reason.slice(0, OUTCOME_REASON_CHARACTERS_MAX);
    if (release.reason !== reason) putRelease(core, { ...release, reason });
    core.releases.commitAt.set(application, core.nowMs + COMMIT_RETRY_MS);
    core.timers.add(core.nowMs + COMMIT_RETRY_MS, APPLICATIONS_TIMER);
  }
}

/** @returns false if the release is no longer the latest, or cannot be rolled back any more */
export function amendRelease(core: Core, { application, version }: Release, how: ReleaseAmendment): boolean {
  const release = latestRelease(core, application);
  if (release?.version !== version || release.kind === "removal") return false;
  if (how.kind === "renew") {
    const expiry = expiryOf(core, application, how.expiresAfterSeconds);
    if (expiry !== undefined) putRelease(core, { ...release, expiry });
    core.timers.add(core.nowMs, APPLICATIONS_TIMER);
    return true;
  }
  if (release.outcome !== undefined || release.isServed) return false;
  returnParts(core, release, "rolled-back", `${core.user ?? "a user"} requested that`);
  return true;
}
