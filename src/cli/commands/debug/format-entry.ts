// Formats log entries and their events for the debugger.

import type { IndexedEntry } from "../../../debugger/index.ts";
import { describeEvent, toWallClockEvent } from "../../../debugger/index.ts";
import { readableEvent } from "../../../host/format/readable-statuses.ts";
import { minOf } from "../../../kernel/lists.ts";
import type { DisplayNames } from "./display-names.ts";
import type { Reply } from "./session.ts";

/** The most events printed for one entry. `list` prints all of them. */
const EVENTS_PRINTED_MAX = 20;

export interface EventView {
  readonly index: number;
  readonly time: string;
  readonly kind: string;
  readonly text: string;
}

export function formatTime(wall: number): string {
  return new Date(wall).toISOString();
}

export function toEventViews({ index, content }: IndexedEntry): readonly EventView[] {
  return content.events.map((event) => ({
    index,
    time: formatTime(content.wall),
    kind: event.kind,
    text: describeEvent(readableEvent(toWallClockEvent(event, content))),
  }));
}

/** @param marked the indexes of the events to highlight */
export function entryReply(
  names: DisplayNames,
  entry: IndexedEntry,
  marked: ReadonlySet<number> = new Set(),
  note: readonly string[] = [],
): Reply {
  const events = toEventViews(entry);
  const { index, content } = entry;
  const lines = events.map(({ text }, i) => `${marked.has(i) ? ">" : " "} ${names.substitute(text)}`);
  // In a long entry, print the events around the first highlighted one.
  const from = Math.max(0, minOf(marked, lines.length) - EVENTS_PRINTED_MAX / 2);
  const start = lines.length <= EVENTS_PRINTED_MAX || marked.size === 0 ? 0 : from;
  const visibleLines = lines.slice(start, start + EVENTS_PRINTED_MAX);
  const more = lines.length - visibleLines.length;
  const { wall: time } = content;
  return {
    json: {
      index,
      time: formatTime(time),
      events: events.map(({ kind, text }, i) => ({ kind, text, isMeant: marked.has(i) })),
    },
    lines: [
      `Entry ${index}, ${formatTime(time)}`,
      ...note,
      ...visibleLines,
      ...(more > 0 ? [`  and ${more} more events`] : []),
    ],
  };
}
