// `/v2/rollbacks`, which Marathon does not have: rolls back one app or pod, to a version that the scheduler chooses.

import { err, ok } from "../../../../kernel/result.ts";
import { errorReply, json, message, notFound, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, idParam, queryFlag } from "../../../shared/api/request.ts";
import { createRejection } from "../../../shared/definitions/rejection.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import {
  previousVersion,
  restored,
  rollbackTargets,
  updates,
} from "../../core/deployments/rollback-targets.ts";
import { instanceCountOf, versionOf } from "../../core/run-spec.ts";
import { settingsOf } from "../../core/settings/settings.ts";
import { draftOf, finishDraft, putSpec } from "../../definitions/edits/draft.ts";
import type { Edit } from "../../definitions/index.ts";
import type { CancelOptions, ChangeResult } from "../../interfaces.ts";
import type { Deployment, RunSpec, ServicesState } from "../../model.ts";
import type { ApiContext } from "../context.ts";
import { changeErrorReply, deploymentIdOf } from "../deployment-replies.ts";
import type { ReplyTo, RolledBackService } from "../responses.ts";
import { removalMessage } from "../version-history.ts";
import { applyEdit } from "./apply-edit.ts";

type RollbackReply = ReplyTo<"POST /v2/rollbacks/{id+}">;

export async function rollBack(context: ApiContext, request: ApiRequest): Promise<RollbackReply> {
  const { services, rights } = context;
  const id = idParam(request);
  const current = services.state().desired.specs.get(id);
  if (current === undefined) return notFound(`Service '${id}' does not exist`);
  const denial = rights?.checkChange(id);
  if (denial !== undefined) return errorReply(denial);
  // A deployment is hidden if it also changes services that the client may not view.
  const state = services.unrestrictedState?.() ?? services.state();
  const deployment = state.deployments.values().find(({ after }) => after.has(id));
  const to = request.query.get("to");
  if (queryFlag(request, "deployment")) {
    if (to !== null) return message(400, "A whole deployment cannot be rolled back to a version");
    if (deployment === undefined) return message(409, `${id} has no deployment in progress`);
    return await cancel(context, state, deployment, { force: false });
  }
  if (to === null && deployment !== undefined && updates(deployment, id))
    return await cancel(context, state, deployment, { force: false, specId: id });
  if (to !== null && Number.isNaN(Date.parse(to)))
    return message(422, `'${to}' is not a version; tepui service show ${id} lists them`);
  const version = to === null ? null : new Date(to).toISOString();
  const target =
    version === null ? previousVersion(state.versions, current) : state.versions.get(id)?.get(version);
  if (target?.kind === current.kind)
    return await restore(context, state, target, queryFlag(request, "force"));
  if (version === null) return noOlderVersion(id);
  return notFound(
    removalMessage(state, id, version) ?? `Service '${id}' does not exist in version ${version}`,
  );
}

async function cancel(
  { services }: ApiContext,
  state: ServicesState,
  deployment: Deployment,
  options: CancelOptions,
): Promise<RollbackReply> {
  const targets = rollbackTargets(state, deployment, options);
  if (targets.size === 0 && options.specId !== undefined) return noOlderVersion(options.specId);
  const canceled = await services.cancelDeployment(deployment.id, options);
  if (!canceled.ok) return changeErrorReply(canceled.error);
  if (canceled.value === undefined)
    return message(409, "The deployment has just ended, or it also changes services outside your namespaces");
  return rollbackReply(state, canceled.value, targets);
}

/** The restored definition becomes a new version, which passes the checks of any other change. */
async function restore(
  context: ApiContext,
  state: ServicesState,
  target: RunSpec,
  force: boolean,
): Promise<RollbackReply> {
  const { id } = target.definition;
  // A rollback runs no release step, so it must not be the way in for a version whose step may never have succeeded.
  const isUnproved =
    target.wasHealthy !== true && (target.lastDeployment?.outcome ?? "finished") !== "finished";
  if (isUnproved && settingsOf(target).rollout.releaseCommand !== undefined)
    return message(
      409,
      `That version of ${id} has never served, and a rollback would skip its release step; apply it again`,
    );
  const expected = state.desired.specs.get(id)?.definition.version;
  const change: Edit["change"] = (desired, version) => {
    const current = desired.specs.get(id);
    if (current === undefined || versionOf(current) !== expected)
      return err(createRejection(409, `${id} has just changed, so it was not rolled back`));
    const draft = draftOf(desired, version, context.settings);
    putSpec(draft, restored(target, current));
    return finishDraft(draft, [id]);
  };
  const options = { force, isScoped: true, rollback: [id] };
  return await applyEdit(context, ok({ ids: [id], ignoredFields: [], change }), options, (applied) =>
    rollbackReply(state, applied, new Map([[id, target]])),
  );
}

function noOlderVersion(id: PathId): Reply<never> {
  return message(
    409,
    `${id} has no older version to roll back to; --to selects any that tepui service show lists`,
  );
}

function rollbackReply(
  { desired, versions }: ServicesState,
  changed: ChangeResult,
  targets: ReadonlyMap<PathId, RunSpec | undefined>,
): RollbackReply {
  const services = [...targets].map(([id, target]): RolledBackService => {
    const [old, spec] = [desired.specs.get(id), changed.desired.specs.get(id)];
    const previousInstances = old === undefined ? 0 : instanceCountOf(old);
    if (target === undefined || spec === undefined) return { id, previousInstances };
    const wasHealthy = versions.get(id)?.get(versionOf(target))?.wasHealthy === true;
    return {
      id,
      restoredVersion: versionOf(target),
      wasHealthy,
      instances: instanceCountOf(spec),
      previousInstances,
    };
  });
  return json({ version: changed.version, deploymentId: deploymentIdOf(changed), services });
}
