// Turns DELETE requests into edits of the desired state.
import { err, type Result } from "../../../../kernel/result.ts";
import { absolutePath, ROOT } from "../../../shared/definitions/paths.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { DesiredState } from "../../model.ts";
import { defaultSettings } from "../settings.ts";
import { draftOf, dropGroup, dropSpec, finishDraft } from "./draft.ts";
import type { Edit } from "./edit.ts";

/** Deletes a group recursively; the root group is only emptied. `change` returns 404 for an unknown id. */
export function remove(kind: "app" | "pod" | "group", path: PathId): Edit {
  const id = absolutePath(path);
  return { ids: [id], ignoredFields: [], change: (desired, version) => without(desired, version, kind, id) };
}

function without(
  desired: DesiredState,
  version: string,
  kind: "app" | "pod" | "group",
  id: PathId,
): Result<DesiredState, Rejection> {
  const draft = draftOf(desired, version, defaultSettings);
  if (kind === "group") {
    if (id !== ROOT && !desired.groups.has(id))
      return err(createRejection(404, `Group '${id}' does not exist`));
    dropGroup(draft, id);
    return finishDraft(draft, []);
  }
  if (desired.specs.get(id)?.kind !== kind) {
    return err(
      kind === "app"
        ? createRejection(404, `App '${id}' does not exist`)
        : createRejection(404, `Pod '${id}' does not exist`, []),
    );
  }
  dropSpec(draft, id);
  return finishDraft(draft, []);
}
