// Derives the messages that the leader sends for an event, from the state right after `evolve` applied it.

import type { Effect } from "./effects.ts";
import type { EventKind } from "./event-kinds/event-kind.ts";
import { EVENT_KINDS } from "./event-kinds/index.ts";
import { NO_EFFECTS } from "./event-kinds/receivers.ts";
import type { Event } from "./events.ts";
import type { ClusterState } from "./model.ts";

/**
 * Returns the effects in send order. They are sent after the entry is committed, and hold only copies or immutable
 * values, so the state may change in the meantime.
 */
export function effectsOf(event: Event, state: ClusterState): readonly Effect[] {
  const derive = EVENT_KINDS[event.kind].effects as EventKind<Event>["effects"];
  return derive === undefined ? NO_EFFECTS : derive(event, state);
}
