// Suggests a correction for a mistyped word.

/** The largest edit distance that still counts as a typo. */
const EDIT_DISTANCE_MAX = 2;

/** Returns the closest known word, or null if none is close enough. */
export function closestMatch(word: string, known: readonly string[]): string | null {
  const distances = known
    .filter(({ length }) => Math.abs(length - word.length) <= EDIT_DISTANCE_MAX)
    .map((candidate) => [editDistance(word, candidate), candidate] as const);
  const [distance, nearest] = distances.reduce(
    (best, candidate) => (candidate[0] < best[0] ? candidate : best),
    [EDIT_DISTANCE_MAX + 1, ""] as const,
  );
  return distance <= EDIT_DISTANCE_MAX && distance < word.length / 2 ? nearest : null;
}

/** Levenshtein distance, where swapping two adjacent letters is one edit. */
export function editDistance(a: string, b: string): number {
  let previous: readonly number[] = [];
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (const [i, letter] of [...a].entries()) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++) {
      const substitution = (row[j] ?? 0) + (letter === b[j] ? 0 : 1);
      const isSwap = letter === b[j - 1] && a[i - 1] === b[j];
      const swap = isSwap ? (previous[j - 1] ?? 0) + 1 : substitution;
      next.push(Math.min(substitution, swap, (row[j + 1] ?? 0) + 1, (next[j] ?? 0) + 1));
    }
    previous = row;
    row = next;
  }
  return row.at(-1) ?? 0;
}
