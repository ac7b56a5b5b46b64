// Formats log entries and their events for the debugger.

import type { PastEntry } from "../debugger/index.ts";
import { describeEvent, shownEvent } from "../debugger/index.ts";
import { readableEvent } from "../host/readable-statuses.ts";
import { minOf } from "../kernel/lists.ts";
import type { Names } from "./debug-names.ts";
import type { Reply } from "./debug-session.ts";

/** The most events printed for one entry. `list` prints all of them. */
const EVENTS_SHOWN_MAX = 20;

export interface ShownEvent {
  readonly index: number;
  readonly time: string;
  readonly kind: string;
  readonly text: string;
}

export function timeText(wall: number): string {
  return new Date(wall).toISOString();
}

export function eventsOf({ index, content }: PastEntry): readonly ShownEvent[] {
  return content.events.map((event) => ({
    index,
    time: timeText(content.wall),
    kind: event.kind,
    text: describeEvent(readableEvent(shownEvent(event, content))),
  }));
}

/** @param marked the indexes of the events to highlight */
export function entryReply(
  names: Names,
  entry: PastEntry,
  marked: ReadonlySet<number> = new Set(),
  note: readonly string[] = [],
): Reply {
  const events = eventsOf(entry);
  const { index, content } = entry;
  const lines = events.map(({ text }, i) => `${marked.has(i) ? ">" : " "} ${names.in(text)}`);
  // In a long entry, print the events around the first highlighted one.
  const from = Math.max(0, minOf(marked, lines.length) - EVENTS_SHOWN_MAX / 2);
  const begin = lines.length <= EVENTS_SHOWN_MAX || marked.size === 0 ? 0 : from;
  const shown = lines.slice(begin, begin + EVENTS_SHOWN_MAX);
  const more = lines.length - shown.length;
  const { wall: time } = content;
  return {
    json: {
      index,
      time: timeText(time),
      events: events.map(({ kind, text }, i) => ({ kind, text, isMeant: marked.has(i) })),
    },
    lines: [
      `Entry ${index}, ${timeText(time)}`,
      ...note,
      ...shown,
      ...(more > 0 ? [`  and ${more} more events`] : []),
    ],
  };
}
