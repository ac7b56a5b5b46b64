// Decides whether a restart hold may be larger than its task, for an update that needs more resources.
import {
  contains,
  isInRoleSubtree,
  type Resources,
  sum,
  withAncestors,
  without,
} from "../../../allocator/index.ts";
import type { Millis } from "../../../kernel/ids.ts";
import type { ClusterState } from "../../model.ts";
import { findReachedLimit } from "../../namespaces/share.ts";
import { keptForRestarts } from "../restarts/kept.ts";
import type { RestartHold } from "../restarts/model.ts";
import { holdsOf } from "../shares/lending.ts";
import { unusedOn } from "./offers.ts";

/** The additional resources must be unused on the agent, and within the role's limits. */
export function mayGrow(
  state: ClusterState,
  { role, agentId }: RestartHold,
  growth: Resources,
  now: Millis,
): boolean {
  const promised = [
    ...keptForRestarts(state),
    ...holdsOf(state, now).map((each) => ({ ...each, withheld: each.resources })),
  ];
  const withheld = sum(promised.filter((each) => each.agentId === agentId).map((each) => each.withheld));
  if (!contains(without(unusedOn(state, agentId), withheld), growth)) return false;
  return [...withAncestors(role)].every((limited) => {
    const charged = promised
      .filter((each) => isInRoleSubtree(each.role, limited))
      .map((each) => each.resources);
    return findReachedLimit(state, limited, sum([growth, ...charged])) === undefined;
  });
}
