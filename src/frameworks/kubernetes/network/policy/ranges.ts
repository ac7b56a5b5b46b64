// Sets of addresses or ports, as lists of ranges.
import { cidrOf, numberToIpv4, subnetOf } from "../../../../kernel/cidr.ts";

/** Inclusive. */
export type Range = readonly [first: number, last: number];

export function rangeOfCidr(cidr: string): Range {
  const { start, size } = cidrOf(subnetOf(cidr));
  return [start, start + size - 1];
}

/** Sorted and disjoint, because nft refuses a set with overlapping elements. */
export function merge(ranges: readonly Range[]): readonly Range[] {
  const merged: [number, number][] = [];
  for (const [first, last] of ranges.toSorted((a, b) => a[0] - b[0])) {
    const previous = merged.at(-1);
    if (previous !== undefined && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last);
    else merged.push([first, last]);
  }
  return merged;
}

export function subtract([first, last]: Range, holes: readonly Range[]): readonly Range[] {
  const rest: Range[] = [];
  let next = first;
  for (const hole of merge(holes)) {
    rest.push([next, Math.min(hole[0] - 1, last)]);
    next = Math.max(next, hole[1] + 1);
  }
  rest.push([next, last]);
  return rest.filter(([from, to]) => from <= to);
}

/** The fewest CIDR blocks that contain exactly these addresses. */
export function cidrsOf([first, last]: Range): readonly string[] {
  if (first > last) return [];
  let bits = 0;
  while (first % 2 ** (bits + 1) === 0 && first + 2 ** (bits + 1) - 1 <= last) bits++;
  return [`${numberToIpv4(first)}/${32 - bits}`, ...cidrsOf([first + 2 ** bits, last])];
}
