// Skipping idle ticks is equivalent to running them.
import { describe, expect, it } from "vitest";
import { below, pick, seededRandom } from "../../../../src/kernel/random.ts";
import { step } from "../../../../src/raft/core.ts";
import { emptyOutput } from "../../../../src/raft/io.ts";
import { idleTicks, skipIdleTicks } from "../../../../src/raft/node/idle-ticks.ts";
import type { RaftState } from "../../../../src/raft/state.ts";
import { CoreCluster, memberId } from "../support/core-cluster.ts";
import { Invariants } from "../support/invariants.ts";
import { type FaultOptions, randomStep, stabilize } from "../support/schedule.ts";
import { SingleCore } from "../support/single-core.ts";

const SEEDS = 6;
const STEPS = 1_500;
/** States are large, so they are copied and compared only at this interval. */
const CHECK_EVERY_STEPS = 10;

/** Copies the state, with a separate random generator. */
function copyOf({ random: _, ...state }: RaftState): RaftState {
  return { ...structuredClone(state), random: seededRandom("copy") };
}

function contentOf({ random: _, ...state }: RaftState): Omit<RaftState, "random"> {
  return state;
}

/** @returns the number of ticks skipped */
function compare(core: RaftState, countMax: number): number {
  const count = Math.min(countMax, idleTicks(core));
  const ticked = copyOf(core);
  const skipped = copyOf(core);
  for (let i = 0; i < count; i++) expect(step(ticked, { kind: "tick" })).toEqual(emptyOutput());
  skipIdleTicks(skipped, count);
  expect(contentOf(skipped)).toEqual(contentOf(ticked));
  return count;
}

function search(name: string, faults: FaultOptions): Record<string, number> {
  const skipped: Record<string, number> = { follower: 0, precandidate: 0, candidate: 0, leader: 0 };
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = seededRandom(`${name} ${seed}`);
    const tuning = { heartbeatTicks: 4 };
    const cluster = new CoreCluster(pick(random, [1, 3, 5]), { seed: `${name} ${seed}`, tuning });
    cluster.autoPersist = false;
    const invariants = new Invariants(`${name} ${seed}`, cluster.membership);
    cluster.watch = (member, output) => invariants.watch(member, output);
    for (let i = 0; i < STEPS; i++) {
      randomStep(cluster, invariants, faults, random, i);
      if (i % CHECK_EVERY_STEPS !== 0) continue;
      const { core, up } = pick(random, [...cluster.members.values()]);
      const kind = core.role.kind;
      if (up) skipped[kind] = (skipped[kind] ?? 0) + compare(core, 1 + below(random, 20));
    }
  }
  return skipped;
}

describe("idle ticks", () => {
  it.each([
    ["usual", {}],
    ["changes", { names: 7 }],
    ["losses", { losses: true }],
  ] as const)("send nothing and change only the tick counters: %s", (name, faults) => {
    const skipped = search(name, faults);
    expect(skipped.follower).toBeGreaterThan(500);
    expect(skipped.leader).toBeGreaterThan(20);
  });

  it("last until the next heartbeat or election timeout in an idle cluster", () => {
    const cluster = new CoreCluster(3, { tuning: { heartbeatTicks: 4 } });
    stabilize(cluster);
    for (const { core } of cluster.members.values()) {
      const { role, tuning } = core;
      if (role.kind === "leader") {
        expect(idleTicks(core)).toBe(tuning.heartbeatTicks - role.heartbeatElapsed - 1);
      } else expect(idleTicks(core)).toBe(core.timeout - core.elapsed - 1);
    }
  });

  it.each([
    ["one of three", 3],
    ["alone", 1],
  ])("also apply to an initial member whose bootstrap is blocked: %s", (_, members) => {
    const core = new SingleCore({ amnesiac: true, members });
    core.step({ kind: "existing-group", peer: memberId(2) });
    core.timeOut();
    expect(core.state.role.kind).toBe("follower");
    expect(idleTicks(core.state)).toBeGreaterThanOrEqual(core.state.tuning.electionMinTicks - 1);
  });
});
