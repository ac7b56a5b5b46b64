// Copies a state much faster than decoding a snapshot would. The copy shares the objects that events never mutate;
// everything else is cloned.
import type { ClusterState } from "../state/model.ts";

/** Fields whose objects are replaced, never mutated. */
const REPLACED: ReadonlySet<string> = new Set(["free", "resources", "spec", "total", "wire"]);
/** Fields that hold arrays of such objects. */
const LISTS_OF_REPLACED: ReadonlySet<string> = new Set(["statuses"]);

export function copyState(state: ClusterState): ClusterState {
  return copied(state) as ClusterState;
}

function copied(value: unknown): unknown {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  if (value instanceof Map) return copiedMap(value);
  if (value instanceof Set) return new Set(value);
  if (Array.isArray(value)) return value.map(copied);
  const copy: Record<string, unknown> = { ...value };
  for (const name in copy) {
    const part = copy[name];
    if (typeof part !== "object" || part === null || REPLACED.has(name)) continue;
    copy[name] = LISTS_OF_REPLACED.has(name) && Array.isArray(part) ? part.slice() : copied(part);
  }
  return copy;
}

function copiedMap(map: ReadonlyMap<unknown, unknown>): ReadonlyMap<unknown, unknown> {
  const copy = new Map(map);
  for (const [key, value] of map) if (typeof value === "object") copy.set(key, copied(value));
  return copy;
}
