// The starvation checker reports a framework that waits while another holds unused resources, and accepts legitimate
// waits.
import { expect, test } from "vitest";
import { asId, type FrameworkId } from "../../src/kernel/ids.ts";
import { Cluster, scalars, taskSpec } from "../../test/unit/state/support/cluster.ts";
import { NoStarvation } from "./no-starvation.ts";

const OPTIMISTIC_AFTER_MS = 2_000;

/** The first framework holds an offer for the only agent while the second one waits. No further allocation runs. */
function starving(): { cluster: Cluster; waiting: FrameworkId; checker: NoStarvation } {
  const cluster = new Cluster();
  cluster.setPolicy({ optimisticAfterMs: OPTIMISTIC_AFTER_MS });
  const agentId = cluster.agent(scalars({ cpus: 2, mem: 512 }));
  cluster.subscribe();
  const [held] = cluster.allocate();
  if (held?.agentId !== agentId) throw new Error("expected an offer for the agent");
  const waiting = cluster.subscribe({ roles: [asId("waiting")] });
  const checker = new NoStarvation();
  checker.watch();
  commit(checker, cluster, 0);
  return { cluster, waiting, checker };
}

function commit(checker: NoStarvation, cluster: Cluster, atMs: number): void {
  checker.committed(cluster.state, { events: [] } as never, atMs);
}

function observeBetween(
  checker: NoStarvation,
  cluster: Cluster,
  fromMs: number,
  toMs: number,
  hasLeader = true,
): void {
  for (let atMs = fromMs; atMs <= toMs; atMs += 500) checker.observe(cluster.state, atMs, hasLeader);
}

test("reports a framework that waits longer than the threshold plus a few cycles", () => {
  const { cluster, checker } = starving();
  observeBetween(checker, cluster, 500, 8_000);
  expect(() => observeBetween(checker, cluster, 8_500, 10_000)).toThrow("a framework is starved");
});

test("reports nothing without a leader, when the resources are in use, or after an intervening offer", () => {
  const leaderless = starving();
  observeBetween(leaderless.checker, leaderless.cluster, 500, 60_000, false);

  const used = starving();
  const [held] = used.cluster.state.offers.values();
  if (held === undefined) throw new Error("expected an offer");
  used.cluster.accept([held], [{ ...taskSpec("all", held.agentId), resources: held.resources }]);
  commit(used.checker, used.cluster, 500);
  observeBetween(used.checker, used.cluster, 1_000, 60_000);

  const served = starving();
  observeBetween(served.checker, served.cluster, 500, 7_000);
  served.cluster.wait(OPTIMISTIC_AFTER_MS);
  const [offer] = served.cluster.allocate();
  if (offer === undefined) throw new Error("expected an optimistic offer");
  commit(served.checker, served.cluster, 7_500);
  served.cluster.decline(served.waiting, [offer.id], 0);
  commit(served.checker, served.cluster, 7_501);
  observeBetween(served.checker, served.cluster, 8_000, 15_500);
  expect(() => observeBetween(served.checker, served.cluster, 16_000, 18_000)).toThrow(
    "a framework is starved",
  );
});
