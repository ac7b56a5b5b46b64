// The jobs' part of a release. The services check it with the user's permissions, record it, and hand it back when it is due.

import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import type { PartChange } from "../../../contract/calls/releases.ts";
import { readLabel } from "../../../contract/labels.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { isDeepEqual } from "../../../kernel/deep-equal.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { summarizeConfig } from "../../shared/config-summary.ts";
import { diffFields } from "../../shared/definitions/diff-fields.ts";
import { type Namespaces, withBoundUser } from "../../shared/definitions/namespaces.ts";
import { createRejection, type Rejection, rejectionOfPart } from "../../shared/definitions/rejection.ts";
import type {
  JobsChange,
  JobsCheck,
  ReleasedJob,
  ReleasedJobs,
} from "../../shared/definitions/released-jobs.ts";
import { type FindSecretVersion, pinSecrets } from "../../shared/tasks/secrets.ts";
import type { Job } from "../core/model.ts";
import { validateDefinition } from "../core/operations.ts";
import { imageOf } from "../core/pins/image-digest.ts";
import type { JobRejection, RunningJobs } from "../core/ports.ts";
import { NO_PROGRESS } from "../core/step.ts";
import { parseChronosJob } from "../definitions/chronos.ts";
import { sortByDependencies } from "../definitions/dependencies.ts";
import { parseJob } from "../definitions/parse.ts";
import type { JobDefinition } from "../definitions/types.ts";
import { volumeRequestsOfJob } from "../definitions/volumes.ts";
import { withStartOf } from "../schedule/interval.ts";
import { requirementsOfJob } from "./authorization.ts";
import { admitJob } from "./namespaces.ts";
import { renderDefinition } from "./render.ts";
import { checkDayMatch, checkVolumesKept } from "./strict.ts";
import { volumeErrorOf } from "./writers.ts";

export function releasedJobs(jobs: RunningJobs, secretVersion?: FindSecretVersion): ReleasedJobs {
  return {
    ids: () => [...jobs.state().jobs.keys()],
    find(id) {
      const stored = storedOf(jobs, id);
      return stored && toReleased(stored);
    },
    volumesExcept: (ids) =>
      [...jobs.state().jobs].flatMap(([id, { definition }]) =>
        ids.has(id) ? [] : toReleased(definition).volumes,
      ),
    parse: (body, namespaces) => parse(jobs, body, namespaces, secretVersion),
    withCurrentSecrets: (job) => toReleased(withCurrentSecrets(definitionOf(job), secretVersion)),
    requirementsOf: (job) => requirementsOfJob(job.id, definitionOf(job).run),
    check: (change, context) => check(jobs, change, context),
    diff,
    apply: (...request) => apply(jobs, ...request),
  };
}

function storedOf(jobs: RunningJobs, id: string): JobDefinition | undefined {
  return jobs.state().jobs.get(id)?.definition;
}

/** The digest is omitted, because the release's services determine it. */
function toReleased({ pinnedImage: _, ...definition }: JobDefinition): ReleasedJob {
  const { id, run } = definition;
  const volumes = volumeRequestsOfJob(id, run).map(({ name }) => name);
  return { id, definition, volumes, ...(run.secretVersions && { secretVersions: run.secretVersions }) };
}

function definitionOf({ definition }: ReleasedJob): JobDefinition {
  return definition as JobDefinition;
}

function parse(
  jobs: RunningJobs,
  body: { readonly id?: unknown; readonly name?: unknown },
  namespaces: Namespaces,
  secretVersion: FindSecretVersion | undefined,
): Result<ReleasedJob, Rejection> {
  const name = jobName(String(body.id ?? body.name));
  const parsed =
    body.id === undefined && body.name !== undefined ? parseChronos(jobs, body) : parseMetronome(body);
  if (!parsed.ok) return err(rejectionOfPart(name, parsed.error));
  const { id } = parsed.value;
  const run = withBoundUser(pathOfJob(id), parsed.value.run, namespaces);
  const schedules = parsed.value.schedules.map((each) => withStartOf(storedOf(jobs, id)?.schedules, each));
  const definition = withCurrentSecrets({ ...parsed.value, schedules, run }, secretVersion);
  // A refusal describes the namespace's policy, so `check` repeats it after the authorization.
  const admitted = admitJob(definition, namespaces);
  return ok(toReleased(admitted.ok ? admitted.value : definition));
}

function withCurrentSecrets(job: JobDefinition, secretVersion: FindSecretVersion | undefined): JobDefinition {
  const { secretVersions: _, ...run } = job.run;
  return { ...job, run: { ...run, ...pinSecrets(run.secrets, secretVersion) } };
}

function parseMetronome(body: object): Result<JobDefinition, Rejection> {
  const ambiguous = checkDayMatch(body);
  return ambiguous === undefined ? parseJob(body) : err(ambiguous);
}

function parseChronos(jobs: RunningJobs, body: object): Result<JobDefinition, Rejection> {
  const parsed = parseChronosJob(body, (id) => storedOf(jobs, id));
  return parsed.ok ? parsed : err(createRejection(422, parsed.error));
}

function diff(before: ReleasedJob | undefined, after: ReleasedJob): PartChange | undefined {
  const { id } = after;
  if (before === undefined) return { part: "job", id, kind: "new", fields: [] };
  const fields = diffFields(fieldsOf(before, before), fieldsOf(after, before), summarizeConfig);
  return fields.length === 0 ? undefined : { part: "job", id, kind: "changed", fields };
}

function fieldsOf(job: ReleasedJob, before: ReleasedJob): object {
  const definition = definitionOf(job);
  const schedules = definition.schedules.map((each) => withStartOf(definitionOf(before).schedules, each));
  return { ...renderDefinition({ ...definition, schedules }), secretVersions: job.secretVersions ?? {} };
}

/** All jobs as the change leaves them. */
function jobsAfter(jobs: RunningJobs, change: JobsChange): ReadonlyMap<string, Job> {
  const after = new Map(jobs.state().jobs);
  for (const id of change.removed) after.delete(id);
  for (const job of change.jobs) after.set(job.id, { definition: definitionOf(job), progress: NO_PROGRESS });
  return after;
}

function check(jobs: RunningJobs, change: JobsChange, context: JobsCheck): Rejection | undefined {
  const after = jobsAfter(jobs, change);
  for (const job of change.jobs) {
    const rejection = checkJob(definitionOf(job), storedOf(jobs, job.id), after, context);
    if (rejection !== undefined) return rejectionOfPart(jobName(job.id), rejection);
  }
  const refusal = refusalOf(jobs, change, after, context.mayView);
  return refusal === undefined ? undefined : createRejection(422, refusal);
}

function checkJob(
  definition: JobDefinition,
  stored: JobDefinition | undefined,
  after: ReadonlyMap<string, Job>,
  { namespaces, services, dropVolumes }: JobsCheck,
): Rejection | undefined {
  const admitted = admitJob(definition, namespaces);
  if (!admitted.ok) return admitted.error;
  const error = volumeErrorOf(definition, stored, after, services, namespaces);
  if (error !== undefined) return createRejection(422, error);
  return dropVolumes ? undefined : checkVolumesKept(stored, definition);
}

/** The checks of the core. They precede the first write, so that the core refuses no part of the change. */
function refusalOf(
  jobs: RunningJobs,
  change: JobsChange,
  after: ReadonlyMap<string, Job>,
  mayView: (path: string) => boolean,
): string | undefined {
  const isVisible = (id: string) => mayView(pathOfJob(id));
  for (const id of [...change.jobs.map((each) => each.id), ...change.removed]) {
    const quarantined = jobs.quarantine?.refusalFor(id);
    if (quarantined !== undefined) throw quarantined;
  }
  for (const job of change.jobs) {
    const { id, dependencies } = definitionOf(job);
    const hidden = dependencies.map((each) => each.id).filter((each) => !isVisible(each));
    const rejection: JobRejection | null =
      hidden.length > 0
        ? { kind: "unknown-dependencies", ids: hidden }
        : validateDefinition({ jobs: after }, definitionOf(job), storedOf(jobs, id) ?? null);
    if (rejection !== null) return `${jobName(id)}: ${describe(rejection)}`;
  }
  for (const { definition } of change.removed.length === 0 ? [] : after.values()) {
    const parent = definition.dependencies.find(({ id }) => change.removed.includes(id));
    if (parent === undefined) continue;
    return `${isVisible(definition.id) ? jobName(definition.id) : "another job"} depends on ${jobName(parent.id)}`;
  }
  return undefined;
}

function describe(rejection: JobRejection): string {
  if (rejection.kind === "invalid") return `${rejection.path}: ${rejection.error}`;
  if (rejection.kind === "unknown-dependencies") return `job not found: ${rejection.ids.join(", ")}`;
  return rejection.kind === "cycle" ? "its dependencies would form a cycle" : rejection.kind;
}

async function apply(
  jobs: RunningJobs,
  ...[change, digests, audit]: Parameters<ReleasedJobs["apply"]>
): Promise<string | undefined> {
  // Every viewer of the release reads the refusal, so it names no other job.
  const isOwn = (path: string) =>
    change.jobs.some((job) => definitionOf(job).dependencies.some(({ id }) => pathOfJob(id) === path));
  const refusal = refusalOf(jobs, change, jobsAfter(jobs, change), isOwn);
  if (refusal !== undefined) return refusal;
  const audited = <Value>(id: string, act: () => Value): Value =>
    audit === undefined ? act() : jobs.onBehalfOf({ ...audit, about: [pathOfJob(id)] }, act);
  const changed = change.jobs
    .map((job) => withPinnedImage(definitionOf(job), digests))
    .filter((each) => !isDeepEqual(each, storedOf(jobs, each.id)));
  const removed = change.removed.flatMap((id) => storedOf(jobs, id) ?? []);
  // Each call takes its step at once, so no run starts between two of them.
  const results = await Promise.all([
    ...sortByDependencies(changed).map((each) => audited(each.id, () => jobs.define(each, "upsert"))),
    ...sortByDependencies(removed)
      .toReversed()
      .map(({ id }) => audited(id, () => jobs.remove(id, { stopRuns: true }))),
  ]);
  const failed = results.find((each) => !each.ok);
  if (failed !== undefined) throw new Error(`a job could not be changed: ${describe(failed.error)}`);
  return undefined;
}

function withPinnedImage(job: JobDefinition, digests: Readonly<Record<string, string>>): JobDefinition {
  const name = imageOf(job.run) ?? "";
  const digest = Object.hasOwn(digests, name) ? digests[name] : undefined;
  const isPinned = digest !== undefined && readLabel(job.labels, "TEPUI_PIN_IMAGE") !== false;
  return isPinned ? { ...job, pinnedImage: { name, digest } } : job;
}
