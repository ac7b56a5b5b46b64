// Suggests a correction for a mistyped word.

/** The largest edit distance that still counts as a typo. */
const SLIPS_MAX = 2;

/** Returns the closest known word, or null if none is close enough. */
export function nearestOf(word: string, known: readonly string[]): string | null {
  const slips = known.map((each) => [slipsBetween(word, each), each] as const);
  const [fewest, nearest] = slips.reduce((best, one) => (one[0] < best[0] ? one : best), [
    SLIPS_MAX + 1,
    "",
  ] as const);
  return fewest <= SLIPS_MAX && fewest < word.length / 2 ? nearest : null;
}

/** Levenshtein distance. */
function slipsBetween(one: string, other: string): number {
  let row = Array.from({ length: other.length + 1 }, (_, i) => i);
  for (const [i, letter] of [...one].entries()) {
    const next = [i + 1];
    for (let j = 0; j < other.length; j++) {
      const exchanged = (row[j] ?? 0) + (letter === other[j] ? 0 : 1);
      next.push(Math.min(exchanged, (row[j + 1] ?? 0) + 1, (next[j] ?? 0) + 1));
    }
    row = next;
  }
  return row.at(-1) ?? 0;
}
