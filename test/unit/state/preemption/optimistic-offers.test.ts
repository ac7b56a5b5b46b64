// Optimistic offers together with guarantees that are not lent.
import { expect, it } from "vitest";
import { asId } from "../../../../src/kernel/ids.ts";
import { PreemptingCluster } from "../support/preempting-cluster.ts";

it.each([
  { used: {}, isOffered: false },
  { used: { a: 2 }, isOffered: true },
])(
  "offers a silent framework's offer to others only if its tasks use the guarantee: %j",
  ({ used, isOffered }) => {
    const cluster = new PreemptingCluster({ optimisticAfterMs: 0 });
    const agentId = cluster.cpuAgent(4);
    cluster.quota("web", { cpus: 2 });
    const silent = cluster.subscribe({ roles: [asId("web")] });
    cluster.run(silent, agentId, used as Record<string, number>);
    cluster.do({ kind: "revive", frameworkId: silent, roles: [] });
    expect(cluster.allocate()).not.toEqual([]);
    const batch = cluster.team("batch");
    cluster.wait(1_000);
    cluster.do({ kind: "revive", frameworkId: batch, roles: [] });
    expect(cluster.allocate().some(({ frameworkId }) => frameworkId === batch)).toBe(isOffered);
  },
);
