// The common path of all requests that change the desired state.

import type { Result } from "../../../../kernel/result.ts";
import { errorReply, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, queryFlag } from "../../../shared/api/request.ts";
import type { Rejection } from "../../../shared/definitions/rejection.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Edit } from "../../definitions/index.ts";
import type { AppDefinition, PodDefinition } from "../../definitions/types.ts";
import type { ChangeOptions, ChangeResult } from "../../interfaces.ts";
import type { DesiredState, ServicesState } from "../../model.ts";
import type { ApiContext } from "../context.ts";
import { changeErrorReply } from "../deployment-replies.ts";
import { checkDefinitionSizes } from "../guards/definition-size.ts";
import { withWarning } from "../guards/ignored-input.ts";
import { checkNamespaceRules } from "../guards/namespaces.ts";
import { checkVolumesUnchanged } from "../guards/volumes.ts";

export interface AppliedEdit extends ChangeResult {
  /** The first id in the request. */
  readonly id: PathId;
  /** True if the app, pod or group did not exist before. */
  readonly isNew: boolean;
  /** The desired state before the core assigned versions and service ports. */
  readonly requested: DesiredState;
}

/** @param respond builds the response after the change is persisted */
export async function applyEdit(
  { services, settings, rights }: ApiContext,
  edit: Result<Edit, Rejection>,
  options: ChangeOptions,
  respond: (applied: AppliedEdit) => Reply,
): Promise<Reply> {
  if (!edit.ok) return errorReply(edit.error);
  const { ids, change: edited } = edit.value;
  const [id = "/"] = ids;
  // Errors in an edit of the root group can name any service.
  const denial = rights?.isMember === true && ids.includes("/") ? rights.checkChange("/") : undefined;
  if (denial !== undefined) return errorReply(denial);
  const state = services.state();
  let isNew = false;
  let requested: DesiredState | undefined;
  const changed = await services.change((desired, version) => {
    isNew = !desired.specs.has(id) && !desired.groups.has(id);
    const next = checkChange(desired, edited(desired, version), state, settings);
    if (next.ok) requested = next.value;
    return next;
  }, options);
  if (!changed.ok) return changeErrorReply(changed.error);
  return withWarning(
    respond({ ...changed.value, id, isNew, requested: requested ?? changed.value.desired }),
    edit.value,
  );
}

/** The checks that every change must pass. @param next the result of a change to `desired` */
export function checkChange(
  desired: DesiredState,
  next: Result<DesiredState, Rejection>,
  state: ServicesState,
  { namespaces }: ApiContext["settings"],
): Result<DesiredState, Rejection> {
  const checked = checkVolumesUnchanged(desired, checkDefinitionSizes(desired, next), state);
  return checkNamespaceRules(desired, checked, namespaces);
}

/** DELETE deletes persistent volumes, as in Marathon, unless the request has `keepVolumes=true`. */
export function deleteOptions(request: ApiRequest, isForcedByDefault = false): ChangeOptions {
  const keepVolumes = request.query.get("keepVolumes") ?? "false";
  return {
    force: queryFlag(request, "force", isForcedByDefault),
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
