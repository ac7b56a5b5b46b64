// The list of Kubernetes clusters keeps their skips, which a cluster's core has only in memory.

import { expect, test, vi } from "vitest";
import { Registry } from "../../../../../src/frameworks/kubernetes/hosting/registry.ts";
import { skipAt } from "../../../../../src/kernel/declarations/skips.ts";
import { MemoryStore } from "../../../../support/memory-store.ts";
import { VirtualClock } from "../../../raft/support/virtual-clock.ts";
import { SPEC } from "../core/rig.ts";

test("a skip that lasts is stored once, and the next leader keeps it", async () => {
  const store = new MemoryStore();
  await store.change({ put: { "cluster/dev": JSON.stringify({ spec: SPEC }) } });
  const skip = (wallMs: number) => skipAt(wallMs, "node-upgrade-failing", "a1");
  for (const skipped of [[skip(0)], [skip(2_000)], []]) {
    const registry = new Registry({ store, clock: new VirtualClock(), onChange: vi.fn(), onError: vi.fn() });
    await registry.loaded();
    await registry.publishSummary(SPEC, { minNodes: 0, addOns: [], store: null }, skipped);
  }
  expect(JSON.parse((await store.get("summary/dev"))?.value ?? "").skips).toEqual([skip(0)]);
});
