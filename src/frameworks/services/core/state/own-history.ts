// The store keeps the versions of a deleted service, and they are no part of a later service with its name.

import type { RunSpec, ServicesState } from "../../model.ts";
import { versionOf } from "../run-spec.ts";

/** The stored versions of the service to which `spec` belongs, and of later ones with its name, oldest first. */
export function ownHistoryOf(
  versions: Pick<ServicesState["versions"], "get">,
  spec: RunSpec,
): readonly RunSpec[] {
  const history = [...(versions.get(spec.definition.id)?.values() ?? [])].sort((a, b) =>
    versionOf(a) < versionOf(b) ? -1 : 1,
  );
  const lastDeleted = history.findLastIndex(
    (each) => each.deletedAt !== undefined && versionOf(each) < versionOf(spec),
  );
  return history.slice(lastDeleted + 1);
}
