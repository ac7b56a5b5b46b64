// The history omits Kubernetes' objects. No view reads them, and their writes would fill the event list and make
// segments slow to load. The log itself has them all.
import { holdsKubernetesObjects } from "../kernel/built-in/frameworks.ts";
import type { Entry } from "../state/codec.ts";
import type { Event, EventOf } from "../state/events.ts";
import type { ClusterState } from "../state/model.ts";

export function writesKubernetesObjects(event: Event): event is EventOf<"StoreChanged"> {
  return event.kind === "StoreChanged" && holdsKubernetesObjects(event.store);
}

/** Returns the same entry if it writes none. The emptied events remain, because store revisions count events. */
export function withoutKubernetesObjects(entry: Entry): Entry {
  if (!entry.events.some(writesKubernetesObjects)) return entry;
  const events = entry.events.map((event) =>
    writesKubernetesObjects(event) ? { ...event, put: [], deleted: [] } : event,
  );
  return { ...entry, events };
}

export function removeKubernetesObjects({ stores }: ClusterState): void {
  for (const [id, store] of stores.all) if (holdsKubernetesObjects(store)) stores.all.delete(id);
}
