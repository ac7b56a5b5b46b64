// Lets all readers of a replica share the slow parts of explaining waiting work. They are computed on the whole state, before any
// filtering by rights, and are retained only until the next event, so no explanation is older than its state.
import type { ClusterState } from "../../state/model.ts";
import { SHARED_EXPLANATIONS_MAX } from "../../state/scheduling/limits.ts";

const SHARED = new WeakSet<ClusterState>();

/** @param state from now on, only events may change it */
export function shareExplanations(state: ClusterState): void {
  SHARED.add(state);
}

export class ExplainedOnce<Key, Value> {
  readonly #known = new WeakMap<
    ClusterState,
    { readonly eventCount: number; readonly byKey: Map<Key, Value> }
  >();

  /**
   * @param state unfiltered
   * @param key undefined if no other question has the same answer
   */
  get(state: ClusterState, key: Key | undefined, explain: () => Value): Value {
    if (key === undefined || !SHARED.has(state)) return explain();
    let known = this.#known.get(state);
    if (known?.eventCount !== state.eventCount || known.byKey.size >= SHARED_EXPLANATIONS_MAX) {
      known = { eventCount: state.eventCount, byKey: new Map() };
      this.#known.set(state, known);
    }
    return known.byKey.getOrInsertComputed(key, explain);
  }
}
