import { compareText } from "./ids.ts";

/** Returns the amounts as entries sorted by resource name. */
export function sortedAmounts(
  amounts: Iterable<readonly [string, number]>,
): readonly (readonly [string, number])[] {
  return [...amounts].sort(([a], [b]) => compareText(a, b));
}
