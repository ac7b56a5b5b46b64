// The core's handling of a disk that was rolled back to uncommitted entries of an older term.
import { expect, test } from "vitest";
import { CoreCluster, formatEntry, logOf, memberId } from "../support/core-cluster.ts";
import { runTicks } from "../support/schedule.ts";

/** m2 is the leader, and its match index for m1 covers entries that differ in m1's restored log. */
function restoredFollower(prepare: (cluster: CoreCluster) => void = () => undefined): CoreCluster {
  const cluster = new CoreCluster(3, { bootstrapped: true });
  cluster.elect(1);
  runTicks(cluster, 4);
  cluster.propose(1, "a", "b", "c", "d", "e", "f");
  cluster.network = [];
  cluster.crash(1);
  const image = structuredClone(cluster.member(1).disk);
  cluster.elect(2);
  cluster.restart(1);
  cluster.propose(2, "acknowledged");
  runTicks(cluster, 6);
  prepare(cluster);
  cluster.member(1).disk = image;
  cluster.restart(1);
  return cluster;
}

function expectRepaired(cluster: CoreCluster): void {
  runTicks(cluster, 60);
  expect(cluster.member(1).applied.map(formatEntry)).toEqual(["1:.", "2:.", "2:acknowledged"]);
  expect(cluster.core(1).healing).toBeNull();
  for (const { outputs } of cluster.members.values())
    expect(outputs.flatMap(({ conflict }) => conflict ?? [])).toEqual([]);
}

test("a heartbeat commits none of the unverified entries, and the log is repaired without a write", () => {
  const cluster = restoredFollower();
  cluster.tick(2, 2);
  cluster.deliverOne(({ kind, to }) => kind === "heartbeat" && to === memberId(1));
  expect(cluster.member(1).applied).toEqual([]);
  expect(cluster.core(1).healing?.kind).toBe("damage");
  expectRepaired(cluster);
  expect(logOf(cluster.core(1))).toEqual(logOf(cluster.core(2)));
});

test("after a reconnect the leader's heartbeats commit nothing, and the follower is notified of its loss", () => {
  const cluster = restoredFollower();
  cluster.input(2, { kind: "connected", member: memberId(1) });
  cluster.tick(2, 2);
  const heartbeats = cluster.network.filter(({ kind, to }) => kind === "heartbeat" && to === memberId(1));
  expect(heartbeats).toMatchObject([{ commit: 0 }]);
  expectRepaired(cluster);
  const events = cluster.member(1).outputs.flatMap(({ logEvents }) => logEvents.map(({ event }) => event));
  expect(events).toEqual(["raft.log-lost", "raft.log-repaired"]);
});

test("a leader that has compacted its log repairs the follower with a snapshot", () => {
  const cluster = restoredFollower((prepared) => prepared.snapshot(2));
  expectRepaired(cluster);
  expect(cluster.core(1).snapshot?.index).toBe(3);
});
