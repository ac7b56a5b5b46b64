// The invariants of the ids of store changes.
import { assert } from "../../../src/kernel/assert.ts";
import { CHANGE_IDS_MAX, OWNER_CHANGE_ID_LISTS_MAX } from "../../../src/state/change-ids/limits.ts";
import type { ClusterState } from "../../../src/state/model.ts";

/** One for each kind of list. */
const OVERFLOW_LISTS = 2;

export function checkChangeIds({ stores, eventCount }: ClusterState): void {
  for (const [owner, { count, lists }] of stores.changeIds?.owners ?? []) {
    assert(lists.size <= OWNER_CHANGE_ID_LISTS_MAX + OVERFLOW_LISTS, "too many lists of change ids", {
      owner,
    });
    let counted = 0;
    for (const [key, { forgotten, ids }] of lists) {
      counted += ids.size;
      const revisions = [forgotten, ...ids.values(), eventCount + 1].map(Math.abs);
      const isOrdered = revisions.every((each, at) => each > (revisions[at - 1] ?? -1));
      assert(isOrdered && ids.size <= CHANGE_IDS_MAX, "change ids are out of order or too many", {
        owner,
        key,
      });
    }
    assert(counted === count, "the cached number of change ids is wrong", { owner, counted, count });
  }
}
