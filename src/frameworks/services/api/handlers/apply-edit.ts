// The common path of all requests that change the desired state.

import type { ClaimRefusal } from "../../../../kernel/declarations/claims.ts";
import { isDeepEqual } from "../../../../kernel/deep-equal.ts";
import { err, type Result } from "../../../../kernel/result.ts";
import type { WorkloadClaims } from "../../../runtime/claim-registry.ts";
import { errorReply, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, queryFlag } from "../../../shared/api/request.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Edit } from "../../definitions/index.ts";
import type { AppDefinition, PodDefinition } from "../../definitions/types.ts";
import { addedClaims } from "../../discovery/claims.ts";
import type { ChangeOptions, ChangeResult, DeploymentConflict } from "../../interfaces.ts";
import type { DesiredState, RunSpec, ServicesState } from "../../model.ts";
import { combinedRequirements } from "../auth/restricted-services.ts";
import { type ApiContext, currentTimestamp } from "../context.ts";
import { changeErrorReply } from "../deployment-replies.ts";
import { checkCanaries } from "../guards/canaries.ts";
import { checkCounts } from "../guards/counts.ts";
import { checkDefinitionSizes } from "../guards/definition-size.ts";
import { withWarning } from "../guards/ignored-input.ts";
import { checkMembers } from "../guards/members.ts";
import { checkNamespaceRules, launchedBy } from "../guards/namespaces.ts";
import { changeIfReplaceable } from "../guards/replacements.ts";
import { addsSiteLabels, checkRoutes, SITE_LABELS_REFUSAL } from "../guards/routes.ts";
import { checkStorageNames } from "../guards/storage-names.ts";
import { checkVolumesUnchanged } from "../guards/volumes.ts";
import { checkWriters } from "../guards/writers.ts";

export interface AppliedEdit extends ChangeResult {
  /** The first id in the request. */
  readonly id: PathId;
  /** True if the app, pod or group did not exist before. */
  readonly isNew: boolean;
  /** The desired state before the core assigned versions and service ports. */
  readonly requested: DesiredState;
}

/** @param respond builds the response after the change is persisted */
export async function applyEdit<Body>(
  context: ApiContext,
  edit: Result<Edit, Rejection>,
  options: ChangeOptions,
  respond: (applied: AppliedEdit) => Reply<Body>,
  isFinalized = false,
): Promise<Reply<Body>> {
  const { services, settings, rights } = context;
  if (!edit.ok) return errorReply(edit.error);
  const { ids, change: edited } = edit.value;
  const [id = "/"] = ids;
  // Errors in an edit of the root group can name any service.
  const denial = rights?.isMember === true && ids.includes("/") ? rights.checkChange("/") : undefined;
  if (denial !== undefined) return errorReply(denial);
  const state = services.state();
  let isNew = false;
  let requested: DesiredState | undefined;
  const changed = await changeWithClaims(
    context,
    (desired, version) => {
      isNew = !desired.specs.has(id) && !desired.groups.has(id);
      const unchecked = edited(desired, version);
      const next = checkChange(desired, unchecked, state, settings, context.otherWorkloads);
      if (next.ok && !isFinalized && addsSiteLabels(desired, next.value)) return err(SITE_LABELS_REFUSAL);
      if (next.ok) requested = next.value;
      // These checks precede the authorization, and their errors describe a namespace's policy and limits.
      else if (unchecked.ok) return err(firstDenial(context, ids) ?? next.error);
      return next;
    },
    options,
  );
  // The core cannot wait for the masters, so the change is repeated once they have confirmed the finalization.
  if (
    !changed.ok &&
    changed.error === SITE_LABELS_REFUSAL &&
    (await services.releases?.isSupported()) !== false
  )
    return await applyEdit(context, edit, options, respond, true);
  if (!changed.ok) return changeErrorReply(changed.error);
  return withWarning(
    respond({ ...changed.value, id, isNew, requested: requested ?? changed.value.desired }),
    edit.value,
  );
}

/** The core cannot wait for the masters, so a change that needs claims is abandoned, and repeated once it has them. */
async function changeWithClaims(
  context: ApiContext,
  change: Edit["change"],
  options: ChangeOptions,
  taken: readonly WorkloadClaims[] = [],
): Promise<Result<ChangeResult, Rejection | DeploymentConflict>> {
  const { claims } = context.services;
  if (claims === undefined || context.settings.namespaces.policies.size === 0)
    return await changeIfReplaceable(context, change, options);
  let needed: readonly WorkloadClaims[] = [];
  const changed = await changeIfReplaceable(
    context,
    (desired, version) => {
      const next = change(desired, version);
      needed = next.ok ? addedClaims(desired, next.value) : [];
      return needed.length === 0 || isDeepEqual(needed, taken) ? next : err(UNCLAIMED);
    },
    options,
  );
  if (changed.ok || changed.error !== UNCLAIMED) return changed;
  const rejection = await rejectionOfClaims(context, needed, () => claims.take(needed));
  if (rejection !== undefined) return err(rejection);
  return await changeWithClaims(context, change, options, needed).finally(() => claims.release(needed));
}

export function firstDenial({ rights }: ApiContext, paths: readonly string[]): Rejection | undefined {
  return paths.map((path) => rights?.checkChange(path)).find((each) => each !== undefined);
}

/** For a dry run: what `applyEdit` would refuse, except for running deployments and replacements that cannot start. */
export async function checkEdit(
  context: ApiContext,
  edit: Edit,
  { restart = [] }: ChangeOptions,
): Promise<Rejection | undefined> {
  const { services, settings, otherWorkloads } = context;
  const state = services.state();
  const { desired } = state;
  const edited = edit.change(desired, currentTimestamp(context));
  const next = checkChange(desired, edited, state, settings, otherWorkloads);
  if (!next.ok) return next.error;
  if (addsSiteLabels(desired, next.value) && (await services.releases?.isSupported()) === false)
    return SITE_LABELS_REFUSAL;
  const needed = addedClaims(desired, next.value);
  return (
    (await checkLaunches(context, launchedBy(desired, next.value, restart))) ??
    (await rejectionOfClaims(context, needed, () => services.claims?.check(needed)))
  );
}

export async function checkLaunches(
  { rights }: ApiContext,
  specs: readonly (RunSpec | undefined)[],
): Promise<Rejection | undefined> {
  const requirements = combinedRequirements(specs);
  await rights?.loadUserVerdicts(requirements);
  return rights?.checkLaunch(requirements);
}

const UNCLAIMED = createRejection(409, "The change needs claims");

/** @param ask returns the masters' refusal */
export async function rejectionOfClaims(
  context: ApiContext,
  needed: readonly WorkloadClaims[],
  ask: () => Promise<ClaimRefusal | undefined> | undefined,
): Promise<Rejection | undefined> {
  if (needed.length === 0) return undefined;
  const denial = firstDenial(
    context,
    needed.map(({ path }) => path),
  );
  if (denial !== undefined) return denial;
  const refusal = await ask();
  return refusal === undefined
    ? undefined
    : createRejection(422, "Object is not valid", [{ path: "/", errors: [refusal.message] }]);
}

/** The checks that every change must pass. @param next the result of a change to `desired` */
export function checkChange(
  desired: DesiredState,
  next: Result<DesiredState, Rejection>,
  state: ServicesState,
  { namespaces }: ApiContext["settings"],
  otherWorkloads?: ApiContext["otherWorkloads"],
): Result<DesiredState, Rejection> {
  const bounded = checkDefinitionSizes(desired, checkCounts(desired, next, namespaces));
  const checked = checkCanaries(desired, checkVolumesUnchanged(desired, bounded, state));
  const permitted = checkNamespaceRules(desired, checkMembers(desired, checked), namespaces);
  const located = checkStorageNames(desired, permitted, otherWorkloads);
  return checkWriters(desired, checkRoutes(desired, located, namespaces), {
    state,
    namespaces,
    otherWorkloads,
  });
}

/** How a change treats running deployments. Marathon has no `scoped`. */
export function conflictOptions(request: ApiRequest, isForcedByDefault = false) {
  return { force: queryFlag(request, "force", isForcedByDefault), isScoped: queryFlag(request, "scoped") };
}

/** DELETE deletes persistent volumes, as in Marathon, unless the request has `keepVolumes=true`. */
export function deleteOptions(request: ApiRequest, isForcedByDefault = false): ChangeOptions {
  const keepVolumes = request.query.get("keepVolumes") ?? "false";
  return {
    ...conflictOptions(request, isForcedByDefault),
    deleteVolumes: keepVolumes.trim().toLowerCase() === "false",
  };
}

export function appOf({ specs }: DesiredState, id: PathId): AppDefinition | undefined {
  const spec = specs.get(id);
  return spec?.kind === "app" ? spec.definition : undefined;
}

export function podOf({ specs }: DesiredState, id: PathId): PodDefinition | undefined {
  const spec = specs.get(id);
  return spec?.kind === "pod" ? spec.definition : undefined;
}
