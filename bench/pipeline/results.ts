// Quantiles of measured values.

/** The input must be sorted in ascending order. */
export function quantile(ascending: ArrayLike<number>, part: number): number {
  return ascending[Math.min(ascending.length - 1, Math.floor(ascending.length * part))] ?? Number.NaN;
}

/** For an even count, returns the upper of the two middle values. */
export function medianOf<Item>(items: readonly Item[], value: (item: Item) => number): number {
  return quantile(
    items.map((item) => value(item)).toSorted((a, b) => a - b),
    0.5,
  );
}
