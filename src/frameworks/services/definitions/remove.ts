// Turns DELETE requests into edits of the desired state.
import { err, type Result } from "../../../kernel/result.ts";
import type { Wanted } from "../model.ts";
import type { Edit } from "./edit.ts";
import { absolutePath, ROOT } from "./paths.ts";
import { type Refusal, refusal } from "./refusal.ts";
import { defaultSettings } from "./settings.ts";
import { draftOf, dropGroup, dropSpec, finished } from "./tree.ts";
import type { PathId } from "./types.ts";

/** Deletes a group recursively; the root group is only emptied. `change` returns 404 for an unknown id. */
export function remove(kind: "app" | "pod" | "group", path: PathId): Edit {
  const id = absolutePath(path);
  return { ids: [id], unknown: [], change: (wanted, version) => without(wanted, version, kind, id) };
}

function without(
  wanted: Wanted,
  version: string,
  kind: "app" | "pod" | "group",
  id: PathId,
): Result<Wanted, Refusal> {
  const draft = draftOf(wanted, version, defaultSettings);
  if (kind === "group") {
    if (id !== ROOT && !wanted.groups.has(id)) return err(refusal(404, `Group '${id}' does not exist`));
    dropGroup(draft, id);
    return finished(draft, []);
  }
  if (wanted.specs.get(id)?.kind !== kind) {
    return err(
      kind === "app"
        ? refusal(404, `App '${id}' does not exist`)
        : refusal(404, `Pod '${id}' does not exist`, []),
    );
  }
  dropSpec(draft, id);
  return finished(draft, []);
}
