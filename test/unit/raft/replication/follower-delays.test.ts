// Which silences of its followers extend a leader's election timeout.
import { expect, test } from "vitest";
import { CoreCluster, memberId } from "../support/core-cluster.ts";
import { NodeCluster } from "../support/node-cluster.ts";

function run(cluster: CoreCluster, ticks: number): void {
  for (let tick = 0; tick < ticks; tick++) {
    cluster.tick(1);
    cluster.settle();
  }
}

test("the return of the former leader is no delay, but a later silence is", () => {
  const cluster = new CoreCluster(3, { bootstrapped: true });
  const timeoutExtensionAfterSilence = () => {
    cluster.isolated = memberId(3);
    run(cluster, 40);
    cluster.isolated = null;
    run(cluster, 4);
    return cluster.core(1).timeoutExtension;
  };
  cluster.elect(3);
  cluster.isolated = memberId(3);
  cluster.tick(2, cluster.tuning.electionMaxTicks);
  cluster.drop(() => true);
  cluster.elect(1);
  expect(timeoutExtensionAfterSilence()).toBe(0);
  expect(timeoutExtensionAfterSilence()).toBeGreaterThan(0);
});

test.each([1, 2, 3])(
  "each failover takes less than a second after short outages, with seed %d",
  async (seed) => {
    const cluster = new NodeCluster(3, { seed });
    await cluster.start();
    for (let round = 0; round < 6; round++) {
      const silent = cluster.leader();
      cluster.isolate(silent);
      const isReplaced = () => cluster.hosts.some((each) => each !== silent && each.node.status().ready);
      expect(await cluster.clock.until(isReplaced), `round ${round}`).toBeLessThan(1_000);
      await cluster.clock.advance(1_000);
      cluster.network.heal();
      await cluster.clock.advance(3_000);
    }
  },
);
