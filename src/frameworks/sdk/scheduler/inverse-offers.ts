// Tells the two uses of inverse offers apart: maintenance, and the notice of a preemption.
import type { InverseOffer } from "../../../contract/types.ts";
import { partition } from "../../../kernel/lists.ts";
import type { PreemptionNotice } from "./demand.ts";

export function splitInverseOffers(offers: readonly InverseOffer[]): {
  readonly maintenance: readonly InverseOffer[];
  readonly notices: readonly PreemptionNotice[];
} {
  const [maintenance, others] = partition(
    offers,
    ({ preempted_task_ids = [] }) => preempted_task_ids.length === 0,
  );
  const notices = others.map(({ id, unavailability, preempted_task_ids = [] }) => ({
    inverseOfferId: id.value,
    taskIds: preempted_task_ids.map(({ value }) => value),
    killAtMs: Number(unavailability.start.nanoseconds / 1_000_000n),
  }));
  return { maintenance, notices };
}
