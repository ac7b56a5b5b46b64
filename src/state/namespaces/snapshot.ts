// The snapshot units of namespaces, and their readers. A cluster without namespaces has none.
import type { Namespace } from "../../access/namespaces.ts";
import { addKeys, type UnitReader } from "../checkpoint/draft.ts";
import { TAGS, type Unit, unit, unitsOfList } from "../checkpoint/unit.ts";
import type { ClusterState } from "../model.ts";
import type { DeletedNamespace } from "./model.ts";

/** The approximate size of a member, for a unit's weight. */
const MEMBER_BYTES = 64;

/** Takes the tables as of the start of the snapshot, because they have no before-images. */
export function* namespaceUnits({
  namespaces,
  confined,
  deletedNamespaces,
}: Pick<ClusterState, "namespaces" | "confined" | "deletedNamespaces">): Generator<Unit, void> {
  for (const namespace of namespaces.values())
    yield unit(TAGS.namespace, namespace, namespace.members.length * MEMBER_BYTES);
  yield* unitsOfList(TAGS.confined, [...confined.keys()]);
  for (const deleted of deletedNamespaces.values())
    yield unit(TAGS.deletedNamespace, deleted, deleted.remains?.join().length);
}

export const namespaceReaders: readonly (readonly [number, UnitReader])[] = [
  [TAGS.namespace, ({ state }, namespace: Namespace) => void state.namespaces.set(namespace.name, namespace)],
  [TAGS.confined, ({ state }, members: readonly string[]) => addKeys(state.confined, members)],
  [
    TAGS.deletedNamespace,
    ({ state }, deleted: DeletedNamespace) => void state.deletedNamespaces.set(deleted.name, deleted),
  ],
];
