// `/v2/definitions/jobs`, which Metronome does not have: reads a job for editing, previews a change, and applies it unless
// another user has changed the job since.

import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import { err, type Result } from "../../../kernel/result.ts";
import type { AppliedDefinition, StoredDefinition } from "../../shared/api/definition-responses.ts";
import { errorReply, json, notFound, type Reply } from "../../shared/api/reply.ts";
import { type ApiRequest, bodyOf, queryFlag } from "../../shared/api/request.ts";
import { checkRevision, revisionOf } from "../../shared/api/revision.ts";
import type { RequestScope } from "../../shared/api/route.ts";
import { omitDefaults } from "../../shared/definitions/omit-defaults.ts";
import type { Rejection } from "../../shared/definitions/rejection.ts";
import { formatPlannedTask } from "../../shared/placement/planned-task.ts";
import { validateDefinition } from "../core/operations.ts";
import type { RunningJobs } from "../core/ports.ts";
import { describeRun } from "../definitions/demand.ts";
import { confinedRunSpec } from "../definitions/namespaces.ts";
import { parseJob } from "../definitions/parse.ts";
import type { JobDefinition } from "../definitions/types.ts";
import { withDayMatch } from "../schedule/cron.ts";
import { requirementsOfJob } from "./authorization.ts";
import { rejectionReply } from "./metronome.ts";
import { admitJob } from "./namespaces.ts";
import { renderDefinition, renderSchedule } from "./render.ts";
import { checkDayMatch, checkStrictRequest } from "./strict.ts";

export function getJobDefinition(
  jobs: RunningJobs,
  { params: { id = "" } }: ApiRequest,
  { namespaces }: RequestScope,
): Reply<StoredDefinition> {
  const job = jobs.state().jobs.get(id);
  if (job === undefined) return notFound(`Job '${id}' does not exist`);
  const fields = renderDefinition(job.definition);
  const schedules = job.definition.schedules.map((each) => withDayMatch(renderSchedule(each)));
  const definition = omitDefaults({ ...fields, schedules }, (candidate) => {
    const parsed = parseJob(candidate);
    return parsed.ok && checkDayMatch(candidate) === undefined
      ? { ...parsed.value, run: confinedRunSpec(id, parsed.value.run, namespaces()) }
      : undefined;
  });
  return json({ revision: revisionOf(fields), definition });
}

export async function postJobDefinition(
  jobs: RunningJobs,
  request: ApiRequest,
  scope: RequestScope,
): Promise<Reply<AppliedDefinition>> {
  const admitted = await admit(scope, request);
  if (!admitted.ok) return errorReply(admitted.error);
  // The user's verdicts are loaded, so no other request runs between this check and the change.
  const { id } = admitted.value;
  const current = jobs.state().jobs.get(id);
  const before = current && renderDefinition(current.definition);
  const conflict = checkRevision(request, id, before);
  if (conflict !== undefined) return errorReply(conflict);
  if (!queryFlag(request, "dryRun")) {
    const defined = await jobs.define(admitted.value, current === undefined ? "create" : "replace");
    return defined.ok ? json({ id }) : rejectionReply(defined.error, request);
  }
  const refusal = checkStrictRequest(jobs, request, admitted.value);
  if (refusal !== undefined) return errorReply(refusal);
  const rejection = validateDefinition(jobs.state(), admitted.value);
  if (rejection !== null) return rejectionReply(rejection, request);
  return json({
    id,
    before: before ?? null,
    after: renderDefinition(admitted.value),
    warnings: [],
    task: formatPlannedTask(describeRun(id, admitted.value.run)),
    needsForce: false,
  });
}

async function admit(
  { rights, namespaces }: RequestScope,
  request: ApiRequest,
): Promise<Result<JobDefinition, Rejection>> {
  const body = bodyOf(request);
  const parsed = body.ok ? parseJob(body.value) : body;
  if (!parsed.ok) return parsed;
  const { id, run } = parsed.value;
  const denial = rights?.checkChange(pathOfJob(id));
  if (denial !== undefined) return err(denial);
  const requirements = requirementsOfJob(id, confinedRunSpec(id, run, namespaces()));
  await rights?.loadUserVerdicts(requirements);
  const launchDenial = rights?.checkLaunch(requirements);
  return launchDenial === undefined ? admitJob(parsed.value, namespaces()) : err(launchDenial);
}
