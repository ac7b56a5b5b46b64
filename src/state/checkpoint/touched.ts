// Dispatches an event to its `preserve` function, which is declared next to its `evolve` in event-kinds.
import { EVENT_KINDS } from "../event-kinds/index.ts";
import type { Event } from "../events.ts";
import type { CopyOnWrite } from "./copy-on-write.ts";

/** Saves before-images of the parts of the state that the event is about to change. */
export function preserveTouched(cow: CopyOnWrite, event: Event): void {
  const preserve = EVENT_KINDS[event.kind].preserve as (cow: CopyOnWrite, event: Event) => void;
  preserve(cow, event);
}
