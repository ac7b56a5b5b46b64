// Waiting runs of one owner whose tasks have the same needs. An offer that does not fit one of them fits none.
import { heapPop, heapPush } from "../../../../kernel/heap.ts";
import { toSteady } from "../../../runtime/steady-time.ts";
import type { Run, RunGroup } from "../model.ts";

export function compareByAge(a: Run, b: Run): number {
  return toSteady(a, a.createdAt) - toSteady(b, b.createdAt) || Number(a.id > b.id) - Number(a.id < b.id);
}

/** The order of the queue: by priority, and then by the length of the wait. */
export function compareByTurn(a: Run, b: Run): number {
  return (
    b.work.priority - a.work.priority ||
    toSteady(a, queuedAt(a)) - toSteady(b, queuedAt(b)) ||
    compareByAge(a, b)
  );
}

export function queuedAt({ createdAt, deferredMs = 0 }: Run): number {
  return createdAt + deferredMs;
}

/** Returns the index of the first run whose turn is later. */
export function indexAfter({ runs }: RunGroup, run: Run): number {
  let [low, high] = [0, runs.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareByTurn(runs[middle] ?? run, run) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

type Head = readonly [Run, RunGroup];

/**
 * Merges the groups lazily. The caller may remove runs meanwhile.
 * @param continues false skips the run and the rest of its group
 */
export function* inTurn(
  groups: Iterable<RunGroup>,
  continues: (run: Run, group: RunGroup) => boolean,
): Iterable<Run> {
  const heads: Head[] = [];
  const isBefore = ([a]: Head, [b]: Head) => compareByTurn(a, b) < 0;
  const push = (group: RunGroup, run: Run | undefined) => run && heapPush(heads, [run, group], isBefore);
  for (const group of groups) push(group, group.runs[0]);
  for (let head = heapPop(heads, isBefore); head !== undefined; head = heapPop(heads, isBefore)) {
    const [run, group] = head;
    if (!continues(run, group)) continue;
    yield run;
    push(group, group.runs[indexAfter(group, run)]);
  }
}
