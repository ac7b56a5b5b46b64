import { expect, test } from "vitest";
import { WorkloadDigest } from "../../../src/kernel/agents/workload-digest.ts";

const ITEMS = [
  ["task", "f1", "a"],
  ["task", "f1", "b"],
  ["executor", "f1", "a"],
  ["task", "f2", "a"],
] as const;

// With another value, the agents of earlier releases would send their full registrations after each failover.
test("the digest is that of earlier releases, in any order of the items", () => {
  for (const items of [ITEMS, ITEMS.toReversed()]) {
    const digest = new WorkloadDigest();
    for (const [kind, frameworkId, id] of items) digest.add(kind, frameworkId, id);
    expect(digest.value()).toBe(2_769_288_178_141_370);
  }
});
