// The stabilization window: a service shrinks only to the highest count that was recommended within it. Only the times
// since which lower counts have sufficed are stored, so a steady load writes nothing.
import type { LowerCount } from "../../model.ts";

/** @param lower by descending count, and so by ascending time */
export function withRecommendation(
  lower: readonly LowerCount[],
  count: number,
  nowMs: number,
): readonly LowerCount[] {
  const since = lower.find((each) => each.count <= count)?.since ?? nowMs;
  return [...lower.filter((each) => each.count > count), { count, since }];
}

/** The lowest count that has sufficed for the whole window. */
export function stableCount(
  lower: readonly LowerCount[],
  windowMs: number,
  nowMs: number,
): number | undefined {
  return lower.findLast(({ since }) => since + windowMs <= nowMs)?.count;
}
