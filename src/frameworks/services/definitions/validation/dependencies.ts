// Detects dependency cycles. An app can depend on apps and on whole groups, and inherits the dependencies of its
// ancestor groups.

import { isWithin, parentsOf } from "../../../shared/definitions/paths.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { settingsOf } from "../../core/settings/settings.ts";
import type { DesiredState } from "../../model.ts";

/** @param changed ids of the new or modified run specs and groups; any new cycle passes through one of them */
export function hasCycle(desired: DesiredState, changed: readonly PathId[]): boolean {
  const done = new Set<string>();
  return changed.flatMap((id) => startNodesOf(id, desired)).some((start) => isOnCycle(start, desired, done));
}

function startNodesOf(id: PathId, desired: DesiredState): readonly string[] {
  if (desired.specs.has(id)) return [id];
  const hasDependencies = (desired.groups.get(id)?.dependencies ?? []).length > 0;
  return hasDependencies ? membersOf(id, desired) : [];
}

function membersOf(group: PathId, { specs }: DesiredState): readonly PathId[] {
  return [...specs.keys()].filter((id) => isWithin(id, group));
}

/** Iterative depth-first search. A node that is already on the current path closes a cycle. */
function isOnCycle(start: string, desired: DesiredState, done: Set<string>): boolean {
  const path = new Map([[start, edgesOf(start, desired)[Symbol.iterator]()]]);
  const stack = [start];
  for (let node = stack.at(-1); node !== undefined; node = stack.at(-1)) {
    const { done: isExhausted = false, value } = path.get(node)?.next() ?? { done: true, value: undefined };
    if (isExhausted || value === undefined) {
      done.add(node);
      path.delete(node);
      stack.pop();
    } else if (path.has(value)) {
      return true;
    } else if (!done.has(value)) {
      path.set(value, edgesOf(value, desired)[Symbol.iterator]());
      stack.push(value);
    }
  }
  return false;
}

/**
 * Prefix of a node that stands for all members of a group. Without it, a dependency between two groups would need an
 * edge for each pair of apps.
 */
const GROUP_NODE_PREFIX = "all in ";

function edgesOf(node: string, desired: DesiredState): readonly string[] {
  if (node.startsWith(GROUP_NODE_PREFIX)) return membersOf(node.slice(GROUP_NODE_PREFIX.length), desired);
  const spec = desired.specs.get(node);
  const own = spec === undefined ? [] : settingsOf(spec).dependencies;
  const inherited = parentsOf(node).flatMap((group) => desired.groups.get(group)?.dependencies ?? []);
  return [...own, ...inherited].map((id) => (desired.specs.has(id) ? id : `${GROUP_NODE_PREFIX}${id}`));
}
