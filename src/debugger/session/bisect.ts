// Finds the log entry at which a condition changed, by binary search like `git bisect`.
import type { Event } from "../../state/events.ts";
import { inspect } from "../replay.ts";
import { findBreakpointHit } from "./breakpoints.ts";
import { type DebugLog, entriesAfter } from "./debug-log.ts";
import { type Expression, isTruthy } from "./expression.ts";

export interface Transition {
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
  log: DebugLog,
  condition: Expression,
  from: number,
  to: number,
): Promise<Transition | null> {
  const isTrueAfter = (index: number): Promise<boolean> =>
    log.readState(index, (state) => isTruthy(condition.evaluate(state)));
  const atStart = await isTrueAfter(from);
  if ((await isTrueAfter(to)) === atStart)
    return await findFirstTransition(log, condition, from, to, atStart);
  let [low, high] = [from, to];
  while (high - low > 1) {
    await log.pause();
    const middle = Math.floor((low + high) / 2);
    if ((await isTrueAfter(middle)) === atStart) low = middle;
    else high = middle;
  }
  return await transitionAt(log, condition, high, !atStart);
}

async function findFirstTransition(
  log: DebugLog,
  condition: Expression,
  from: number,
  to: number,
  atStart: boolean,
): Promise<Transition | null> {
  const watched = {
    text: condition.text,
    evaluate: (state: Parameters<Expression["evaluate"]>[0]) => isTruthy(condition.evaluate(state)),
  };
  // Limits the search to `to`.
  const hit = await findBreakpointHit({ ...log, last: to }, from, 1, [
    { events: null, condition: null, watched },
  ]);
  return hit === null || hit.index > to ? null : await transitionAt(log, condition, hit.index, !atStart);
}

async function transitionAt(
  log: DebugLog,
  condition: Expression,
  index: number,
  isTrue: boolean,
): Promise<Transition> {
  for await (const { index: at, content } of entriesAfter(log, index - 1)) {
    if (at !== index) break;
    const event = await log.readState(index - 1, (before) => {
      let position = 0;
      for (const { state } of inspect(before, [content])) {
        if (isTruthy(condition.evaluate(state)) === isTrue) return position;
        position++;
      }
      return 0;
    });
    return { index, isTrue, event, events: content.events };
  }
  return { index, isTrue, event: 0, events: [] };
}
