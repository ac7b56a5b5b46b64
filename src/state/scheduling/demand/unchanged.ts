// A REQUEST call repeats a framework's whole statement. Its event holds only the new and changed items, and refers to the
// others by their positions in the state.
import { pushAll } from "../../../kernel/lists.ts";
import { opaqueEqual } from "../../opaque.ts";
import type { LoggedRequest, Request, Statement, UnchangedRange } from "../model.ts";
import { demandKey } from "./demands.ts";
import { knownDemands } from "./waits.ts";

export function withoutUnchanged(known: Statement | undefined, request: Request): LoggedRequest {
  const demands = compare(knownDemands(known), request.demands, (each) => each.id ?? demandKey(each));
  const budgets = compare(known?.budgets ?? [], request.budgets, ({ name }) => name);
  const restarts = compare(known?.restarts ?? [], request.restarts ?? [], ({ group }) => group);
  if ([demands, budgets, restarts].every(({ ranges }) => ranges.length === 0)) return request;
  return {
    ...request,
    demands: demands.changed,
    budgets: budgets.changed,
    ...(request.restarts && { restarts: restarts.changed }),
    unchanged: { demands: demands.ranges, budgets: budgets.ranges, restarts: restarts.ranges },
  };
}

/** @param known the statement before the event */
export function wholeRequest(
  known: Statement | undefined,
  { unchanged, ...request }: LoggedRequest,
): Request {
  if (unchanged === undefined) return request;
  const { demands, budgets, restarts } = request;
  return {
    ...request,
    demands: wholeList(knownDemands(known), demands, unchanged.demands),
    budgets: wholeList(known?.budgets ?? [], budgets, unchanged.budgets),
    ...(restarts && { restarts: wholeList(known?.restarts ?? [], restarts, unchanged.restarts) }),
  };
}

export function wholeList<Item>(
  known: readonly Item[],
  changed: readonly Item[],
  ranges: readonly UnchangedRange[] = [],
): readonly Item[] {
  const items: Item[] = [];
  let taken = 0;
  for (const [changedBefore, from, count] of ranges) {
    pushAll(items, changed.slice(taken, changedBefore));
    pushAll(items, known.slice(from, from + count));
    taken = changedBefore;
  }
  pushAll(items, changed.slice(taken));
  return items;
}

export function countUnchanged(ranges: readonly UnchangedRange[] = []): number {
  return ranges.reduce((sum, [, , count]) => sum + count, 0);
}

/** Uses each known item at most once, because a pass tells equal demands apart by their identity. */
function compare<Item>(known: readonly Item[], items: readonly Item[], keyOf: (item: Item) => string) {
  const unused = Map.groupBy([...known.entries()].reverse(), ([, item]) => keyOf(item));
  const changed: Item[] = [];
  const ranges: [...UnchangedRange][] = [];
  for (const item of items) {
    const [from, earlier] = unused.get(keyOf(item))?.pop() ?? [];
    const last = ranges.at(-1);
    if (from === undefined || !opaqueEqual(earlier, item)) changed.push(item);
    else if (last?.[0] === changed.length && last[1] + last[2] === from) last[2]++;
    else ranges.push([changed.length, from, 1]);
  }
  return { changed, ranges };
}
