// Follows the services of a running release. When all have finished, its jobs are due. When one has failed, all return.
// The decisions depend only on the stored versions and their outcomes, so they resume unchanged after a failover.

import type { ReleaseOutcome } from "../../../../contract/calls/releases.ts";
import { parseTimestamp } from "../../../../kernel/timestamps.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { RunSpec } from "../../model.ts";
import type { Core } from "../core.ts";
import { rollBack } from "../deployments/change.ts";
import { deploymentFor, rollbackAt } from "../deployments/deployments.ts";
import { failureOf, recordedStatusOf } from "../deployments/outcomes.ts";
import { targetsOf } from "../deployments/rollback-targets.ts";
import { OUTCOME_REASON_CHARACTERS_MAX } from "../limits.ts";
import { configVersionOf, versionOf } from "../run-spec.ts";
import { hasBeenHealthy } from "../state/healthy-versions.ts";
import type { Release } from "./model.ts";
import { storedVersion } from "./parts.ts";
import { latestRelease, putRelease } from "./records.ts";

/** The id of the timer for all applications. No run spec or deployment has it. */
export const APPLICATIONS_TIMER = "applications";

interface Verdict {
  readonly status: Exclude<ReleaseOutcome, "superseded"> | "running";
  readonly reason?: string | undefined;
}

export function resumeReleases(core: Core): void {
  for (const releases of [...core.state.applications.values()]) {
    for (const release of releases) {
      core.versionMs = Math.max(core.versionMs, parseTimestamp(release.version));
      if (release === releases.at(-1)) trackRelease(core, release);
      else if (release.outcome === undefined) endRelease(core, release, "superseded");
    }
  }
}

export function trackRelease(core: Core, release: Release): void {
  const { application, before, isServed, outcome } = release;
  core.timers.add(core.nowMs, APPLICATIONS_TIMER);
  if (outcome !== undefined || isServed) return;
  const ids = Object.keys(before);
  core.releases.pending.set(application, new Set(ids));
  for (const id of ids) {
    const other = latestRelease(core, core.releases.awaitedBy.get(id) ?? "");
    if (other !== undefined && other.application !== application)
      endRelease(core, other, "superseded", `another application has taken over ${id}`);
    core.releases.awaitedBy.set(id, application);
    core.dirty.add(id);
  }
  if (ids.length === 0) markServed(core, release);
}

export function untrackRelease({ releases }: Core, { application, before }: Release): void {
  releases.pending.delete(application);
  for (const id of Object.keys(before))
    if (releases.awaitedBy.get(id) === application) releases.awaitedBy.delete(id);
}

export function endRelease(core: Core, release: Release, outcome: ReleaseOutcome, reason?: string): void {
  const { reason: _, isServed: __, ...ended } = release;
  untrackRelease(core, release);
  const cut = reason?.slice(0, OUTCOME_REASON_CHARACTERS_MAX);
  putRelease(core, { ...ended, outcome, ...(cut !== undefined && { reason: cut }) });
}

function markServed(core: Core, release: Release): void {
  untrackRelease(core, release);
  putRelease(core, { ...release, isServed: true });
  core.timers.add(core.nowMs, APPLICATIONS_TIMER);
}

/** Call it after the service has converged. */
export function followPart(core: Core, id: PathId): void {
  const release = latestRelease(core, core.releases.awaitedBy.get(id) ?? "");
  const pending = release && core.releases.pending.get(release.application);
  if (release === undefined || pending === undefined) return;
  const { status, reason } = verdictOf(core, release, id);
  const text = reason === undefined ? undefined : `${id}: ${reason}`;
  if (status === "running") return;
  if (status === "canceled") endRelease(core, release, status, text);
  else if (status !== "finished") returnParts(core, release, status, text, id);
  else if (pending.delete(id) && pending.size === 0) markServed(core, release);
}

function verdictOf(core: Core, release: Release, id: PathId): Verdict {
  if (core.placement.quarantine?.refusalFor(id) !== undefined) return { status: "running" };
  const sent = release.services[id];
  if (sent === undefined) return deletionVerdictOf(core, release, id);
  const spec = successorOf(core, storedVersion(core.state, id, sent));
  const deployment = deploymentFor(core, id);
  if (spec !== undefined && deployment?.after.get(id)?.definition.version === versionOf(spec)) {
    // A deployment with a timeout may recover until then.
    const failure = failureOf(core.state, deployment, id);
    const hasFailed = failure && rollbackAt(deployment) === undefined && hasServedBefore(core, release);
    return hasFailed
      ? { status: "rolled-back", reason: `its new instances kept exiting: ${failure.message}` }
      : { status: "running" };
  }
  const desired = core.state.specs.get(id)?.definition.version ?? "";
  if (spec === undefined || (spec.lastDeployment === undefined && desired < sent))
    return { status: "failed", reason: "the leader stopped before it had recorded the change" };
  const status = recordedStatusOf(spec);
  if (status === "superseded") return { status: "canceled", reason: "it was deleted" };
  return {
    status,
    reason: status === "canceled" ? "its deployment was canceled" : spec.lastDeployment?.reason,
  };
}

function deletionVerdictOf(core: Core, { kind }: Release, id: PathId): Verdict {
  if (!core.state.specs.has(id)) return { status: core.deploymentOf.has(id) ? "running" : "finished" };
  return { status: kind === "removal" ? "canceled" : "rolled-back", reason: "it was not deleted" };
}

/** A user may change a service during its release. The release then waits for that version, which inherits the release step. */
function successorOf(core: Core, spec: RunSpec | undefined): RunSpec | undefined {
  if (spec === undefined) return undefined;
  const { id, version } = spec.definition;
  const { nextVersion = "" } = spec.lastDeployment ?? {};
  const isReplaced = nextVersion > version && core.state.specs.get(id)?.definition.version !== version;
  // The history may have lost a version in the middle, such as one of the autoscaler.
  const next = isReplaced
    ? (storedVersion(core.state, id, nextVersion) ?? laterThan(nextVersion))
    : undefined;
  return next === undefined ? spec : successorOf(core, next);

  function laterThan(lost: string): RunSpec | undefined {
    return core.state.versions
      .get(id)
      ?.values()
      .find((each) => versionOf(each) > lost);
  }
}

/** Otherwise there is nothing to return to, and the failing services stay for the user to inspect. */
function hasServedBefore(core: Core, { before, services }: Release): boolean {
  return Object.entries(before).some(([id, version]) => {
    const old = version === services[id] ? undefined : storedVersion(core.state, id, version);
    return old !== undefined && hasBeenHealthy(core, old);
  });
}

/** What the services of a running release return to. One that a user has changed since stays as it is. */
export function returnTargets(
  state: Parameters<typeof targetsOf>[0],
  { before, services }: Release,
): ReturnType<typeof targetsOf> {
  const from = new Map<PathId, RunSpec | undefined>();
  for (const [id, version] of Object.entries(before)) {
    const old = storedVersion(state, id, version);
    const sent = storedVersion(state, id, services[id]);
    const current = state.desired.specs.get(id);
    const isDeleted = services[id] === undefined && current === undefined && old !== undefined;
    const isAsSent = sent && current && configVersionOf(sent) === configVersionOf(current);
    const now = current?.definition.version ?? "";
    // After an interrupted write, it may still have the version of the release that this one has superseded.
    const isBetween = now < (services[id] ?? "");
    const isAhead = now > (version ?? "") && (isAsSent || isBetween);
    if ((isDeleted || isAhead) && (old !== undefined || version === null)) from.set(id, old);
  }
  return targetsOf(state, { before: from, after: state.desired.specs }, [...from.keys()], false);
}

/** @param culprit only its record gets the reason, because a user may be allowed to view only some of the services */
export function returnParts(
  core: Core,
  release: Release,
  outcome: "failed" | "rolled-back",
  reason: string | undefined,
  culprit?: PathId,
): void {
  const { state } = core;
  const desired = { groups: state.groups.snapshot(), specs: state.specs.snapshot() };
  const targets = returnTargets({ versions: state.versions, desired }, release);
  const own = reason?.slice(culprit === undefined ? 0 : culprit.length + 2) ?? "its release was rolled back";
  const reasonOf = (id: PathId) => ((culprit ?? id) === id ? own : "another part of its release failed");
  const failure = { outcome: "rolled-back", reason: reason ?? own, reasonOf } as const;
  const { deploymentId, version = "" } = targets.size === 0 ? {} : rollBack(core, targets, failure);
  const deployment = deploymentId === undefined ? {} : { deployment: { deploymentId, version } };
  endRelease(core, { ...release, ...deployment }, outcome, reason);
}
