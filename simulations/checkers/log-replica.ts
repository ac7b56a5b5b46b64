// The cluster state that the committed log gives. A restore rolls it back.
import type { HistoryEntry } from "../../src/master/types.ts";
import type { Event } from "../../src/state/events.ts";
import { evolve } from "../../src/state/evolve.ts";
import type { ClusterState } from "../../src/state/model.ts";
import { createClusterState, decodeSnapshot, encodeSnapshot } from "../../src/state/snapshot.ts";
import { findStore } from "../../src/state/stores.ts";

export class LogReplica {
  state: ClusterState = createClusterState();

  /** @param observe called after each event has been applied */
  committed(
    { events, time, wall }: HistoryEntry,
    observe: (event: Event) => void,
    before?: (event: Event) => void,
  ): void {
    for (const event of events) {
      before?.(event);
      evolve(this.state, event, time, wall);
      observe(event);
    }
  }

  /** @returns a function that rolls the state back to this moment */
  mark(): () => void {
    const snapshot = encodeSnapshot(this.state);
    return () => {
      const decoded = decodeSnapshot(snapshot);
      if (!decoded.ok) throw new Error(decoded.error.message);
      this.state = decoded.value;
    };
  }

  /** The entries of a store whose keys have the prefix. */
  stored(name: string, prefix: string): readonly { readonly key: string; readonly value: string }[] {
    const entries = findStore(this.state.stores, { owner: "", name })?.entries.values() ?? [];
    return [...entries].filter(({ key }) => key.startsWith(prefix));
  }
}
