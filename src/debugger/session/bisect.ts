// Finds the log entry at which a condition changed, by binary search like `git bisect`.
import type { Event } from "../../state/events.ts";
import { inspect } from "../replay.ts";
import { type Expression, holds } from "./expression.ts";
import { entriesAfter, type Past } from "./past.ts";
import { findStop } from "./stops.ts";

export interface Break {
  readonly index: number;
  /** The value of the condition from this entry on; before it, the condition had the opposite value. */
  readonly isTrue: boolean;
  /** The zero-based position of the event that changed the condition. */
  readonly event: number;
  readonly events: readonly Event[];
}

/**
 * Finds an entry between `from` and `to` at which the condition changes. If the condition has the same value at both
 * ends, scans for the first change and returns null if there is none.
 */
export async function bisect(
  past: Past,
  condition: Expression,
  from: number,
  to: number,
): Promise<Break | null> {
  const holdsAfter = (index: number): Promise<boolean> =>
    past.look(index, (state) => holds(condition.of(state)));
  const atStart = await holdsAfter(from);
  if ((await holdsAfter(to)) === atStart) return await firstBreak(past, condition, from, to, atStart);
  let [same, other] = [from, to];
  while (other - same > 1) {
    await past.pause();
    const middle = Math.floor((same + other) / 2);
    if ((await holdsAfter(middle)) === atStart) same = middle;
    else other = middle;
  }
  return await breakAt(past, condition, other, !atStart);
}

async function firstBreak(
  past: Past,
  condition: Expression,
  from: number,
  to: number,
  atStart: boolean,
): Promise<Break | null> {
  const watched = {
    text: condition.text,
    of: (state: Parameters<Expression["of"]>[0]) => holds(condition.of(state)),
  };
  // Limits the search to `to`.
  const hit = await findStop({ ...past, last: to }, from, 1, [{ events: null, condition: null, watched }]);
  return hit === null || hit.index > to ? null : await breakAt(past, condition, hit.index, !atStart);
}

async function breakAt(past: Past, condition: Expression, index: number, isTrue: boolean): Promise<Break> {
  for await (const { index: at, content } of entriesAfter(past, index - 1)) {
    if (at !== index) break;
    const event = await past.look(index - 1, (before) => {
      let position = 0;
      for (const { state } of inspect(before, [content])) {
        if (holds(condition.of(state)) === isTrue) return position;
        position++;
      }
      return 0;
    });
    return { index, isTrue, event, events: content.events };
  }
  return { index, isTrue, event: 0, events: [] };
}
