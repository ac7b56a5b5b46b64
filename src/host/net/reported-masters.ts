// The members that a master reports to its clients and agents.
import { currentMembers } from "../../contract/known-masters.ts";
import { MASTERS_REPORT_CACHE_MS } from "../../contract/limits.ts";
import type { Clock } from "../../kernel/ports.ts";
import type { Master } from "../../master/types.ts";

/** The list is cached, because every request and ping reads it. */
export function reportedMasters(master: Master, clock: Clock): () => string {
  let [text, expiresAtMs] = ["", Number.NEGATIVE_INFINITY];
  return () => {
    if (clock.monotonicMs() < expiresAtMs) return text;
    const { self, leader } = master.status();
    text = currentMembers(master.members(), self, leader).join();
    expiresAtMs = clock.monotonicMs() + MASTERS_REPORT_CACHE_MS;
    return text;
  };
}
