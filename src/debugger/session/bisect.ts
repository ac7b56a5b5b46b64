// Finds the log entry at which a condition changed, by binary search like `git bisect`.
import type { Event } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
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
  /** The condition changed only during the first start of a service that it names. */
  readonly isFirstStart?: true;
}

/**
 * Finds an entry between `from` and `to` at which the condition changes. If the condition has the same value at both
 * ends, scans for the first change and returns null if there is none. It also scans if the condition names a service,
 * whose health changes too often for a binary search.
 */
export async function bisect(
  log: DebugLog,
  condition: Expression,
  from: number,
  to: number,
): Promise<Transition | null> {
  const isTrueAfter = (index: number): Promise<boolean> =>
    log.readState(index, (state) => isTruthy(condition.evaluate(state)));
  if ((condition.workloads?.length ?? 0) > 0) return await findTransitionAfterStart(log, condition, from, to);
  const atStart = await isTrueAfter(from);
  if ((await isTrueAfter(to)) === atStart) return await findFirstTransition(log, condition, from, to);
  let [low, high] = [from, to];
  while (high - low > 1) {
    await log.pause();
    const middle = Math.floor((low + high) / 2);
    if ((await isTrueAfter(middle)) === atStart) low = middle;
    else high = middle;
  }
  return await transitionAt(log, condition, high, !atStart);
}

/** A new service has no healthy instances, which is not an outage. So its first start is searched last. */
async function findTransitionAfterStart(
  log: DebugLog,
  condition: Expression,
  from: number,
  to: number,
): Promise<Transition | null> {
  let started = from;
  for (const { exists, hasStarted } of condition.workloads ?? [])
    if (!(await log.readState(from, exists)))
      started = Math.max(started, (await findFirstChange(log, hasStarted, from, to))?.index ?? from);
  const later = await findFirstTransition(log, condition, started, to);
  if (later !== null || started === from) return later;
  const earlier = await findFirstTransition(log, condition, from, started);
  return earlier && { ...earlier, isFirstStart: true };
}

async function findFirstTransition(
  log: DebugLog,
  condition: Expression,
  from: number,
  to: number,
): Promise<Transition | null> {
  const hit = await findFirstChange(log, (state) => isTruthy(condition.evaluate(state)), from, to);
  return hit && (await transitionAt(log, condition, hit.index, hit.change?.to === true));
}

async function findFirstChange(
  log: DebugLog,
  evaluate: (state: ClusterState) => boolean,
  from: number,
  to: number,
) {
  // Limits the search to `to`.
  const hit = await findBreakpointHit({ ...log, last: to }, from, 1, [
    { events: null, condition: null, watched: { text: "", evaluate } },
  ]);
  return hit === null || hit.index > to ? null : hit;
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
