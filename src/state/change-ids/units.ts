// Serializes the ids of store changes as snapshot units and restores them.
import { detachString } from "../../kernel/detach-string.ts";
import { type Draft, requireParent, type UnitReader } from "../checkpoint/draft.ts";
import { TAGS, type Unit, unit, unitsOfList } from "../checkpoint/unit.ts";
import type { ChangeIdList, ChangeIds } from "./model.ts";

type ListHead = readonly [owner: string, key: string, forgotten: number];

/** Copies the ids at once, which is fast for the keys and the values of a Map, so they need no before-images. */
export function changeIdUnits(changeIds: ChangeIds | undefined): Iterable<Unit> {
  if (changeIds === undefined) return [];
  const { owners, ...head } = changeIds;
  const copies = [...owners].flatMap(([owner, { lists }]) =>
    [...lists].map(([key, { forgotten, ids }]) => ({
      head: [owner, key, forgotten] satisfies ListHead,
      ids: [...ids.keys()],
      revisions: [...ids.values()],
    })),
  );
  return (function* () {
    yield unit(TAGS.changeIds, head);
    for (const { head, ids, revisions } of copies) {
      yield unit(TAGS.changeIdList, head);
      yield* unitsOfList(
        TAGS.changeIdsOfList,
        ids.map((id, at) => [id, revisions[at]]),
      );
    }
  })();
}

export const changeIdReaders: readonly (readonly [number, UnitReader])[] = [
  [TAGS.changeIds, addHead],
  [TAGS.changeIdList, addList],
  [TAGS.changeIdsOfList, addIds],
];

function addHead({ state }: Draft, head: Omit<ChangeIds, "owners">): void {
  state.stores.changeIds = { ...head, owners: new Map() };
}

function addList(draft: Draft, [name, key, forgotten]: ListHead): void {
  const { owners } = requireParent(draft.state.stores.changeIds);
  const owner = owners.get(name) ?? { count: 0, lists: new Map() };
  const list: ChangeIdList = { forgotten, ids: new Map() };
  owners.set(detachString(name), owner);
  owner.lists.set(detachString(key), list);
  draft.changeIds = { owner, list };
}

function addIds(draft: Draft, ids: readonly (readonly [string, number])[]): void {
  const { owner, list } = requireParent(draft.changeIds);
  for (const [id, revision] of ids) list.ids.set(detachString(id), revision);
  owner.count += ids.length;
}
