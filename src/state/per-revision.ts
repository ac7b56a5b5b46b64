// Caches a value that is derived from a state, until the next event. The live state changes in place.
import type { ClusterState } from "./model.ts";

export function perRevision<Value>(derive: (state: ClusterState) => Value): (state: ClusterState) => Value {
  const known = new WeakMap<ClusterState, { readonly revision: number; readonly value: Value }>();
  return (state) => {
    const cached = known.get(state);
    if (cached?.revision === state.eventCount) return cached.value;
    const value = derive(state);
    known.set(state, { revision: state.eventCount, value });
    return value;
  };
}
