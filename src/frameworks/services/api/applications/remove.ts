// `DELETE /v2/applications/{id}`: starts the removal of an application's services and jobs, and on request of its volumes.
import type { ReleaseResponse } from "../../../../contract/calls/releases.ts";
import { ok } from "../../../../kernel/result.ts";
import { REMEDY_HINT } from "../../../runtime/records/quarantine.ts";
import { errorReply, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, idParam, queryFlag } from "../../../shared/api/request.ts";
import { createRejection } from "../../../shared/definitions/rejection.ts";
import { releaseStateOf } from "../../core/applications/parts.ts";
import { planRemoval, withoutServices } from "../../core/applications/removal.ts";
import type { Edit } from "../../definitions/index.ts";
import type { ApiContext } from "../context.ts";
import { firstDenial } from "../handlers/apply-edit.ts";
import { activeJobs, checkJobs, jobChanges, submit } from "./checks.ts";
import { serviceChange, unknownApplication, visibleReleases, wholeState } from "./views.ts";

export async function deleteApplication(
  context: ApiContext,
  request: ApiRequest,
): Promise<Reply<ReleaseResponse>> {
  const application = idParam(request);
  const jobs = await activeJobs(context);
  if (!jobs.ok) return errorReply(jobs.error);
  const latest = visibleReleases(context, application).at(-1);
  if (latest === undefined) return unknownApplication(application);
  // A quarantined service may be one of its parts, or mount its volumes.
  if (context.services.quarantine !== undefined) return errorReply(QUARANTINED);
  const whole = wholeState(context);
  const state = { ...releaseStateOf(whole), versions: whole.versions };
  const plan = planRemoval(state, latest, jobs.value, queryFlag(request, "volumes"));
  const change = { jobs: [], removed: plan.removedJobs };
  const volumes = plan.volumes?.names ?? [];
  const rejection =
    firstDenial(context, plan.named) ??
    context.rights?.checkLaunch({ users: [], secrets: [], volumes }) ??
    (await checkJobs(context, jobs.value, change, whole.desired, true));
  if (rejection !== undefined) return errorReply(rejection);
  const edit: Edit = {
    ids: plan.named,
    ignoredFields: [],
    change: (desired, version) => ok(withoutServices(desired, version, plan.named)),
  };
  const existing = plan.named.flatMap((id) => state.specs.get(id) ?? []);
  const deletions = existing.map((spec) => serviceChange(spec.definition.id, spec, undefined));
  const response = { application, changes: [...deletions, ...jobChanges(jobs.value, change)], volumes };
  return await submit(context, { plan, edit, options: {}, response }, queryFlag(request, "dryRun"));
}

const QUARANTINED = createRejection(
  409,
  `No application can be removed while a service is quarantined. ${REMEDY_HINT}`,
);
