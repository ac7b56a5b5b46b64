// The order in which instances are killed when a run spec is scaled down or updated.

import { fieldValueOf } from "../../../shared/placement/peer-counts.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { fieldsWith } from "../../placement/spec-constraints.ts";
import type { Core } from "../core.ts";
import { isOldestFirst } from "../run-spec.ts";
import { isIdle, isReady, launchedAt } from "./instances.ts";

/**
 * Instances that serve no traffic come first, then those in the largest GROUP_BY groups, then by `killSelection`.
 * @param staying instances that are not killed but count towards their groups
 */
export function inKillOrder(
  core: Core,
  spec: RunSpec,
  instances: readonly Instance[],
  staying: readonly Instance[] = [],
): readonly Instance[] {
  const sign = isOldestFirst(spec) ? 1 : -1;
  const rank = (each: Instance): number => (isIdle(each) ? 0 : isReady(core, each) ? 2 : 1);
  const keys = instances.map((each) => ({ each, rank: rank(each), age: sign * launchedAt(each), peers: 0 }));
  keys.sort((a, b) => a.rank - b.rank || a.age - b.age);
  const fields = fieldsWith(spec, ["GROUP_BY"]);
  if (fields.length > 0) {
    const sizes = new Map<string, number>();
    for (const each of staying) joinGroups(sizes, fields, each);
    // Counting from the last survivor makes `peers` the size of an instance's groups after it is killed.
    for (const key of keys.toReversed()) key.peers = joinGroups(sizes, fields, key.each);
    keys.sort((a, b) => a.rank - b.rank || b.peers - a.peers);
  }
  return keys.map(({ each }) => each);
}

/** @returns the total size of the instance's groups before it joined them */
function joinGroups(sizes: Map<string, number>, fields: readonly string[], { place }: Instance): number {
  let peers = 0;
  for (const field of fields) {
    const group = `${field} ${place && fieldValueOf(place, field)}`;
    const size = sizes.get(group) ?? 0;
    sizes.set(group, size + 1);
    peers += size;
  }
  return peers;
}
