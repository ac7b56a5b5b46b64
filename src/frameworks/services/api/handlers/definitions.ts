// `/v2/definitions/services`, which Marathon does not have: reads an app or pod for editing, previews a change, and applies
// it unless another user has changed the service since.

import { isObject } from "../../../../kernel/is-object.ts";
import { err, ok, type Result } from "../../../../kernel/result.ts";
import type {
  AppliedDefinition,
  DefinitionPreview,
  StoredDefinition,
} from "../../../shared/api/definition-responses.ts";
import { errorJson, errorReply, json, notFound, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, bodyOf, idParam, queryFlag } from "../../../shared/api/request.ts";
import { checkRevision, revisionOf } from "../../../shared/api/revision.ts";
import { toDetail, toFieldWarnings } from "../../../shared/definitions/field-warnings.ts";
import { omitDefaults } from "../../../shared/definitions/omit-defaults.ts";
import { absolutePath, ROOT } from "../../../shared/definitions/paths.ts";
import { createRejection, type Detail, type Rejection } from "../../../shared/definitions/rejection.ts";
import { formatPlannedTask } from "../../../shared/placement/planned-task.ts";
import { instanceCountOf, withInstanceCount } from "../../core/run-spec.ts";
import { changeApp, changePod, type Edit } from "../../definitions/index.ts";
import { normalizeApp } from "../../definitions/normalization/app.ts";
import { normalizePod } from "../../definitions/normalization/pod.ts";
import { appSchema } from "../../definitions/schema/app.ts";
import { parseWithSchema } from "../../definitions/schema/parse.ts";
import { podSchema } from "../../definitions/schema/pod.ts";
import { rolesFor } from "../../definitions/validation/roles.ts";
import { addedClaims, servicePortsIn } from "../../discovery/claims.ts";
import { labelWarnings } from "../../discovery/label-errors.ts";
import type { RunSpec } from "../../model.ts";
import { describeInstance } from "../../placement/demand.ts";
import { type ApiContext, currentTimestamp } from "../context.ts";
import { strictEdit } from "../guards/strict.ts";
import { versionHistoryOf } from "../version-history.ts";
import { applyEdit, checkChange, checkLaunches, conflictOptions, rejectionOfClaims } from "./apply-edit.ts";

/** With `version`, the definition is that of a stored version, and the revision is empty if the service was deleted. */
export function getServiceDefinition(context: ApiContext, request: ApiRequest): Reply<StoredDefinition> {
  const id = idParam(request);
  const { desired, versions } = context.services.state();
  const current = desired.specs.get(id);
  const version = request.query.get("version");
  const spec = version ? versions.get(id)?.get(version) : current;
  if (spec === undefined)
    return notFound(`Service '${id}' does not exist${version ? ` in version ${version}` : ""}`);
  return json({
    revision: current === undefined ? "" : revisionOf(editedFieldsOf(current)),
    definition: omitDefaults(fieldsOf(spec), normalizerOf(context, spec)),
  });
}

function normalizerOf({ services, settings }: ApiContext, spec: RunSpec): (candidate: object) => unknown {
  const { id, version } = spec.definition;
  const context = { roles: rolesFor(id, services.state().desired, settings), settings, version };
  return (candidate) => {
    if (spec.kind === "pod") {
      const parsed = parseWithSchema(podSchema, candidate);
      const pod = parsed.ok ? normalizePod(parsed.value, { ...context, stored: spec }) : parsed;
      return pod.ok ? pod.value : undefined;
    }
    const parsed = parseWithSchema(appSchema, candidate);
    const stored = spec.definition;
    const app = parsed.ok ? normalizeApp(parsed.value, { ...context, base: ROOT, stored }) : parsed;
    return app.ok ? app.value : undefined;
  };
}

function fieldsOf({ definition }: RunSpec): object {
  const { version: _, versionInfo: __, ...fields } = { versionInfo: undefined, ...definition };
  return fields;
}

/** A decision of the autoscaler does not conflict with an edit. */
function editedFieldsOf(spec: RunSpec): object {
  return fieldsOf(spec.definition.autoscaling === undefined ? spec : withInstanceCount(spec, 0));
}

export async function postServiceDefinition(
  context: ApiContext,
  request: ApiRequest,
): Promise<Reply<AppliedDefinition>> {
  const edit = parseEdit(context, request);
  if (!edit.ok) return errorReply(edit.error);
  if (queryFlag(request, "dryRun")) return await dryRun(context, edit.value);
  return await applyEdit(context, edit, conflictOptions(request), ({ id }) => json({ id }));
}

function parseEdit(context: ApiContext, request: ApiRequest): Result<Edit, Rejection> {
  const body = bodyOf(request);
  if (!body.ok) return body;
  const fields = isObject(body.value) ? body.value : {};
  if (typeof fields.id !== "string")
    return invalid([{ path: "/id", errors: ["is required, and must be a string"] }]);
  const id = absolutePath(fields.id);
  const denial = context.rights?.checkChange(id);
  if (denial !== undefined) return err(denial);
  const state = context.services.state();
  const complete = { ...countFieldsOf(state.desired.specs.get(id)), ...fields };
  const options = { partial: false, create: true, force: false };
  const parsed = Array.isArray(fields.containers)
    ? changePod(id, complete, options, context.settings)
    : changeApp(id, complete, options, versionHistoryOf(state), context.settings);
  const edit = strictEdit(parsed, { dropVolumes: queryFlag(request, "dropVolumes") });
  if (!edit.ok) return edit;
  const change: Edit["change"] = (desired, version) => {
    const current = desired.specs.get(id);
    const conflict = checkRevision(request, id, current && editedFieldsOf(current));
    return conflict === undefined ? edit.value.change(desired, version) : err(conflict);
  };
  return ok({ ...edit.value, change });
}

function invalid(details: readonly Detail[]): Result<never, Rejection> {
  return err(createRejection(422, "Object is not valid", details));
}

/** As in `tepui service apply`, a definition without an instance count keeps the current one. */
export function countFieldsOf(spec: RunSpec | undefined): object {
  if (spec === undefined) return {};
  return spec.kind === "app"
    ? { instances: spec.definition.instances }
    : { scaling: spec.definition.scaling };
}

async function dryRun(context: ApiContext, edit: Edit): Promise<Reply<DefinitionPreview>> {
  const { services, settings, otherWorkloads } = context;
  const state = services.state();
  const { desired, deployments } = state;
  const [id = ROOT] = edit.ids;
  const warnings = fieldWarnings(edit);
  const next = checkChange(
    desired,
    edit.change(desired, currentTimestamp(context)),
    state,
    settings,
    otherWorkloads,
  );
  if (!next.ok) return errorJson({ ...next.error.body, warnings }, next.error.status);
  const [before, after] = [desired.specs.get(id), next.value.specs.get(id)];
  if (after === undefined) return notFound(`Service '${id}' does not exist`);
  const needed = addedClaims(desired, next.value);
  const denial =
    (await checkLaunches(context, [after])) ??
    (await rejectionOfClaims(context, needed, () => services.claims?.check(needed)));
  if (denial !== undefined) return errorReply(denial);
  return json({
    id,
    before: before === undefined ? null : fieldsOf(before),
    after: fieldsOf(before === undefined ? after : servicePortsIn(desired).assign(after, before)),
    warnings: [...warnings, ...labelDetails(context, after, before)],
    ...(instanceCountOf(after) > 0 && { task: formatPlannedTask(describeInstance(after, undefined)) }),
    needsForce: deployments.values().some((each) => each.after.has(id)),
  });
}

function fieldWarnings({ ignoredFields }: Edit): readonly Detail[] {
  return toFieldWarnings(ignoredFields).map(toDetail);
}

function labelDetails({ settings }: ApiContext, spec: RunSpec, old: RunSpec | undefined): readonly Detail[] {
  const errors = labelWarnings(spec, old, settings.namespaces);
  return errors.map(({ label, message }) => ({ path: `/labels/${label}`, errors: [message] }));
}
