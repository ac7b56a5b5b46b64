// Copies a state much faster than decoding a snapshot would. The copy shares the objects that events never mutate;
// everything else is cloned.
import type { ClusterState } from "../state/model.ts";

/** Fields whose objects are replaced, never mutated. */
const IMMUTABLE_FIELDS: ReadonlySet<string> = new Set(["free", "resources", "spec", "total", "wire"]);
/** Fields that hold arrays of such objects. */
const IMMUTABLE_ITEM_LISTS: ReadonlySet<string> = new Set(["statuses"]);

export function copyState(state: ClusterState): ClusterState {
  return clone(state) as ClusterState;
}

function clone(value: unknown): unknown {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  if (value instanceof Map) return cloneMap(value);
  if (value instanceof Set) return new Set(value);
  if (Array.isArray(value)) return value.map(clone);
  const copy: Record<string, unknown> = { ...value };
  for (const name in copy) {
    const field = copy[name];
    if (typeof field !== "object" || field === null || IMMUTABLE_FIELDS.has(name)) continue;
    copy[name] = IMMUTABLE_ITEM_LISTS.has(name) && Array.isArray(field) ? field.slice() : clone(field);
  }
  return copy;
}

function cloneMap(map: ReadonlyMap<unknown, unknown>): ReadonlyMap<unknown, unknown> {
  const copy = new Map(map);
  for (const [key, value] of map) if (typeof value === "object") copy.set(key, clone(value));
  return copy;
}
