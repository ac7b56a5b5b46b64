// Turns create and update requests for pods into edits of the desired state.
import { err, ok, type Result } from "../../../../kernel/result.ts";
import type { IgnoredField } from "../../../shared/definitions/combinators.ts";
import { absolutePath } from "../../../shared/definitions/paths.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { DesiredState } from "../../model.ts";
import { normalizePod } from "../normalization/pod.ts";
import { parseWithSchema } from "../schema/parse.ts";
import { podSchema } from "../schema/pod.ts";
import type { DefinitionSettings } from "../settings.ts";
import type { Pod } from "../types.ts";
import { rolesFor } from "../validation/roles.ts";
import { draftOf, finishDraft, putSpec, validateUniqueId } from "./draft.ts";
import type { Edit } from "./edit.ts";

/** POST /v2/pods */
export function createPod(body: unknown, settings: DefinitionSettings): Result<Edit, Rejection> {
  const ignoredFields: IgnoredField[] = [];
  const parsed = parseWithSchema(podSchema, body, ignoredFields);
  if (!parsed.ok) return parsed;
  const id = absolutePath(parsed.value.id);
  return ok({
    ids: [id],
    ignoredFields,
    change(desired, version) {
      const changed = withPod(desired, parsed.value, version, { force: false, settings });
      const exists = changed.ok && desired.specs.get(id)?.kind === "pod";
      return exists ? err(createRejection(409, `A pod with id [${id}] already exists.`)) : changed;
    },
  });
}

/** PUT /v2/pods/{id}. Creates the pod if it does not exist. */
export function changePod(
  path: PathId,
  body: unknown,
  { force }: { readonly force: boolean },
  settings: DefinitionSettings,
): Result<Edit, Rejection> {
  const ignoredFields: IgnoredField[] = [];
  const parsed = parseWithSchema(podSchema, body, ignoredFields);
  if (!parsed.ok) return parsed;
  const id = absolutePath(path);
  const mismatch = createRejection(400, `'${id}' does not match definition's id ('${parsed.value.id}')`);
  if (absolutePath(parsed.value.id) !== id) return err(mismatch);
  return ok({
    ids: [id],
    ignoredFields,
    change: (desired, version) => withPod(desired, parsed.value, version, { force, settings }),
  });
}

function withPod(
  desired: DesiredState,
  submitted: Pod,
  version: string,
  { force, settings }: { readonly force: boolean; readonly settings: DefinitionSettings },
): Result<DesiredState, Rejection> {
  const id = absolutePath(submitted.id);
  const roles = rolesFor(id, desired, settings, { force });
  const pod = normalizePod(submitted, { roles, settings, version, stored: desired.specs.get(id) });
  if (!pod.ok) return pod;
  const rejection = validateUniqueId(desired, id, "pod");
  if (rejection !== undefined) return err(rejection);
  const draft = draftOf(desired, version, settings);
  putSpec(draft, { kind: "pod", definition: pod.value });
  return finishDraft(draft, [id]);
}
