// Converts an event's deadlines from the cluster clock, which the log uses, to wall-clock time for display.
import type { Millis } from "../kernel/ids.ts";
import type { Entry } from "../state/codec.ts";
import { EVENT_KINDS } from "../state/event-kinds/index.ts";
import type { Event } from "../state/events.ts";
import { toWallTime } from "../state/wall-time.ts";

/** @param entry the entry that contains the event */
export function toWallClockEvent(event: Event, entry: Pick<Entry, "time" | "wall">): Event {
  if (entry.time === (entry.wall as Millis)) return event;
  const toWall = (time: Millis): Millis => toWallTime(entry, time);
  const { onWallClock } = EVENT_KINDS[event.kind];
  const convert = onWallClock as ((event: Event, toWallTime: (time: Millis) => Millis) => Event) | undefined;
  return convert === undefined ? event : convert(event, toWall);
}
