// Removes the groups and the version history that an emptied namespace leaves when it is deleted.
import { namespaceNameOf } from "../../../../contract/auth/namespaces.ts";
import type { Namespaces } from "../../../shared/definitions/namespaces.ts";
import { type Core, persist } from "../core.ts";
import { deleteHistory, isOnlyHistory } from "./versions.ts";

/** Call it while the core still has the previous namespaces. */
export function forgetDeletedNamespaces(core: Core, next: Namespaces): void {
  // A quarantined service is missing from the state, and needs its groups.
  if (core.placement.quarantine !== undefined) return;
  for (const name of core.namespaces.policies.keys()) if (!next.policies.has(name)) forget(core, name);
}

function forget(core: Core, namespace: string): void {
  const { versions, groups } = core.state;
  const isInside = (id: string): boolean => namespaceNameOf(id) === namespace;
  const specIds = [...versions.keys()].filter(isInside);
  if (!specIds.every((id) => isOnlyHistory(core, id))) return;
  for (const id of specIds) deleteHistory(core, id);
  // Children go first, so that an interrupted write leaves no group without its parent.
  for (const id of [...groups.keys()].filter(isInside).sort().reverse()) {
    groups.delete(id);
    persist(core, { kind: "group", id, value: undefined });
  }
}
