// `POST /v2/applications/{id}/rollback`: returns the services, jobs and secrets of an application to an earlier release.
import { pathOfJob } from "../../../../contract/auth/service-rules.ts";
import type { ReleaseResponse } from "../../../../contract/calls/releases.ts";
import { err, ok, type Result } from "../../../../kernel/result.ts";
import { errorReply, json, message, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, idParam, queryFlag } from "../../../shared/api/request.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import type { Release, ReleasePlan } from "../../core/applications/model.ts";
import {
  currentVersion,
  lastFinished,
  ownersOf,
  partsOf,
  pathsOf,
  releaseStateOf,
} from "../../core/applications/parts.ts";
import { returnTargets } from "../../core/applications/progress.ts";
import {
  isUnchanged,
  previousRelease,
  type Rollback,
  type RollbackContext,
  rollbackTo,
} from "../../core/applications/rollback-target.ts";
import { restored } from "../../core/deployments/rollback-targets.ts";
import { versionOf } from "../../core/run-spec.ts";
import { draftOf, dropSpec, finishDraft, putSpec } from "../../definitions/edits/draft.ts";
import type { Edit } from "../../definitions/index.ts";
import { type ApiContext, currentTimestamp } from "../context.ts";
import { checkLaunches, firstDenial } from "../handlers/apply-edit.ts";
import { activeJobs, checkJobs, jobChanges, submit } from "./checks.ts";
import { renderRelease, serviceChange, unknownApplication, visibleReleases, wholeState } from "./views.ts";

export async function rollBackApplication(
  context: ApiContext,
  request: ApiRequest,
): Promise<Reply<ReleaseResponse>> {
  const application = idParam(request);
  const jobs = await activeJobs(context);
  if (!jobs.ok) return errorReply(jobs.error);
  const releases = visibleReleases(context, application);
  const latest = releases.at(-1);
  if (latest === undefined) return unknownApplication(application);
  const denial = firstDenial(context, pathsOf(latest));
  if (denial !== undefined) return errorReply(denial);
  const to = request.query.get("to")?.trim();
  const current = lastFinished(releases);
  if (
    latest.outcome === undefined &&
    latest.kind !== "rollback" &&
    current !== undefined &&
    Number(to ?? current.number) === current.number
  )
    return await returnRunning(context, latest, current, queryFlag(request, "dryRun"));
  const state = releaseStateOf(wholeState(context));
  const scope = { state, owners: ownersOf(state), jobs: jobs.value };
  const rollback = choose(scope, releases, application, to);
  return rollback.ok
    ? await restore(context, request, scope, latest, rollback.value)
    : errorReply(rollback.error);
}

function choose(
  scope: RollbackContext,
  releases: readonly Release[],
  application: string,
  to: string | undefined,
): Result<Rollback, Rejection> {
  if (to === undefined) {
    const previous = previousRelease(scope, releases);
    const hint = `--to selects any finished one that tepui app show ${application} lists`;
    const refusal = `${application} has no earlier release that has worked; ${hint}`;
    return previous === undefined ? err(createRejection(409, refusal)) : ok(previous);
  }
  const target = releases.find(({ number }) => number === Number(to));
  if (target === undefined) return err(createRejection(404, `${application} has no release ${to}`));
  // A rollback runs no release step, so it must not be the way in for a release whose step may never have succeeded.
  const rollback = target.outcome === "finished" ? rollbackTo(scope, target) : err("it has never finished");
  if (rollback.ok) return rollback;
  return err(
    createRejection(409, `${application} cannot return to release ${to}, because ${rollback.error}`),
  );
}

/** The old instances that still run keep running, because the services return to their very versions. */
async function returnRunning(
  context: ApiContext,
  running: Release,
  { number: restores }: Release,
  isDryRun: boolean,
): Promise<Reply<ReleaseResponse>> {
  const { application } = running;
  if (running.kind === "removal") return message(409, `${application} is being removed`);
  const whole = wholeState(context);
  const targets = returnTargets(whole, running);
  const denial = await checkLaunches(context, [...targets.values()]);
  if (denial !== undefined) return errorReply(denial);
  const state = releaseStateOf(whole);
  const changes = [...targets].map(([id, spec]) => serviceChange(id, currentVersion(state, id), spec));
  if (isDryRun) return json({ application, restores, changes });
  const hasReturned = await context.services.amendRelease?.(running, { kind: "roll-back" });
  const ended = visibleReleases(context, application).find(({ number }) => number === running.number);
  if (hasReturned !== true || ended === undefined)
    return message(409, `release ${running.number} of ${application} is just ending; try again`);
  return json({ application, release: renderRelease(context, ended), restores, changes });
}

async function restore(
  context: ApiContext,
  request: ApiRequest,
  { state, owners, jobs }: RollbackContext,
  latest: Release,
  rollback: Rollback,
): Promise<Reply<ReleaseResponse>> {
  const { application } = latest;
  const { target, services, removed } = rollback;
  const restores = target.number;
  const isDryRun = queryFlag(request, "dryRun");
  const denial = firstDenial(context, [...services.keys(), ...rollback.jobs.map(({ id }) => pathOfJob(id))]);
  if (denial !== undefined) return errorReply(denial);
  // A repeated request finds its work done.
  if (latest.restores === restores && (latest.outcome === undefined || isUnchanged(jobs, rollback)))
    return json({
      application,
      ...(!isDryRun && { release: renderRelease(context, latest) }),
      restores,
      changes: [],
    });
  const edit = editOf(context, state, services);
  const next = edit.change(wholeState(context).desired, currentTimestamp(context));
  const rejection = next.ok ? await checkJobs(context, jobs, rollback, next.value, true) : next.error;
  if (rejection !== undefined) return errorReply(rejection);
  const own = partsOf(owners, application, jobs);
  const others = own.jobs.filter(
    (id) => !removed.includes(id) && rollback.jobs.every((each) => each.id !== id),
  );
  const plan: ReleasePlan = {
    application,
    kind: "rollback",
    restores,
    follows: latest.number,
    followsOutcome: latest.outcome,
    named: [...services.keys()],
    kept: own.services.filter((id) => !services.has(id)),
    jobs: [
      ...rollback.jobs.map(({ role: _, ...job }) => job),
      ...others.flatMap((id) => jobs.find(id) ?? []).map((job) => ({ ...job, role: "kept" }) as const),
    ],
    removedJobs: removed,
  };
  const serviceChanges = [...services].map(([id, spec]) => {
    const current = currentVersion(state, id);
    return serviceChange(id, current, spec && restored(spec, current ?? spec));
  });
  const response = { application, restores, changes: [...serviceChanges, ...jobChanges(jobs, rollback)] };
  // A rollback is the way out of a release that hangs.
  const force = queryFlag(request, "force") || latest.outcome === undefined;
  return await submit(context, { plan, edit, options: { force, rollback: plan.named }, response }, isDryRun);
}

/** Each restored definition becomes a new version, which passes the checks of any other change. */
function editOf(
  { settings }: ApiContext,
  state: RollbackContext["state"],
  services: Rollback["services"],
): Edit {
  const ids = [...services.keys()];
  const change: Edit["change"] = (desired, version) => {
    const draft = draftOf(desired, version, settings);
    for (const [id, spec] of services) {
      const current = desired.specs.get(id);
      if ((current && versionOf(current)) !== state.specs.get(id)?.definition.version)
        return err(createRejection(409, `${id} has just changed, so nothing was rolled back`));
      if (spec === undefined) dropSpec(draft, id);
      else putSpec(draft, restored(spec, current ?? spec));
    }
    return finishDraft(draft, ids);
  };
  return { ids, ignoredFields: [], change };
}
