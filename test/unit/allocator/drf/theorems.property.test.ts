// Tests the properties that the DRF paper proves (Ghodsi et al., NSDI 2011; defined in section 3, results in section 6
// and table 2) on random clusters. The paper assumes one divisible pool. Indivisible tasks cost a bounded number of
// tasks (section 6, "Discrete Resource Allocation"), and each test states its bound. `s(i)` is user i's dominant share,
// and `d(i)` is the dominant share of one of its tasks.
//
// With one agent and one offer per cycle, the bounds follow from two facts:
// (a) User i gets a task only while its share is the lowest among the users that have not declined. So s(i) <= s(a) +
// d(i) for every i until a declines, and a declines only when less of some resource r is free than its task needs.
// (b) From then on, all users together can get less than that amount of r.
//
// With several agents, (a) holds only per agent: other users can continue on agents that a cannot use, and the paper
// gives no bound for that. Those tests therefore check only (a) and Pareto efficiency. With many offers per cycle, or
// several tasks per offer, shares can differ by whole agents.
// Guards: nothing.

import { describe, expect, it } from "vitest";
import { checkAllocator } from "../../../../simulations/checkers/state/allocator.ts";
import { availableOn, contains } from "../../../../src/allocator/index.ts";
import { fc } from "../../../support/seeded.ts";
import { agent as agentId, res } from "../helpers.ts";
import {
  equivalentTasks,
  fill,
  type Quantities,
  taskShare,
  total,
  type User,
} from "./progressive-filling.ts";

/** The tolerance for comparing sums of quotients of small integers. */
const ROUNDING = 1e-9;

const demand = fc
  .record({ cpus: fc.nat({ max: 9 }), mem: fc.nat({ max: 9 }) })
  .filter(({ cpus, mem }) => cpus + mem > 0);
const users = fc.array(fc.record({ demand }), { minLength: 2, maxLength: 5 });
const weighted = fc.array(fc.record({ demand, weight: fc.integer({ min: 200, max: 5_000 }) }), {
  minLength: 2,
  maxLength: 5,
});
const pool = fc.record({ cpus: fc.integer({ min: 40, max: 160 }), mem: fc.integer({ min: 40, max: 160 }) });
const cluster = fc.array(
  fc.record({ cpus: fc.integer({ min: 9, max: 40 }), mem: fc.integer({ min: 9, max: 40 }) }),
  { minLength: 2, maxLength: 5 },
);
const runs = { numRuns: 150 };

function sharesOf(all: readonly User[], capacity: Quantities): number[] {
  return all.map((user) => taskShare(user.demand, capacity));
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => a + b, 0);
}

describe("on one agent", () => {
  // Section 3: no user is worse off than with 1/n of the cluster. By (a), the shares sum to at most n s(a) plus the
  // other users' d(i). Because a declined, they sum to more than 1 - d(a). With weights, w(a) / W replaces 1/n.
  it("sharing incentive: each user gets its weighted fraction of the cluster, within one task per user", async () => {
    await fc.assert(
      fc.property(pool, weighted, (capacity, all) => {
        const { tasks } = fill([capacity], all);
        const sizes = sharesOf(all, capacity);
        const weights = sum(all.map(({ weight }) => weight));
        for (const [index, { weight }] of all.entries()) {
          const share = (tasks[index] ?? 0) * (sizes[index] ?? 0);
          expect(share).toBeGreaterThanOrEqual((weight / weights) * (1 - sum(sizes)) - ROUNDING);
        }
      }),
      runs,
    );
  });

  // With b's allocation, a could run at most s(b) / d(a) tasks. By (a), that is at most tasks(a) + d(b) / d(a) when a
  // declines. By (b), b's later allocations of r fit less than one more of a's tasks.
  it("envy-freeness: no user could run more tasks with another's allocation, within one task of each", async () => {
    await fc.assert(
      fc.property(pool, users, (capacity, all) => {
        const { tasks } = fill([capacity], all);
        const sizes = sharesOf(all, capacity);
        for (const [a, { demand: ownDemand }] of all.entries()) {
          for (const [b, { demand: other }] of all.entries()) {
            const slack = 1 + (sizes[b] ?? 0) / (sizes[a] ?? 1);
            const couldRun = Math.floor(equivalentTasks(tasks[b] ?? 0, other, ownDemand) + ROUNDING);
            expect(couldRun).toBeLessThanOrEqual((tasks[a] ?? 0) + slack + ROUNDING);
          }
        }
      }),
      runs,
    );
  });

  // A user that misreports its demand gets no more of its true demand. This test and the next compare two runs, in each
  // of which every user is within one task of the divisible solution, so the bound is two tasks per user. The bound is
  // empirical, not proved: it held in 10,000 runs, and half of it did not.
  it("strategy-proofness: misreporting the task size gains at most two tasks per user", async () => {
    await fc.assert(
      fc.property(pool, users, fc.nat(), demand, (capacity, all, pick, lie) => {
        const liar = pick % all.length;
        const truth = all[liar]?.demand ?? lie;
        const honest = fill([capacity], all).tasks[liar] ?? 0;
        const lying = all.map((user, index) => (index === liar ? { demand: lie } : user));
        const gained = Math.floor(
          equivalentTasks(fill([capacity], lying).tasks[liar] ?? 0, lie, truth) + ROUNDING,
        );
        const slack = 2 * (sum(sharesOf(all, capacity)) + taskShare(lie, capacity));
        expect((gained - honest) * taskShare(truth, capacity)).toBeLessThanOrEqual(slack + ROUNDING);
      }),
      { numRuns: 300 },
    );
  });

  // Table 2: the remaining users lose nothing when a user leaves.
  it("population monotonicity: when a user leaves, no other loses more than two tasks per user", async () => {
    await fc.assert(
      fc.property(pool, users, (capacity, all) => {
        const before = fill([capacity], all).tasks;
        const after = fill([capacity], all.slice(0, -1)).tasks;
        const sizes = sharesOf(all, capacity);
        for (const [index, left] of after.entries()) {
          const lost = ((before[index] ?? 0) - left) * (sizes[index] ?? 0);
          expect(lost).toBeLessThanOrEqual(2 * sum(sizes) + ROUNDING);
        }
      }),
      runs,
    );
  });

  // The only property in table 2 that DRF lacks: no Pareto-efficient policy with a sharing incentive has it. More CPUs
  // lower the share of a CPU-heavy task, so its user runs more tasks and takes more memory.
  it("resource monotonicity does not hold: with more CPUs, the second user loses 14 tasks, far above the tolerance", () => {
    const all = [{ demand: { cpus: 2, mem: 1 } }, { demand: { cpus: 1, mem: 2 } }];
    expect(fill([{ cpus: 2_000, mem: 1_200 }], all).tasks).toEqual([546, 327]);
    expect(fill([{ cpus: 2_200, mem: 1_200 }], all).tasks).toEqual([574, 313]);
  });
});

describe("on several agents", () => {
  it("(a) an agent goes to the lowest weighted share among the users that have not declined it", async () => {
    await fc.assert(
      fc.property(cluster, weighted, (agents, all) => {
        const capacity = total(agents);
        const declined = new Set<string>();
        for (const { user, agent, accepted, before } of fill(agents, all).offers) {
          const rivals = [...all.keys()].filter((rival) => !declined.has(`${rival} ${agent}`));
          const lower = rivals.filter((rival) => isLower(all, before, rival, user, capacity));
          expect(lower).toEqual([]);
          if (!accepted) declined.add(`${user} ${agent}`);
        }
      }),
      runs,
    );
  });

  it("Pareto efficiency: no user can gain a task unless another loses one", async () => {
    await fc.assert(
      fc.property(cluster, users, (agents, all) => {
        const { state, tasks } = fill(agents, all);
        for (const number of agents.keys()) {
          const free = availableOn(state, agentId(number));
          const fitting = all.filter((user) =>
            contains(free, res(`cpus:${user.demand.cpus};mem:${user.demand.mem}`)),
          );
          expect(fitting).toEqual([]);
        }
        expect(sum(tasks)).toBeGreaterThan(0);
        checkAllocator(state);
      }),
      runs,
    );
  });
});

/** Whether the first user's weighted share is lower than the second's, in exact integer arithmetic. */
function isLower(
  all: readonly User[],
  tasks: readonly number[],
  first: number,
  other: number,
  capacity: Quantities,
): boolean {
  const shareTimes = (user: number, weight: number) => {
    const { cpus = 0, mem = 0 } = all[user]?.demand ?? {};
    return (tasks[user] ?? 0) * Math.max(cpus * capacity.mem, mem * capacity.cpus) * weight;
  };
  return shareTimes(first, all[other]?.weight ?? 1) < shareTimes(other, all[first]?.weight ?? 1);
}
