// Checks that held resources are lent only to a task whose time limit ends before the holder starts.
import type { Event } from "../../../src/state/events.ts";
import { type Check, createCheck } from "../check.ts";

const check: Check = createCheck("backfill-ends-in-time");

export function checkBackfill(event: Event): void {
  if (event.kind !== "PreemptionStarted") return;
  const { name, grant } = event.preemption;
  if (grant === undefined || grant.until === null) return;
  const endsInTime = grant.endsBy !== null && grant.endsBy <= grant.until;
  check(endsInTime, "a backfilled task may run past the holder's start", () => ({ name, ...grant }));
}
