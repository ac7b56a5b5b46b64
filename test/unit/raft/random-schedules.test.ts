// Random fault schedules on a small cluster. The safety properties of the Raft paper's figure 3 are checked every few
// steps, and the cluster must commit again once the faults stop.
import { describe, expect, it } from "vitest";
import { pick, seededRandom } from "../../../src/kernel/random.ts";
import { allMembers } from "../../../src/raft/membership/membership.ts";
import { CoreCluster, formatEntry } from "./support/core-cluster.ts";
import { Invariants } from "./support/invariants.ts";
import { type FaultOptions, proposeAnywhere, randomStep, runTicks, stabilize } from "./support/schedule.ts";

/** Set RAFT_SCHEDULES for a longer search. */
const SEEDS = Number(process.env.RAFT_SCHEDULES ?? 25);
const STEPS = 4000;

interface Totals {
  committed: number;
  leaders: number;
  restores: number;
  memberships: number;
  repairs: number;
  reads: number;
}

function search(name: string, faults: FaultOptions): Totals {
  const totals: Totals = { committed: 0, leaders: 0, restores: 0, memberships: 0, repairs: 0, reads: 0 };
  for (let seed = 1; seed <= SEEDS; seed++) {
    const invariants = run(`${name} ${seed}`, faults);
    totals.committed += invariants.committed.size;
    totals.leaders += invariants.leaders.size;
    totals.restores += invariants.restores;
    totals.memberships += invariants.memberships.size;
    totals.repairs += invariants.repairs;
    totals.reads += invariants.reads;
  }
  return totals;
}

function run(name: string, faults: FaultOptions): Invariants {
  const random = seededRandom(name);
  const size = pick(random, [3, 3, 5]);
  const tuning = { messageBytesMax: 120, inflightMessagesMax: 4, snapshotWindowChunks: 2 };
  const cluster = new CoreCluster(size, { seed: name, tuning });
  cluster.autoPersist = false;
  cluster.chunkBytes = 100;
  const invariants = new Invariants(name, cluster.membership);
  cluster.watch = (member, output) => invariants.watch(member, output);
  for (let i = 0; i < STEPS; i++) {
    randomStep(cluster, invariants, faults, random, i);
    if (i % 10 === 0) invariants.checkLogs(cluster);
  }
  invariants.checkMemberships();
  return invariants;
}

describe("random schedules", () => {
  it("preserve election safety, log matching, leader completeness and state machine safety (figure 3)", () => {
    const totals = search("schedule", {});
    // A run in which nothing happens would check nothing.
    expect(totals.restores).toBeGreaterThan(SEEDS / 10);
    expect(totals.committed).toBeGreaterThan(SEEDS * 20);
    expect(totals.leaders).toBeGreaterThan(SEEDS * 3);
  });

  it("preserve safety under membership changes", () => {
    const totals = search("changes", { names: 7 });
    expect(totals.memberships).toBeGreaterThan(SEEDS * 2);
    expect(totals.committed).toBeGreaterThan(SEEDS * 20);
  });

  it("preserve safety when disks lose durable data", () => {
    const totals = search("losses", { losses: true });
    expect(totals.repairs).toBeGreaterThan(SEEDS * 3);
    expect(totals.committed).toBeGreaterThan(SEEDS * 20);
  });

  it("preserve safety when any number of logs are corrupted", () => {
    const totals = search("rot", { rot: true });
    expect(totals.repairs).toBeGreaterThan(SEEDS);
    expect(totals.committed).toBeGreaterThan(SEEDS * 10);
  });

  it("preserve safety under both membership changes and data loss", () => {
    const totals = search("both", { names: 7, losses: true });
    expect(totals.repairs).toBeGreaterThan(SEEDS * 3);
    expect(totals.memberships).toBeGreaterThan(SEEDS);
  });

  it("never serve a stale read", () => {
    const totals = search("reads", { names: 6, losses: true, oneClock: true, partitions: true });
    expect(totals.reads).toBeGreaterThan(SEEDS * 3);
  });
});

describe("after the faults stop", () => {
  it.each([
    ["crashes", {}],
    ["changes", { names: 6 }],
    ["losses", { losses: true }],
    ["both", { names: 6, losses: true }],
  ] as const)("the cluster elects a leader and commits (liveness): %s", (kind, faults) => {
    for (let seed = 1; seed <= SEEDS / 2; seed++) {
      const name = `storm of ${kind} ${seed}`;
      const random = seededRandom(name);
      const cluster = new CoreCluster(3, { seed: name });
      const invariants = new Invariants(name, cluster.membership);
      cluster.watch = (member, output) => invariants.watch(member, output);
      // Bootstrap needs all initial members.
      stabilize(cluster);
      cluster.autoPersist = false;
      for (let i = 0; i < 1500; i++) randomStep(cluster, invariants, faults, random, i);
      stabilize(cluster);
      const leader = proposeAnywhere(cluster, "after");
      if (leader === undefined) throw new Error(`${name}: no leader`);
      runTicks(cluster, 40);
      for (const id of allMembers(leader.core.membership)) {
        const member = cluster.members.get(id);
        expect(member?.applied.map(formatEntry), `${name}, ${id}`).toEqual(leader.applied.map(formatEntry));
      }
      expect(leader.applied.map(formatEntry).at(-1), name).toMatch(/:after$/);
    }
  });
});
