// Starts a release: changes its services in one deployment, and records it in the same step.
import { err, type Result } from "../../../../kernel/result.ts";
import { withSkew } from "../../../runtime/steady-time.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { ChangeOptions, ChangeResult, DeploymentConflict } from "../../interfaces.ts";
import type { DesiredState } from "../../model.ts";
import { type Core, newVersion } from "../core.ts";
import { changeDesiredState, desiredStateOf } from "../deployments/change.ts";
import { versionOf } from "../run-spec.ts";
import type { Expiry, Release, ReleasePlan } from "./model.ts";
import { currentVersion } from "./parts.ts";
import { trackRelease, untrackRelease } from "./progress.ts";
import { entryOf, latestRelease, pruneReleases, setRelease } from "./records.ts";

export function startRelease(
  core: Core,
  next: (desired: DesiredState, version: string) => DesiredState | undefined,
  plan: ReleasePlan,
  options: ChangeOptions,
): Result<ChangeResult | undefined, DeploymentConflict> {
  const latest = latestRelease(core, plan.application);
  const reason = refusalOf(plan, latest);
  if (reason !== undefined) return err({ kind: "locked", deploymentIds: [], reason });
  const old = desiredStateOf(core);
  const firstEntry = core.entries.length;
  const snapshot = plan.snapshot && snapshotOf(core, plan, old);
  let isDeferred = false;
  const { onChecks } = options;
  const watched: ChangeOptions["onChecks"] = (checks) => {
    isDeferred = true;
    onChecks?.(checks);
  };
  const changed = changeDesiredState(core, next, { ...options, ...(onChecks && { onChecks: watched }) });
  if (!changed.ok || changed.value === undefined || isDeferred) return changed;
  const running = latest?.outcome === undefined ? latest : undefined;
  const release = releaseOf(core, plan, changed.value, beforeOf(core, plan, old, running));
  const superseded: Release | undefined = running && { ...running, outcome: "superseded" };
  const records = [snapshot, release, superseded].filter((each) => each !== undefined);
  // The records precede the services' entries. If those are lost, the next leader finds that the release has failed.
  const ofServices = core.entries.splice(firstEntry);
  core.entries = [...core.entries, ...records.map((each) => entryOf(each, each)), ...ofServices];
  if (running !== undefined) untrackRelease(core, running);
  for (const each of records) setRelease(core, each);
  trackRelease(core, release);
  pruneReleases(core, plan.application);
  return changed;
}

function refusalOf(plan: ReleasePlan, latest: Release | undefined): string | undefined {
  const { application, kind, follows, followsOutcome } = plan;
  if ((latest?.number ?? 0) !== follows || latest?.outcome !== followsOutcome)
    return `${application} has just changed, so nothing was done; try again`;
  if (latest === undefined || latest.outcome !== undefined || kind === "removal") return undefined;
  if (latest.kind === "removal") return `${application} is being removed`;
  // A newer release could not tell which jobs to return to.
  return latest.isServed && `release ${latest.number} of ${application} is changing its jobs; try again`;
}

function snapshotOf(core: Core, plan: ReleasePlan, { specs }: DesiredState): Release {
  const latest = latestRelease(core, plan.application);
  return {
    application: plan.application,
    number: plan.follows + 1,
    kind: "snapshot",
    version: newVersion(core),
    services: versionsOf([...plan.named, ...plan.kept], specs),
    before: {},
    jobs: plan.snapshot ?? [],
    removedJobs: [],
    outcome: "finished",
    ...(latest?.copyOf !== undefined && { copyOf: latest.copyOf }),
    ...(latest?.expiry && { expiry: latest.expiry }),
  };
}

function versionsOf(ids: readonly PathId[], specs: DesiredState["specs"]): Release["services"] {
  const existing = ids.flatMap((id) => specs.get(id) ?? []);
  return Object.fromEntries(existing.map((spec) => [spec.definition.id, versionOf(spec)]));
}

/** A release also waits for what it takes over from a running one, and for a named service that another command rolls out. */
function beforeOf(
  core: Core,
  { kind, named, kept }: ReleasePlan,
  old: DesiredState,
  running: Release | undefined,
): Release["before"] {
  const versionIn = ({ specs }: Pick<Core["state"] | DesiredState, "specs">, id: PathId) =>
    specs.get(id)?.definition.version ?? null;
  const isUnsettled = (id: PathId) =>
    core.deploymentOf.has(id) || currentVersion(core.state, id)?.lastDeployment?.outcome === "canceled";
  const changed = [...named, ...kept].filter((id) => versionIn(old, id) !== versionIn(core.state, id));
  const ids = kind === "removal" ? named : [...changed, ...named.filter(isUnsettled)];
  const before = Object.fromEntries(ids.map((id) => [id, versionIn(old, id)]));
  return kind === "removal" ? before : { ...before, ...running?.before };
}

function releaseOf(
  core: Core,
  plan: ReleasePlan,
  { deploymentId, version, desired }: ChangeResult,
  before: Release["before"],
): Release {
  const { application, kind, restores, jobs, removedJobs, volumes } = plan;
  const copyOf = plan.copyOf ?? latestRelease(core, application)?.copyOf;
  const expiry = kind === "removal" ? undefined : expiryOf(core, application, plan.expiresAfterSeconds);
  return {
    application,
    number: plan.follows + (plan.snapshot ? 2 : 1),
    kind,
    ...(restores !== undefined && { restores }),
    ...(copyOf !== undefined && { copyOf }),
    version,
    ...(core.user !== undefined && { createdBy: core.user }),
    services: versionsOf([...plan.named, ...plan.kept], desired.specs),
    before,
    jobs,
    removedJobs,
    ...(deploymentId !== undefined && { deployment: { deploymentId, version } }),
    ...(expiry && { expiry }),
    ...(volumes && { volumes }),
  };
}

/** Counts from now. Undefined if the application has no expiry and gets none. */
export function expiryOf(core: Core, application: PathId, seconds?: number): Expiry | undefined {
  const old = latestRelease(core, application)?.expiry;
  const afterSeconds = seconds ?? old?.afterSeconds;
  if (afterSeconds === undefined) return undefined;
  const at = core.wallMs + afterSeconds * 1_000;
  return withSkew({ afterSeconds, at, sinceMs: old?.sinceMs ?? core.wallMs }, core);
}
