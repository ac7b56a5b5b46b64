// Breakpoints: finds the next entry that has a matching event, makes a condition true, or changes a watched value.
import type { Event } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { applyEntry } from "../replay.ts";
import { type DebugLog, type DebugSegment, segmentsFrom } from "./debug-log.ts";
import { type Expression, isTruthy } from "./expression.ts";
import type { Value } from "./tables.ts";

/**
 * Without `events`, it triggers when the condition becomes true. With `watched`, it triggers when that value changes.
 */
export interface Breakpoint {
  readonly events: EventFilter | null;
  readonly condition: Expression | null;
  readonly watched: Expression | null;
}

export interface EventFilter {
  /** The event must mention at least one ID from each set. */
  readonly about: readonly ReadonlySet<string>[];
  /** Lowercase substrings that the event's text must contain, ignoring case. */
  readonly substrings: readonly string[];
  /** Further tests of the event's text. */
  readonly matchers?: readonly ((text: string) => boolean)[];
  readonly formatEvent: (event: Event) => string;
}

export interface BreakpointHit {
  readonly index: number;
  /** The index of the breakpoint in the given list. */
  readonly stop: number;
  /** The old and new value of the watched expression. */
  readonly change: { readonly from: Value; readonly to: Value } | null;
}

/** The number of entries between two checks for cancellation. */
const ENTRIES_PER_PAUSE = 500;

/**
 * Returns the nearest entry in the given direction that triggers one of the breakpoints.
 * @param index where the search starts; this entry is excluded
 */
export async function findBreakpointHit(
  log: DebugLog,
  index: number,
  direction: 1 | -1,
  breakpoints: readonly Breakpoint[],
): Promise<BreakpointHit | null> {
  const isInRange = (at: number): boolean => (direction === 1 ? at > index : at < index);
  for await (const segment of segmentsFrom(log, direction === 1 ? index + 1 : index - 1, direction)) {
    let last: BreakpointHit | null = null;
    for await (const hit of hitsIn(log, segment, breakpoints)) {
      if (!isInRange(hit.index)) continue;
      if (direction === 1) return hit;
      last = hit;
    }
    if (last !== null) return last;
  }
  return null;
}

async function* hitsIn(
  log: DebugLog,
  segment: DebugSegment,
  breakpoints: readonly Breakpoint[],
): AsyncGenerator<BreakpointHit> {
  const needsState = breakpoints.some(({ condition, watched }) => condition !== null || watched !== null);
  const state = needsState ? segment.start() : null;
  const before = breakpoints.map((breakpoint) => valueAt(breakpoint, state));
  let processed = 0;
  for (const { index, content } of segment.entries()) {
    if (++processed % ENTRIES_PER_PAUSE === 0) await log.pause();
    const { events } = content;
    if (state !== null) applyEntry(state, content);
    for (const [i, breakpoint] of breakpoints.entries()) {
      const previous = before[i] ?? null;
      const { events: filter } = breakpoint;
      if (filter !== null && !events.some((event) => matchesEvent(event, filter))) continue;
      const current = valueAt(breakpoint, state);
      before[i] = current;
      if (
        breakpoint.watched !== null
          ? current !== previous
          : isTruthy(current) && (filter !== null || !isTruthy(previous))
      )
        yield {
          index,
          stop: i,
          change: breakpoint.watched === null ? null : { from: previous, to: current },
        };
    }
  }
}

function valueAt({ watched, condition }: Breakpoint, state: ClusterState | null): Value {
  const expression = watched ?? condition;
  return expression === null || state === null ? true : expression.evaluate(state);
}

export function matchesEvent(
  event: Event,
  { about, substrings: words, matchers = [], formatEvent }: EventFilter,
): boolean {
  if (!about.every((ids) => mentionsAnyId(event, ids))) return false;
  if (words.length + matchers.length === 0) return true;
  const line = formatEvent(event).toLowerCase();
  return words.every((word) => line.includes(word)) && matchers.every((matches) => matches(line));
}

/** Whether any string nested in the value equals one of the IDs. */
export function mentionsAnyId(value: unknown, ids: ReadonlySet<string>): boolean {
  if (typeof value === "string") return ids.has(value);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return false;
  const parts = value instanceof Map ? [...value.keys(), ...value.values()] : Object.values(value);
  return parts.some((part) => mentionsAnyId(part, ids));
}
