// The incremental counts always equal a full scan of the state.

import { expect, it } from "vitest";
import { scalarOf } from "../../../src/allocator/index.ts";
import { countTotals } from "../../../src/history/views/overview.ts";
import { totalsOf } from "../../../src/host/read-replica/early-views.ts";
import { asIndex } from "../../../src/kernel/ids.ts";
import { ClusterCounts } from "../../../src/master/metrics/cluster-counts.ts";
import { SCALARS } from "../../../src/master/metrics/scalar-sums.ts";
import { isRevocable, regularScalarOf } from "../../../src/placement/resources/revocable.ts";
import { evolve } from "../../../src/state/evolve.ts";
import type { ClusterState, Task } from "../../../src/state/model.ts";
import { createClusterState } from "../../../src/state/snapshot.ts";
import { isTerminal } from "../../../src/state/statuses.ts";
import { fc } from "../../support/seeded.ts";
import { clusterAfter, steps } from "../state/support/random-commands.ts";

it("matches a full scan after each entry and after the state is replaced", async () => {
  const seen = new Set<string>();
  await fc.assert(
    fc.property(steps, (all) => {
      const state = createClusterState();
      const counts = new ClusterCounts(asIndex(0));
      for (const { time, events } of clusterAfter(all).log) {
        for (const event of events) {
          counts.before(state, event);
          evolve(state, event, time);
          counts.after(state, event, null);
          seen.add(event.kind);
        }
        expect(fromCounts(counts)).toEqual(fromScan(state));
      }
      // The leader's early overview must equal the read replica's.
      const { total: resources, ...rest } = countTotals(state);
      const close = Object.entries(resources).map(([name, amount]) => [name, expect.closeTo(amount)]);
      expect(totalsOf(state, counts)).toEqual({ ...rest, total: Object.fromEntries(close) });
      const recounted = new ClusterCounts(asIndex(0));
      recounted.reset(state);
      expect(fromCounts(recounted)).toEqual(fromScan(state));
      counts.reset(createClusterState());
      expect(fromCounts(counts)).toEqual(fromScan(createClusterState()));
    }),
    { numRuns: 24, seed: 3, endOnFailure: true },
  );
  for (const kind of [
    "TaskUnreachable",
    "TaskRecovered",
    "FrameworkRemoved",
    "AgentRemoved",
    "LeaderElected",
  ]) {
    expect(seen).toContain(kind);
  }
});

it("counts each event once, and none from before the process started", async () => {
  const log = (await fc.sample(steps, { numRuns: 10, seed: 7 })).map((all) => clusterAfter(all).log);
  const counted = log.map((entries) => {
    const [fromStart, restarted, ended] = [
      new ClusterCounts(asIndex(0)),
      new ClusterCounts(asIndex(entries.length)),
      0,
    ];
    let terminalCount = ended;
    for (const counts of [fromStart, restarted, fromStart]) {
      const state = createClusterState();
      counts.reset(state);
      for (const [at, { time, events }] of entries.entries()) {
        for (const event of events) {
          const before = liveTasks(state).filter(({ state: previous }) => !isTerminal(previous));
          counts.before(state, event);
          evolve(state, event, time);
          counts.after(state, event, asIndex(at + 1));
          if (counts !== restarted)
            terminalCount += before.filter(({ state: current }) => isTerminal(current)).length;
          if (counts !== restarted && event.kind === "TaskRefused") terminalCount += 1;
        }
        counts.entryDone(asIndex(at + 1));
      }
    }
    expect(
      total(restarted.tasks.ended) +
        restarted.tasks.launched +
        restarted.offers.sums.made +
        restarted.agents.registered,
    ).toBe(0);
    // Replaying the same entries did not count them again.
    expect(total(fromStart.tasks.ended)).toBe(terminalCount / 2);
    return terminalCount;
  });
  expect(Math.max(...counted)).toBeGreaterThan(4);
});

function fromCounts({ tasks, agents, offers }: ClusterCounts) {
  return {
    live: formatCounts(tasks.live),
    unreachable: tasks.unreachable,
    oldest: tasks.oldestStartingSince,
    frameworks: Object.fromEntries(
      [...tasks.byFramework]
        .map(([id, { live }]) => [id, formatCounts(live)])
        .filter(([, live]) => live !== "{}"),
    ),
    agents: agents.kinds,
    totals: agents.totals.nonRevocable,
    held: offers.held.nonRevocable,
    revocableMem: [agents.totals.revocable.mem, offers.held.revocable.mem],
  };
}

function fromScan(state: ClusterState): ReturnType<typeof fromCounts> {
  const tasks = liveTasks(state).filter(({ id, frameworkId }) =>
    state.frameworks.get(frameworkId)?.tasks.has(id),
  );
  const starting = tasks.filter((task) => ["TASK_STAGING", "TASK_STARTING"].includes(task.state));
  const agents = [...state.agents.values()];
  const reachable = agents.filter(({ connection }) => connection.kind !== "unreachable");
  const offers = [...state.offers.values()].filter(({ optimistic }) => optimistic !== true);
  const sum = (all: readonly (readonly [string, number])[]) =>
    Object.fromEntries(all) as Record<(typeof SCALARS)[number], number>;
  const connected = agents.filter(({ connection }) => connection.kind === "connected");
  const active = connected.filter(({ deactivation }) => deactivation === undefined).length;
  return {
    live: statesOf(tasks),
    unreachable: [...state.frameworks.values()].reduce(
      (count, { unreachableTasks }) => count + unreachableTasks.size,
      0,
    ),
    oldest: starting.length === 0 ? null : Math.min(...starting.map(({ launchedAt }) => launchedAt)),
    frameworks: Object.fromEntries(
      [...state.frameworks.values()]
        .map((framework) => [framework.id, statesOf([...framework.tasks.values()])] as const)
        .filter(([, live]) => live !== "{}"),
    ),
    agents: {
      active,
      deactivated: connected.length - active,
      disconnected: reachable.length - connected.length,
      unreachable: agents.length - reachable.length,
    },
    totals: sum(
      SCALARS.map((name) => [
        name,
        reachable.reduce((all, { spec }) => all + scalarOf(spec.resources, name), 0),
      ]),
    ),
    revocableMem: [
      reachable.flatMap(({ id }) => state.allocator.agents.get(id)?.total ?? []),
      offers.flatMap(({ resources }) => resources),
    ].map((list) => list.filter(isRevocable).reduce((all, each) => all + scalarOf([each], "mem"), 0)),
    held: sum(
      SCALARS.map((name) => [
        name,
        offers.reduce((all, { resources }) => all + regularScalarOf(resources, name), 0),
      ]),
    ),
  };
}

function liveTasks(state: ClusterState): readonly Task[] {
  return [...state.frameworks.values()].flatMap(({ tasks, unreachableTasks }) => [
    ...tasks.values(),
    ...unreachableTasks.values(),
  ]);
}

function statesOf(tasks: readonly Task[]): string {
  const counts: Record<string, number> = {};
  for (const { state } of tasks) counts[state] = (counts[state] ?? 0) + 1;
  return formatCounts(counts);
}

/** Formats the nonzero counts, sorted by name. */
function formatCounts(counts: Readonly<Record<string, number>>): string {
  return JSON.stringify(
    Object.fromEntries(
      Object.entries(counts)
        .filter(([, count]) => count !== 0)
        .sort(),
    ),
  );
}

function total(counts: Readonly<Record<string, number>>): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0);
}
