// Reads from a report of `tepui why` the sentence on why a task is pending.
import type { Readable, WhyReport } from "./why.ts";

/** Undefined if the task only waits for its offer. */
export function pendingReason({ reason }: Readable<WhyReport>): string | undefined {
  return reason?.kind === "waiting-for-offer" ? undefined : reason?.text;
}
