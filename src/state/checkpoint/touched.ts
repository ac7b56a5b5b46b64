// Dispatches an event to its `preserve` function, which is declared next to its `evolve` in event-kinds.
import { EVENT_KINDS } from "../event-kinds/index.ts";
import type { Event } from "../events.ts";
import type { Keeper } from "./keeper.ts";

/** Saves before-images of the parts of the state that the event is about to change. */
export function keepTouched(keep: Keeper, event: Event): void {
  const keepParts = EVENT_KINDS[event.kind].keep as (keep: Keeper, event: Event) => void;
  keepParts(keep, event);
}
