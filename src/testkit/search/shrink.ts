// Minimizes the faults of a failing run. Tries no fault, then each fault alone (one usually suffices), then removes
// ever smaller chunks (delta debugging, Zeller and Hildebrandt 2002).

/** @param fails whether the run still fails with only these items; undefined stops the search */
export async function shrink<Item>(
  all: readonly Item[],
  fails: (subset: readonly Item[]) => Promise<boolean | undefined>,
): Promise<readonly Item[]> {
  for (const candidate of [[], ...(all.length > 1 ? all.map((item) => [item]) : [])]) {
    const stillFails = await fails(candidate);
    if (stillFails === undefined) return all;
    if (stillFails) return candidate;
  }
  let remaining = all;
  for (let size = Math.floor(all.length / 2); size >= 1; size = Math.floor(size / 2)) {
    for (let at = 0; at < remaining.length;) {
      const without = [...remaining.slice(0, at), ...remaining.slice(at + size)];
      const stillFails = await fails(without);
      if (stillFails === undefined) return remaining;
      if (stillFails) remaining = without;
      else at += size;
    }
  }
  return remaining;
}
