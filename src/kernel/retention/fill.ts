// The two levels at which Tepui reacts to something that fills up. Convenience data gives way first, so a warning is about
// what only a person can remove.

export const FILL_RATIO_CROWDED = 0.8;
export const FILL_RATIO_WARNING = 0.9;

/** Whether what is kept for convenience must give way. */
export function isCrowded(used: number, maximum: number): boolean {
  return used > maximum * FILL_RATIO_CROWDED;
}
