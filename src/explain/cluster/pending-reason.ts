// Reads from a report of `tepui why` the sentence on why a task is pending.
import type { Readable, WhyReport } from "./why.ts";

/** Undefined if the task only waits for its offer. An older master tells only of the queue and preemption. */
export function pendingReason({ reason, demands: [demand] = [] }: Readable<WhyReport>): string | undefined {
  if (reason !== undefined) return reason.kind === "waiting-for-offer" ? undefined : reason.text;
  return demand?.verdict.kind === "fits" ? undefined : (demand?.queue ?? demand)?.text;
}
