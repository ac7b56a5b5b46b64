// Suggests a correction for a mistyped word.

/** The largest edit distance that still counts as a typo. */
const EDIT_DISTANCE_MAX = 2;

/** Returns the closest known word, or null if none is close enough. */
export function closestMatch(word: string, known: readonly string[]): string | null {
  const distances = known.map((candidate) => [editDistance(word, candidate), candidate] as const);
  const [distance, nearest] = distances.reduce(
    (best, candidate) => (candidate[0] < best[0] ? candidate : best),
    [EDIT_DISTANCE_MAX + 1, ""] as const,
  );
  return distance <= EDIT_DISTANCE_MAX && distance < word.length / 2 ? nearest : null;
}

/** Levenshtein distance. */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (const [i, letter] of [...a].entries()) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++) {
      const substitution = (row[j] ?? 0) + (letter === b[j] ? 0 : 1);
      next.push(Math.min(substitution, (row[j + 1] ?? 0) + 1, (next[j] ?? 0) + 1));
    }
    row = next;
  }
  return row.at(-1) ?? 0;
}
