// Breakpoints: finds the next entry that has a matching event, makes a condition true, or changes a watched value.
import type { Event } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { evolveBy } from "../replay.ts";
import { type Expression, holds } from "./expression.ts";
import { type Part, type Past, partsFrom } from "./past.ts";
import type { Value } from "./tables.ts";

/**
 * Without `events`, it triggers when the condition becomes true. With `watched`, it triggers when that value changes.
 */
export interface Stop {
  readonly events: EventTest | null;
  readonly condition: Expression | null;
  readonly watched: Expression | null;
}

export interface EventTest {
  /** The event must mention at least one ID from each set. */
  readonly about: readonly ReadonlySet<string>[];
  /** Lowercase substrings that the event's text must contain, ignoring case. */
  readonly words: readonly string[];
  readonly lineOf: (event: Event) => string;
}

export interface Hit {
  readonly index: number;
  /** The index of the breakpoint in the given list. */
  readonly stop: number;
  /** The old and new value of the watched expression. */
  readonly change: { readonly from: Value; readonly to: Value } | null;
}

/** The number of entries between two checks for cancellation. */
const ENTRIES_AT_ONCE = 500;

/**
 * Returns the nearest entry in the given direction that triggers one of the breakpoints.
 * @param index where the search starts; this entry is excluded
 */
export async function findStop(
  past: Past,
  index: number,
  direction: 1 | -1,
  stops: readonly Stop[],
): Promise<Hit | null> {
  const isWanted = (at: number): boolean => (direction === 1 ? at > index : at < index);
  for await (const part of partsFrom(past, direction === 1 ? index + 1 : index - 1, direction)) {
    let last: Hit | null = null;
    for await (const hit of hitsIn(past, part, stops)) {
      if (!isWanted(hit.index)) continue;
      if (direction === 1) return hit;
      last = hit;
    }
    if (last !== null) return last;
  }
  return null;
}

async function* hitsIn(past: Past, part: Part, stops: readonly Stop[]): AsyncGenerator<Hit> {
  const needsState = stops.some(({ condition, watched }) => condition !== null || watched !== null);
  const state = needsState ? part.start() : null;
  const before = stops.map((stop) => valueAt(stop, state));
  let gone = 0;
  for (const { index, content } of part.entries()) {
    if (++gone % ENTRIES_AT_ONCE === 0) await past.pause();
    const { events } = content;
    if (state !== null) evolveBy(state, content);
    for (const [i, stop] of stops.entries()) {
      const was = before[i] ?? null;
      const { events: test } = stop;
      if (test !== null && !events.some((event) => isMeant(event, test))) continue;
      const is = valueAt(stop, state);
      before[i] = is;
      if (stop.watched !== null ? is !== was : holds(is) && (test !== null || !holds(was)))
        yield { index, stop: i, change: stop.watched === null ? null : { from: was, to: is } };
    }
  }
}

function valueAt({ watched, condition }: Stop, state: ClusterState | null): Value {
  const asked = watched ?? condition;
  return asked === null || state === null ? true : asked.of(state);
}

export function isMeant(event: Event, { about, words, lineOf }: EventTest): boolean {
  if (!about.every((ids) => namesOne(event, ids))) return false;
  if (words.length === 0) return true;
  const line = lineOf(event).toLowerCase();
  return words.every((word) => line.includes(word));
}

/** Whether any string nested in the value equals one of the IDs. */
export function namesOne(value: unknown, ids: ReadonlySet<string>): boolean {
  if (typeof value === "string") return ids.has(value);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return false;
  const parts = value instanceof Map ? [...value.keys(), ...value.values()] : Object.values(value);
  return parts.some((part) => namesOne(part, ids));
}
