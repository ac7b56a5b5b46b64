// Random fault schedules on a small cluster. The safety properties of the Raft paper's figure 3 are checked every few
// steps, and the cluster must commit again once the faults stop.
import { describe, expect, it } from "vitest";
import { pick, seededRandom } from "../../../src/kernel/random.ts";
import { everyMember } from "../../../src/raft/membership/membership.ts";
import { CoreCluster, show } from "./support/core-cluster.ts";
import { act, calm, type Perils, proposeAnywhere, rest } from "./support/schedule.ts";
import { Truth } from "./support/truth.ts";

/** Set RAFT_SCHEDULES for a longer search. */
const SEEDS = Number(process.env.RAFT_SCHEDULES ?? 25);
const STEPS = 4000;

interface Sum {
  committed: number;
  leaders: number;
  restores: number;
  memberships: number;
  healed: number;
  reads: number;
}

function search(name: string, perils: Perils): Sum {
  const sum: Sum = { committed: 0, leaders: 0, restores: 0, memberships: 0, healed: 0, reads: 0 };
  for (let seed = 1; seed <= SEEDS; seed++) {
    const truth = run(`${name} ${seed}`, perils);
    sum.committed += truth.committed.size;
    sum.leaders += truth.leaders.size;
    sum.restores += truth.restores;
    sum.memberships += truth.memberships.size;
    sum.healed += truth.healed;
    sum.reads += truth.reads;
  }
  return sum;
}

function run(name: string, perils: Perils): Truth {
  const random = seededRandom(name);
  const size = pick(random, [3, 3, 5]);
  const tuning = { messageBytesMax: 120, inflightMessagesMax: 4, snapshotWindowChunks: 2 };
  const cluster = new CoreCluster(size, { seed: name, tuning });
  cluster.autoPersist = false;
  cluster.chunkBytes = 100;
  const truth = new Truth(name, cluster.membership);
  cluster.watch = (member, output) => truth.watch(member, output);
  for (let i = 0; i < STEPS; i++) {
    act(cluster, truth, perils, random, i);
    if (i % 10 === 0) truth.checkLogs(cluster);
  }
  truth.checkMemberships();
  return truth;
}

describe("random schedules", () => {
  it("preserve election safety, log matching, leader completeness and state machine safety (figure 3)", () => {
    const sum = search("schedule", {});
    // A run in which nothing happens would check nothing.
    expect(sum.restores).toBeGreaterThan(SEEDS / 10);
    expect(sum.committed).toBeGreaterThan(SEEDS * 20);
    expect(sum.leaders).toBeGreaterThan(SEEDS * 3);
  });

  it("preserve safety under membership changes", () => {
    const sum = search("changes", { names: 7 });
    expect(sum.memberships).toBeGreaterThan(SEEDS * 2);
    expect(sum.committed).toBeGreaterThan(SEEDS * 20);
  });

  it("preserve safety when disks lose durable data", () => {
    const sum = search("losses", { losses: true });
    expect(sum.healed).toBeGreaterThan(SEEDS * 3);
    expect(sum.committed).toBeGreaterThan(SEEDS * 20);
  });

  it("preserve safety when any number of logs are corrupted", () => {
    const sum = search("rot", { rot: true });
    expect(sum.healed).toBeGreaterThan(SEEDS);
    expect(sum.committed).toBeGreaterThan(SEEDS * 10);
  });

  it("preserve safety under both membership changes and data loss", () => {
    const sum = search("both", { names: 7, losses: true });
    expect(sum.healed).toBeGreaterThan(SEEDS * 3);
    expect(sum.memberships).toBeGreaterThan(SEEDS);
  });

  it("never serve a stale read", () => {
    const sum = search("reads", { names: 6, losses: true, oneClock: true, partitions: true });
    expect(sum.reads).toBeGreaterThan(SEEDS * 3);
  });
});

describe("after the faults stop", () => {
  it.each([
    ["crashes", {}],
    ["changes", { names: 6 }],
    ["losses", { losses: true }],
    ["both", { names: 6, losses: true }],
  ] as const)("the cluster elects a leader and commits (liveness): %s", (kind, perils) => {
    for (let seed = 1; seed <= SEEDS / 2; seed++) {
      const name = `storm of ${kind} ${seed}`;
      const random = seededRandom(name);
      const cluster = new CoreCluster(3, { seed: name });
      const truth = new Truth(name, cluster.membership);
      cluster.watch = (member, output) => truth.watch(member, output);
      // Bootstrap needs all initial members.
      calm(cluster);
      cluster.autoPersist = false;
      for (let i = 0; i < 1500; i++) act(cluster, truth, perils, random, i);
      calm(cluster);
      const leader = proposeAnywhere(cluster, "after");
      if (leader === undefined) throw new Error(`${name}: no leader`);
      rest(cluster, 40);
      for (const id of everyMember(leader.core.membership)) {
        const member = cluster.members.get(id);
        expect(member?.applied.map(show), `${name}, ${id}`).toEqual(leader.applied.map(show));
      }
      expect(leader.applied.map(show).at(-1), name).toMatch(/:after$/);
    }
  });
});
