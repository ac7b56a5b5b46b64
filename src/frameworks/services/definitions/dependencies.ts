// Detects dependency cycles. An app can depend on apps and on whole groups, and inherits the dependencies of its
// ancestor groups.
import type { Wanted } from "../model.ts";
import { isWithin, parentsOf } from "./paths.ts";
import type { PathId } from "./types.ts";

/** @param changed ids of the new or modified run specs and groups; any new cycle passes through one of them */
export function hasCycle(wanted: Wanted, changed: readonly PathId[]): boolean {
  const done = new Set<string>();
  return changed.flatMap((id) => startsOf(id, wanted)).some((start) => isOnCycle(start, wanted, done));
}

function startsOf(id: PathId, wanted: Wanted): readonly string[] {
  if (wanted.specs.has(id)) return [id];
  const isWaiting = (wanted.groups.get(id)?.dependencies ?? []).length > 0;
  return isWaiting ? membersOf(id, wanted) : [];
}

function membersOf(group: PathId, { specs }: Wanted): readonly PathId[] {
  return [...specs.keys()].filter((id) => isWithin(id, group));
}

/** Iterative depth-first search. A node that is already on the current path closes a cycle. */
function isOnCycle(start: string, wanted: Wanted, done: Set<string>): boolean {
  const way = new Map([[start, nextOf(start, wanted)[Symbol.iterator]()]]);
  const last = [start];
  for (let node = last.at(-1); node !== undefined; node = last.at(-1)) {
    const { done: isOver = false, value } = way.get(node)?.next() ?? { done: true, value: undefined };
    if (isOver || value === undefined) {
      done.add(node);
      way.delete(node);
      last.pop();
    } else if (way.has(value)) {
      return true;
    } else if (!done.has(value)) {
      way.set(value, nextOf(value, wanted)[Symbol.iterator]());
      last.push(value);
    }
  }
  return false;
}

/**
 * Prefix of a node that stands for all members of a group. Without it, a dependency between two groups would need an
 * edge for each pair of apps.
 */
const ALL_IN = "all in ";

function nextOf(node: string, wanted: Wanted): readonly string[] {
  if (node.startsWith(ALL_IN)) return membersOf(node.slice(ALL_IN.length), wanted);
  const spec = wanted.specs.get(node);
  const own = spec?.kind === "app" ? (spec.definition.dependencies ?? []) : [];
  const ofGroups = parentsOf(node).flatMap((group) => wanted.groups.get(group)?.dependencies ?? []);
  return [...own, ...ofGroups].map((id) => (wanted.specs.has(id) ? id : `${ALL_IN}${id}`));
}
