// Splits a long asynchronous computation into time slices.
import type { Clock } from "../../kernel/ports.ts";
import { BUILD_PAUSE_MS, BUILD_SLICE_MS } from "../limits.ts";

/** @returns a function to await between steps; it pauses only when the time slice is used up */
export function createTimeSlicer(clock: Pick<Clock, "monotonicMs" | "after">): () => Promise<void> {
  let sliceStartMs = clock.monotonicMs();
  return async () => {
    if (clock.monotonicMs() - sliceStartMs < BUILD_SLICE_MS) return;
    await new Promise<void>((resolve) => void clock.after(BUILD_PAUSE_MS, resolve));
    sliceStartMs = clock.monotonicMs();
  };
}
