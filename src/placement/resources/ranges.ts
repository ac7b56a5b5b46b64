// Arithmetic on integer ranges, such as ports. Lists are canonical: sorted, disjoint and not adjacent.
import { assert } from "../../kernel/assert.ts";

/** Both ends are inclusive, as in Mesos. */
export interface Range {
  readonly begin: number;
  readonly end: number;
}

export type Ranges = readonly Range[];

/** Sorts and merges ranges into canonical form. Each range must have `begin <= end`. */
export function mergeRanges(ranges: Ranges): Ranges {
  const sorted = [...ranges].sort((a, b) => a.begin - b.begin);
  const merged: Range[] = [];
  let current: Range | undefined;
  for (const range of sorted) {
    assert(range.begin <= range.end, "range ends before it begins", { ...range });
    if (current === undefined || range.begin > current.end + 1) {
      if (current !== undefined) merged.push(current);
      current = range;
    } else if (range.end > current.end) {
      current = { begin: current.begin, end: range.end };
    }
  }
  if (current !== undefined) merged.push(current);
  return merged;
}

/** The numbers of `a` that are not in `b`. */
export function withoutRanges(a: Ranges, b: Ranges): Ranges {
  if (a.length === 0 || b.length === 0 || (b[b.length - 1]?.end ?? 0) < (a[0]?.begin ?? 0)) return a;
  const remaining: Range[] = [];
  let first = 0;
  for (const { begin, end } of a) {
    let next = begin;
    while ((b[first]?.end ?? Infinity) < begin) first++;
    for (let index = first; next <= end; index++) {
      const hole = b[index];
      if (hole === undefined || hole.begin > end) break;
      if (hole.begin > next) remaining.push({ begin: next, end: hole.begin - 1 });
      next = hole.end + 1;
    }
    if (next <= end) remaining.push({ begin: next, end });
  }
  return remaining;
}

/** Whether every number of `b` is in `a`. */
export function containsRanges(a: Ranges, b: Ranges): boolean {
  let index = 0;
  for (const { begin, end } of b) {
    while ((a[index]?.end ?? Infinity) < begin) index++;
    const enclosing = a[index];
    if (enclosing === undefined || enclosing.begin > begin || enclosing.end < end) return false;
  }
  return true;
}
