// Counts a cycle's work in steps rather than time, so that slice boundaries are deterministic.

/** In the same unit as WORK_PER_SLICE_MAX. */
export class WorkCounter {
  done = 0;
}
