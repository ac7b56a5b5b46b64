// When the master may skip a search for room or an agent's tasks, and when a sample of the agents has no result.
// Guards: nothing.
import { describe, expect, test, vi } from "vitest";
import { ConstraintCache } from "../../../../src/allocator/index.ts";
import { asId, asMillis } from "../../../../src/kernel/ids.ts";
import { FEW_TASKS_MAX, SAMPLE_TASKS_MAX } from "../../../../src/state/scheduling/limits.ts";
import type { Demand } from "../../../../src/state/scheduling/model.ts";
import { Ledger } from "../../../../src/state/scheduling/shares/ledger.ts";
import { Shares } from "../../../../src/state/scheduling/shares/shares.ts";
import { toWaiting, type Waiting } from "../../../../src/state/scheduling/shares/waiting.ts";
import { Withheld } from "../../../../src/state/scheduling/shares/withheld.ts";
import { isBlockedByLargeTasks } from "../../../../src/state/scheduling/victims/large-tasks.ts";
import { Misses } from "../../../../src/state/scheduling/victims/misses.ts";
import { SampleSearch } from "../../../../src/state/scheduling/victims/sample-search.ts";
import { Search } from "../../../../src/state/scheduling/victims/search.ts";
import { scalars } from "../support/cluster.ts";
import { demand, PreemptingCluster } from "../support/preempting-cluster.ts";

/** One agent, on which the role `a` runs the tasks with the priority 0. */
function setUp(cpus: number, tasks: Record<string, number> = {}) {
  const cluster = new PreemptingCluster();
  const [agentId, frameworkId] = [cluster.cpuAgent(cpus), cluster.team("a")];
  cluster.run(frameworkId, agentId, tasks);
  const now = asMillis(cluster.now);
  function search(wanted: Demand) {
    const shares = new Shares(new Ledger(cluster.state));
    const options = { cache: new ConstraintCache(), heldOn: [], mayPreempt: true, now };
    return { shares, own: new Search(shares, cluster.framework(frameworkId), wanted, options) };
  }
  return { cluster, agentId, frameworkId, now, search };
}

describe("in a full cluster", () => {
  const withheld = new Withheld(undefined as never, []);

  function full() {
    const { cluster, frameworkId, now, search } = setUp(2, { t: 2 });
    const waiting = (wanted: Partial<Demand> = {}, more: object = {}): Waiting => ({
      ...toWaiting(cluster.state, frameworkId, demand("a", 1, wanted), [], now),
      ...more,
    });
    function newMisses() {
      const { shares, own } = search(demand("a", 1));
      own.countUnused();
      return new Misses(shares);
    }
    return { cluster, frameworkId, waiting, newMisses };
  }

  test.each<[string, boolean, Partial<Demand>, object]>([
    ["the same priority", false, {}, {}],
    ["a higher priority", true, { priority: 1 }, {}],
    ["a higher priority that may not preempt", false, { priority: 1 }, { mayPreempt: false }],
    ["a gang", true, { gang: { colocateBy: null } }, {}],
  ])("a demand with %s needs a search: %s", (_, needsSearch, wanted, more) => {
    const { waiting, newMisses } = full();
    expect(newMisses().workFor(waiting(wanted, more), withheld, false)).toBe(needsSearch ? undefined : 0);
  });

  test("a role needs a search within its guarantee", () => {
    const { cluster, waiting, newMisses } = full();
    cluster.quota("b", { cpus: 1 });
    expect(newMisses().workFor(waiting({ role: asId("b") }), withheld, false)).toBeUndefined();
  });

  test("a holder that may not preempt needs a search only if there is backfill to evict", () => {
    const { cluster, frameworkId, waiting, newMisses } = full();
    const work = (isHolder: boolean) =>
      newMisses().workFor(waiting({}, { mayPreempt: false }), withheld, isHolder);
    expect(work(true)).toBe(0);
    Object.assign(cluster.task(frameworkId, "t"), { terms: { backfillOf: 7 } });
    expect([work(true), work(false)]).toEqual([undefined, 0]);
  });

  test.each<[string, Partial<Demand>, object]>([
    ["a grant", {}, { heldOn: ["x"] }],
    ["an avoided agent", {}, { avoided: [{ agentId: "x" }] }],
    ["a credit", {}, { credit: scalars({ cpus: 1 }) }],
    ["replicas", { replicas: { group: "g", agentIds: [] } }, {}],
    ["a backoff", { name: "stuck" }, {}],
  ])("a demand with %s does not reuse the failed search of another", (_, wanted, more) => {
    const { cluster, frameworkId, waiting, newMisses } = full();
    const statement = cluster.state.preemption.statements.get(frameworkId) ?? {};
    Object.assign(statement, { backoffs: [{ role: "a", name: "stuck", until: 0, stuckAgentIds: [] }] });
    const misses = newMisses();
    misses.add(waiting(), withheld, 7);
    expect(misses.workFor(waiting({ name: "other" }), withheld, false)).toBe(7);
    expect(misses.workFor(waiting(wanted, more), withheld, false)).toBeUndefined();
  });
});

describe("an agent with many small tasks and a large one", () => {
  const SMALL = Object.fromEntries(Array.from({ length: FEW_TASKS_MAX + 1 }, (_, at) => [`t${at}`, 1]));

  /** The demand has the priority 5, and needs more than the small tasks free. */
  function isRuledOut(role: string, changes: object, isVictim = false): boolean {
    const { cluster, agentId, now, search } = setUp(FEW_TASKS_MAX + 5, SMALL);
    const other = cluster.team(role);
    cluster.run(other, agentId, { large: 4 }, { priority: 5 });
    const { shares, own } = search(demand("a", FEW_TASKS_MAX + 2, { priority: 5 }));
    const task = Object.assign(cluster.task(other, "large"), changes);
    if (isVictim) shares.ledger.victims.add(task);
    return isBlockedByLargeTasks(own, agentId, { now, hold: { id: 7 } as never });
  }

  test.each<[string, boolean, string, object]>([
    ["has the demand's priority", true, "a", {}],
    ["has a lower priority", false, "a", { priority: 4 }],
    ["is of a role that the demand may not preempt", true, "b", { priority: 0 }],
    ["has released its resources", false, "a", { holdsResources: false }],
    ["is being killed", false, "a", { kill: {} }],
    ["has an executor", false, "a", { executorId: "e" }],
    ["is in a gang", false, "a", { terms: { gang: "g" } }],
    ["is backfill of the demand's hold", false, "a", { terms: { backfillOf: 7 } }],
    ["is backfill only of older holds", true, "a", { terms: { backfillOf: 6 } }],
  ])("that %s is ruled out: %s", (_, expected, role, changes) => {
    expect(isRuledOut(role, changes)).toBe(expected);
  });

  test("that is already a victim is not ruled out", () => {
    expect(isRuledOut("a", {}, true)).toBe(false);
  });
});

describe("a sample", () => {
  function sampling(cache = new ConstraintCache()) {
    const { cluster, agentId, frameworkId, now } = setUp(2);
    const best = (demands: readonly Demand[], id = frameworkId) =>
      new SampleSearch(cluster.state, cache, now).bestAgents(id, demands, []);
    return { cluster, agentId, best };
  }

  test("names agents only for a known framework and a limited number of tasks", () => {
    const { agentId, best } = sampling();
    const most = demand("a", 1, { count: SAMPLE_TASKS_MAX });
    expect(best([most])).toEqual({ agentIds: [agentId] });
    expect([best([most, demand("a", 1)]), best([most], asId("gone"))]).toEqual(["none", "none"]);
  });

  test("gives way to all offers if no agent has room, but not if the role lacks quota", () => {
    const { cluster, best } = sampling();
    expect(best([demand("a", 3)])).toBe("none");
    cluster.quota("a", {}, { cpus: 1 });
    expect(best([demand("a", 2)])).toBe("no-quota");
  });

  test("gives way to all offers while constraints are being evaluated", () => {
    const { best } = sampling(Object.defineProperty(new ConstraintCache(), "isBehind", { value: true }));
    expect(best([demand("a", 1)])).toBe("none");
  });

  test("prepares only one search for the tasks of a size that fits nowhere", () => {
    const cache = new ConstraintCache();
    const prepare = vi.spyOn(cache, "startCycle");
    expect(sampling(cache).best([demand("a", 3), demand("a", 3, { name: "other" })])).toBe("none");
    expect(prepare).toHaveBeenCalledTimes(1);
  });
});
