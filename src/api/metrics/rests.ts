// Splits a long asynchronous computation into time slices.
import type { Clock } from "../../kernel/ports.ts";
import { ANSWER_REST_MS, ANSWER_SLICE_MS } from "../limits.ts";

/** @returns a function to await between steps; it pauses only when the time slice is used up */
export function restsOf(clock: Pick<Clock, "monotonicMs" | "after">): () => Promise<void> {
  let beganMs = clock.monotonicMs();
  return async () => {
    if (clock.monotonicMs() - beganMs < ANSWER_SLICE_MS) return;
    await new Promise<void>((resolve) => void clock.after(ANSWER_REST_MS, resolve));
    beganMs = clock.monotonicMs();
  };
}
