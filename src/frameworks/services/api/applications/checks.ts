// What the requests for a release, a rollback and a removal share: the checks of the whole, and the start in the core.

import { pathOfJob } from "../../../../contract/auth/service-rules.ts";
import type { PartChange, ReleaseResponse } from "../../../../contract/calls/releases.ts";
import { err, ok, type Result } from "../../../../kernel/result.ts";
import { configKeyOf } from "../../../runtime/config-store.ts";
import { errorReply, json, type Reply } from "../../../shared/api/reply.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import type { JobsChange, ReleasedJobs } from "../../../shared/definitions/released-jobs.ts";
import type { ReleasePlan } from "../../core/applications/model.ts";
import type { Edit } from "../../definitions/index.ts";
import { writersAmong } from "../../definitions/writers.ts";
import type { ChangeOptions } from "../../interfaces.ts";
import type { DesiredState } from "../../model.ts";
import { DEFINITION_CHARACTERS_MAX } from "../../store/limits.ts";
import { releasesOwnerOf } from "../../store/ownership.ts";
import type { ApiContext } from "../context.ts";
import { mountsAmong } from "../guards/storage-names.ts";
import { applyEdit, checkEdit, firstDenial } from "../handlers/apply-edit.ts";
import { refuseMissingSecrets } from "./missing-secrets.ts";
import { renderRelease, wholeState } from "./views.ts";

export async function activeJobs({ services }: ApiContext): Promise<Result<ReleasedJobs, Rejection>> {
  if ((await services.releases?.isSupported()) !== true)
    return err(createRejection(409, "Releases need the upgrade to be finalized; run tepui upgrade finalize"));
  const jobs = services.releases?.jobs();
  return jobs === undefined
    ? err(createRejection(503, "The jobs framework has not started on the leader yet; try again"))
    : ok(jobs);
}

/** The cluster changes the jobs later without asking again, so this is where the user's permissions apply. */
export async function checkJobs(
  context: ApiContext,
  jobs: ReleasedJobs,
  change: JobsChange,
  { specs }: DesiredState,
  dropVolumes: boolean,
): Promise<Rejection | undefined> {
  const { rights, settings } = context;
  const denial = firstDenial(context, [...change.jobs.map(({ id }) => id), ...change.removed].map(pathOfJob));
  if (denial !== undefined) return denial;
  const changed = change.jobs.filter((job) => jobs.diff(jobs.find(job.id), job) !== undefined);
  if (changed.length === 0 && change.removed.length === 0) return undefined;
  for (const requirements of changed.map(jobs.requirementsOf)) {
    await rights?.loadUserVerdicts(requirements);
    const rejection = rights?.checkLaunch(requirements);
    if (rejection !== undefined) return rejection;
  }
  const services = { writers: () => writersAmong(specs.values()), mounts: () => mountsAmong(specs.values()) };
  const mayView = rights?.mayView ?? (() => true);
  return jobs.check(
    { jobs: changed, removed: change.removed },
    { namespaces: settings.namespaces, services, dropVolumes, mayView },
  );
}

export function jobChanges(jobs: ReleasedJobs, change: JobsChange): readonly PartChange[] {
  return [
    ...change.jobs.flatMap((job) => jobs.diff(jobs.find(job.id), job) ?? []),
    ...change.removed.map((id) => ({ part: "job", id, kind: "deleted", fields: [] }) as const),
  ];
}

export interface Submission {
  readonly plan: ReleasePlan;
  readonly edit: Edit;
  readonly options: ChangeOptions;
  readonly response: ReleaseResponse;
}

export async function submit(
  context: ApiContext,
  submission: Submission,
  isDryRun: boolean,
): Promise<Reply<ReleaseResponse>> {
  const { plan, edit, options, response } = submission;
  const quarantined = context.services.quarantine?.refusalFor(releasesOwnerOf(plan.application));
  if (quarantined !== undefined) throw quarantined;
  const rejection = checkSize(plan) ?? (isDryRun ? await checkEdit(context, edit, options) : undefined);
  if (rejection !== undefined) return errorReply(rejection);
  const refusal = await refuseMissingSecrets(context, edit, plan.jobs, response.changes);
  if (refusal !== undefined) return refusal;
  if (isDryRun) return json(response);
  return await applyEdit(context, ok(edit), { ...options, isScoped: true, release: plan }, ({ version }) => {
    const releases = wholeState(context).applications?.get(plan.application);
    const release = releases?.find((each) => each.version === version);
    return json({ ...response, ...(release && { release: renderRelease(context, release) }) });
  });
}

/** The record has each service twice, with a version. */
function checkSize({ application, named, kept, jobs, snapshot = [] }: ReleasePlan): Rejection | undefined {
  const version = new Date(0).toISOString();
  const services = JSON.stringify([...named, ...kept].map((id) => [id, version])).length * 2;
  // Config files have keys of their own.
  const withoutFiles = (name: string, value: unknown) =>
    name === "configs" && Array.isArray(value) ? value.map(configKeyOf) : value;
  const sizeOf = (all: object) => JSON.stringify(all, withoutFiles).length;
  const size = services + Math.max(sizeOf(jobs), sizeOf(snapshot));
  const limit = `more than ${DEFINITION_CHARACTERS_MAX} (DEFINITION_CHARACTERS_MAX)`;
  return size <= DEFINITION_CHARACTERS_MAX
    ? undefined
    : createRejection(422, `A release of ${application} would have ${size} characters, ${limit}; split it`);
}
