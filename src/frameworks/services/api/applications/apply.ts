// `POST /v2/releases`: checks the services and jobs of a file as a whole, and starts their release.
import { pathOfJob } from "../../../../contract/auth/service-rules.ts";
import type { PartChange, ReleaseRequest, ReleaseResponse } from "../../../../contract/calls/releases.ts";
import { isDeepEqual } from "../../../../kernel/deep-equal.ts";
import { err, ok, type Result } from "../../../../kernel/result.ts";
import { errorReply, json, message, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, queryFlag } from "../../../shared/api/request.ts";
import { absolutePath, ROOT } from "../../../shared/definitions/paths.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import type { ReleasedJob, ReleasedJobs } from "../../../shared/definitions/released-jobs.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { JobPart, Release, ReleasePlan } from "../../core/applications/model.ts";
import {
  currentVersion,
  lastFinished,
  ownersOf,
  type Parts,
  partsOf,
  type ReleaseState,
  releaseStateOf,
  storedVersion,
} from "../../core/applications/parts.ts";
import { volumesOfVersion } from "../../core/applications/removal.ts";
import { diffSpecs } from "../../core/deployments/change.ts";
import { runsSame } from "../../core/deployments/rollback-targets.ts";
import { configVersionOf } from "../../core/run-spec.ts";
import { changedIds } from "../../definitions/edits/overlay-map.ts";
import type { Edit } from "../../definitions/index.ts";
import type { DesiredState } from "../../model.ts";
import { type ApiContext, currentTimestamp } from "../context.ts";
import { applyEdit, firstDenial } from "../handlers/apply-edit.ts";
import { activeJobs, checkJobs, jobChanges, submit } from "./checks.ts";
import { checkCopyName, checkRetainedVolumes, reusedVolumesOf } from "./copies.ts";
import {
  checkApplicationId,
  checkOwnership,
  defaultApplication,
  describeParts,
  sparingOthers,
} from "./owner.ts";
import { editOf, parseRelease } from "./request.ts";
import { renderRelease, serviceChange, wholeState } from "./views.ts";

/** A valid and authorized request. */
interface Checked {
  /** Absent if the parts are released again as they are defined. */
  readonly body?: ReleaseRequest;
  /** The named volumes that the parts in the body mount. */
  readonly volumes?: readonly string[];
  readonly edit: Edit;
  readonly named: Parts;
  readonly jobs: readonly ReleasedJob[];
  readonly serviceChanges: readonly PartChange[];
  /** The unchanged services whose secrets have been set since their version was created. */
  readonly restart: readonly PathId[];
}

export async function postRelease(context: ApiContext, request: ApiRequest): Promise<Reply<ReleaseResponse>> {
  const jobs = await activeJobs(context);
  if (!jobs.ok) return errorReply(jobs.error);
  const checked = await check(context, request, jobs.value);
  if (!checked.ok) return errorReply(checked.error);
  const { named, edit } = checked.value;
  if (named.services.length + named.jobs.length > 0)
    return await release(context, request, jobs.value, checked.value);
  // Empty groups have nothing to release.
  const respond = () => json<ReleaseResponse>({ application: ROOT, changes: [] });
  return queryFlag(request, "dryRun")
    ? respond()
    : await applyEdit(context, ok(edit), { isScoped: true }, respond);
}

/** Releases these parts of an application as they are defined, with the current values of their secrets. */
export async function releaseAgain(
  context: ApiContext,
  request: ApiRequest,
  named: Parts,
): Promise<Reply<ReleaseResponse>> {
  const active = await activeJobs(context);
  if (!active.ok) return errorReply(active.error);
  const { desired } = wholeState(context);
  const jobs = named.jobs.flatMap((id) => active.value.find(id) ?? []).map(active.value.withCurrentSecrets);
  const rejection =
    firstDenial(context, named.services) ??
    (await checkJobs(context, active.value, { jobs, removed: [] }, desired, false));
  if (rejection !== undefined) return errorReply(rejection);
  const edit: Edit = { ids: named.services, ignoredFields: [], change: ok };
  const changes = changesOf(context, desired, desired, named.services);
  return await release(context, request, active.value, { edit, named, jobs, ...changes });
}

async function release(
  context: ApiContext,
  request: ApiRequest,
  jobs: ReleasedJobs,
  checked: Checked,
): Promise<Reply<ReleaseResponse>> {
  const state = releaseStateOf(wholeState(context));
  const planned = planRelease(context, state, jobs, checked);
  if (!planned.ok) return errorReply(planned.error);
  const { edit, serviceChanges, restart } = checked;
  const plan = planned.value;
  const { application } = plan;
  const releases = state.applications.get(application) ?? [];
  const latest = releases.at(-1);
  const isDryRun = queryFlag(request, "dryRun");
  const changes = [...serviceChanges, ...jobChanges(jobs, { jobs: checked.jobs, removed: [] })];
  const standing = latest?.outcome === undefined ? latest : lastFinished(releases);
  const parts = { services: [...plan.named, ...plan.kept], jobs: plan.jobs };
  if (latest && standing && serviceChanges.length === 0 && records(state, jobs, standing, parts)) {
    if (isDryRun) return json({ application, changes: [] });
    const renewal = { kind: "renew", expiresAfterSeconds: plan.expiresAfterSeconds } as const;
    if (latest.expiry !== undefined && !(await context.services.amendRelease?.(latest, renewal)))
      return message(409, `${application} has just changed, so nothing was done; try again`);
    return json({ application, release: renderRelease(context, standing), changes: [] });
  }
  const snapshot = changes.length === 0 ? undefined : snapshotOf(context, state, jobs, plan);
  const options = { force: queryFlag(request, "force"), restart };
  const retained = checkRetainedVolumes(context, plan);
  if (retained !== undefined) return errorReply(retained);
  const reused = await reusedVolumesOf(context, plan, checked.volumes ?? []);
  if (!reused.ok) return errorReply(reused.error);
  const response = { application, changes, ...(reused.value.length > 0 && { reusedVolumes: reused.value }) };
  return await submit(context, { plan: { ...plan, snapshot }, edit, options, response }, isDryRun);
}

async function check(
  context: ApiContext,
  request: ApiRequest,
  released: ReleasedJobs,
): Promise<Result<Checked, Rejection>> {
  const body = parseRelease(request);
  if (!body.ok) return body;
  const parsed = editOf(context, request, body.value.services ?? []);
  if (!parsed.ok) return parsed;
  const edit = queryFlag(request, "prune")
    ? sparingOthers(context, parsed.value, body.value.application)
    : parsed.value;
  const jobs = parseJobs(context, released, body.value);
  if (!jobs.ok) return jobs;
  // The edit sees only what the client may view, so that its errors reveal nothing else. The core repeats it on all.
  const { desired } = context.services.state();
  const next = edit.change(desired, currentTimestamp(context));
  if (!next.ok) return err(firstDenial(context, edit.ids) ?? next.error);
  const ids = changedIds(desired.specs, next.value.specs);
  const change = { jobs: jobs.value, removed: [] };
  const after = {
    ...next.value,
    specs: new Map([...wholeState(context).desired.specs, ...next.value.specs]),
  };
  const rejection =
    firstDenial(context, ids) ??
    (await checkJobs(context, released, change, after, queryFlag(request, "dropVolumes")));
  if (rejection !== undefined) return err(rejection);
  const named = { services: ids, jobs: jobs.value.map(({ id }) => id) };
  const changes = changesOf(context, desired, next.value, ids);
  const specs = ids.flatMap((id) => next.value.specs.get(id) ?? []);
  const volumes = [...specs.flatMap(volumesOfVersion), ...jobs.value.flatMap((job) => job.volumes)];
  return ok({ body: body.value, volumes, edit, named, jobs: jobs.value, ...changes });
}

function parseJobs(
  { settings }: ApiContext,
  released: ReleasedJobs,
  body: ReleaseRequest,
): Result<readonly ReleasedJob[], Rejection> {
  const jobs = new Map<string, ReleasedJob>();
  for (const each of body.jobs ?? []) {
    const job = released.parse(each, settings.namespaces);
    if (!job.ok) return job;
    jobs.set(job.value.id, job.value);
  }
  return ok([...jobs.values()]);
}

function changesOf(
  context: ApiContext,
  desired: DesiredState,
  next: DesiredState,
  ids: readonly PathId[],
): Pick<Checked, "serviceChanges" | "restart"> {
  const state = releaseStateOf(wholeState(context));
  const secretVersion = context.services.releases?.secretVersion;
  const currentPinsOf = (id: PathId) => {
    const pins = Object.entries(currentVersion(state, id)?.secretVersions ?? {});
    return Object.fromEntries(pins.map(([name, version]) => [name, secretVersion?.(name) ?? version]));
  };
  const restart = ids.filter(
    (id) =>
      next.specs.has(id) && !isDeepEqual(currentPinsOf(id), currentVersion(state, id)?.secretVersions ?? {}),
  );
  const serviceChanges = [...diffSpecs(desired.specs, next.specs, new Set(restart))].map(([id, spec]) =>
    serviceChange(id, currentVersion(state, id), spec && { ...spec, secretVersions: currentPinsOf(id) }),
  );
  return { serviceChanges, restart };
}

function planRelease(
  context: ApiContext,
  state: ReleaseState,
  jobs: ReleasedJobs,
  { body, named, jobs: listed }: Checked,
): Result<ReleasePlan, Rejection> {
  const owners = ownersOf(state);
  const parts = describeParts(state, owners, jobs, named);
  if (parts.length === 0) return err(createRejection(422, "a release needs a service or a job"));
  const isNamed = body?.application !== undefined;
  const application =
    body?.application === undefined
      ? defaultApplication(context, state, parts)
      : absolutePath(body.application);
  const latest = state.applications.get(application)?.at(-1);
  const own = partsOf(owners, application, jobs);
  const expiresAfterSeconds = body?.expiresAfterSeconds;
  const copyOf = body?.copyOf === undefined ? undefined : absolutePath(body.copyOf);
  const expires = expiresAfterSeconds !== undefined || latest?.expiry !== undefined;
  const ownPaths = [...own.services, ...own.jobs.map(pathOfJob)];
  const isMember = parts.some(({ owner }) => owner?.application === application);
  const rejection =
    (isMember ? undefined : checkApplicationId(context, application)) ??
    (expires ? firstDenial(context, ownPaths) : undefined) ??
    (body && checkCopyName(context, jobs, application, copyOf)) ??
    checkOwnership(application, parts, { isNamed, expires, isCopy: copyOf !== undefined });
  if (rejection !== undefined) return err(rejection);
  if (expires && latest?.expiry === undefined && ownPaths.length > 0)
    return err(
      createRejection(409, `${application} exists without an expiry; only a new application can get one`),
    );
  const running = latest?.outcome === undefined ? latest : undefined;
  return ok({
    application,
    kind: "apply",
    ...(copyOf !== undefined && { copyOf }),
    follows: latest?.number ?? 0,
    followsOutcome: latest?.outcome,
    named: named.services,
    kept: [...new Set(own.services).difference(new Set(named.services))],
    jobs: jobPartsOf(jobs, listed, own.jobs, running),
    removedJobs: running?.removedJobs.filter((id) => !named.jobs.includes(id)) ?? [],
    expiresAfterSeconds,
  });
}

/** The release takes over the jobs that a running one has not written yet. */
function jobPartsOf(
  jobs: ReleasedJobs,
  listed: readonly ReleasedJob[],
  own: readonly string[],
  running: Release | undefined,
): readonly JobPart[] {
  const parts = new Map<string, JobPart>();
  for (const job of own.flatMap((id) => jobs.find(id) ?? [])) parts.set(job.id, { ...job, role: "kept" });
  for (const id of running?.removedJobs ?? []) parts.delete(id);
  for (const job of running?.jobs ?? []) if (job.role !== "kept") parts.set(job.id, job);
  for (const job of listed) parts.set(job.id, jobs.find(job.id) ? job : { ...job, role: "created" });
  return [...parts.values()];
}

/** Whether the release has exactly these parts, and its services run as it has recorded them. */
function records(
  state: ReleaseState,
  jobs: ReleasedJobs,
  release: Release,
  parts: { readonly services: readonly PathId[]; readonly jobs: readonly ReleasedJob[] },
): boolean {
  const runsAsRecorded = (id: PathId): boolean => {
    const recorded = storedVersion(state, id, release.services[id]);
    const current = currentVersion(state, id);
    if (recorded === undefined || current === undefined) return false;
    if (current.lastDeployment?.outcome === "canceled") return false;
    return configVersionOf(recorded) === configVersionOf(current) || runsSame(recorded, current);
  };
  const recordedJobs = new Map(release.jobs.map((job) => [job.id, job]));
  const isRecorded = (job: ReleasedJob): boolean => {
    const isWritten = release.outcome === undefined || jobs.diff(jobs.find(job.id), job) === undefined;
    return (
      isWritten && jobs.diff(job, recordedJobs.get(job.id) ?? job) === undefined && recordedJobs.has(job.id)
    );
  };
  return (
    release.kind !== "removal" &&
    Object.keys(release.services).length === parts.services.length &&
    release.jobs.length === parts.jobs.length &&
    parts.services.every(runsAsRecorded) &&
    parts.jobs.every(isRecorded)
  );
}

/** The jobs of a snapshot, if what runs now has settled, and no release has recorded it. */
function snapshotOf(
  context: ApiContext,
  state: ReleaseState,
  jobs: ReleasedJobs,
  plan: ReleasePlan,
): readonly ReleasedJob[] | undefined {
  const releases = state.applications.get(plan.application) ?? [];
  const services = [...plan.named, ...plan.kept].filter((id) => state.specs.has(id));
  const existing = { services, jobs: plan.jobs.flatMap(({ id }) => jobs.find(id) ?? []) };
  const deployments = [...wholeState(context).deployments.values()];
  const isSettled = (id: PathId) =>
    deployments.every(({ after }) => !after.has(id)) &&
    currentVersion(state, id)?.lastDeployment?.outcome !== "canceled";
  const isRunning = releases.length > 0 && plan.followsOutcome === undefined;
  if (isRunning || services.length + existing.jobs.length === 0 || !services.every(isSettled))
    return undefined;
  const current = lastFinished(releases);
  return current !== undefined && records(state, jobs, current, existing) ? undefined : existing.jobs;
}
