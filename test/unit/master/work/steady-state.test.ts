// The leader's work for each launch in a full cluster, in which the runs of 50 teams wait. It must not grow with the cluster.
import { beforeAll, expect, it } from "vitest";
import { SERVICES_FRAMEWORK } from "../../../../src/kernel/built-in/frameworks.ts";
import type { FrameworkId } from "../../../../src/kernel/ids.ts";
import type { Event } from "../../../../src/state/events.ts";
import { REVIEW_INTERVAL_MS_MAX } from "../../../../src/state/scheduling/limits.ts";
import type { Cluster, StartingTask, TaskBehavior } from "../../../../src/testkit/types.ts";
import { type Decided, recordDecisions } from "./decisions.ts";
import { inCluster, type Meter } from "./meter.ts";
import { appOf } from "./workload.ts";

const TEAMS = Array.from({ length: 50 }, (_, number) => `team${number}`);
const TASKS_PER_RUN = 3;
/** The preemptions that divide the cluster among the teams have ended by then. */
const WARM_UP_MS = 15_000;
const IDLE_MS = 10_000;
const BUSY_MS = 20_000;
/** The first tasks end one after another during this time, and their successors outlast the test. */
const TURNOVER_MS = 120_000;
const INSTANCES = 20;
/** Timing decides how events are batched. */
const NOISE = 1.25;

/** An agent has memory for one task. As in the benchmark, a team that loses one task is then below half of its fair share. */
function jobOf(team: string) {
  const run = { cmd: "compute", docker: { image: "busybox" }, cpus: 1, mem: 4_300, instances: TASKS_PER_RUN };
  return { id: `${team}.batch`, run };
}

function sum(all: readonly Decided[], name: "turns" | "agents"): number {
  return all.reduce((total, each) => total + each[name], 0);
}

function countOf(events: readonly Event[], kind: Event["kind"]): number {
  return events.filter((each) => each.kind === kind).length;
}

/** One run arrives meanwhile. */
async function measureTurnover(cluster: Cluster, meter: Meter, agents: number) {
  let decisions: readonly Decided[] = [];
  const { entries, events } = await meter.measure(async () => {
    decisions = await recordDecisions(() => cluster.startJob("team0.batch").then(() => cluster.run(BUSY_MS)));
  });
  const launches = countOf(events, "TaskLaunched");
  const passes = decisions.filter(({ kind }) => kind === "preempt");
  const cycles = decisions.filter(({ kind }) => kind === "allocate");
  const local = decisions.filter((each) => each.agents < agents);
  return {
    launches,
    ends: events.filter((each) => each.kind === "TaskStatusUpdated" && each.latestState === "TASK_FINISHED")
      .length,
    victims: countOf(events, "TaskKillRequested"),
    revives: countOf(events, "FrameworkRevived"),
    scans: decisions.length - local.length,
    passes: passes.length / launches,
    turns: sum(passes, "turns") / launches,
    agentsRead: sum(local, "agents") / launches,
    emptyCycles: cycles.filter((each) => each.events === 0).length / launches,
    entries: entries / launches,
  };
}

/** Returns the offers and grants for each instance. */
async function measureUpdate(cluster: Cluster, meter: Meter): Promise<number> {
  const appAt = (version: number) => ({
    ...appOf("/team0/web", INSTANCES, version),
    labels: { TEPUI_WATCH_SECONDS: "1" },
  });
  await cluster.apply(appAt(0));
  const { events } = await meter.measure(() => cluster.apply(appAt(1)));
  const given = events.flatMap((event): readonly { readonly frameworkId: FrameworkId }[] => {
    if (event.kind === "OffersMade") return event.offers;
    return event.kind === "PreemptionStarted" ? [event.preemption] : [];
  });
  const { frameworks } = meter.world.state();
  const isOfServices = (id: FrameworkId) => frameworks.get(id)?.spec.name === SERVICES_FRAMEWORK;
  return given.filter(({ frameworkId }) => isOfServices(frameworkId)).length / INSTANCES;
}

function measure(agents: number) {
  let started = 0;
  const tasks = ({ command }: StartingTask): TaskBehavior | undefined => {
    if (command !== "compute") return undefined;
    // A prime spreads the ends over the teams.
    const share = ((37 * started++) % agents) / agents;
    const turnoverMs = started <= agents ? share * TURNOVER_MS : TURNOVER_MS;
    return { runsFor: WARM_UP_MS + IDLE_MS + Math.round(turnoverMs) };
  };
  const scenario = async (cluster: Cluster, meter: Meter) => {
    await cluster.apply(TEAMS.map(jobOf));
    const runs = Array.from({ length: agents }, (_, at) => TEAMS[at % TEAMS.length]);
    await Promise.all(runs.map((team) => cluster.startJob(`${team}.batch`)));
    await cluster.run(WARM_UP_MS - 500);
    const idle = await recordDecisions(() => cluster.run(IDLE_MS));
    const turnover = await measureTurnover(cluster, meter, agents);
    return { idle, ...turnover, update: await measureUpdate(cluster, meter) };
  };
  const namespaces = Object.fromEntries(TEAMS.map((team) => [team, {}]));
  return inCluster([{ count: agents }], scenario, { namespaces, tasks });
}

type Counts = Awaited<ReturnType<typeof measure>>;

let small: Counts;
let large: Counts;

beforeAll(async () => {
  small = await measure(50);
  large = await measure(100);
}, 240_000);

it("gives each freed agent to a waiting run, and preempts none of them again", () => {
  for (const { ends, launches, victims } of [small, large]) {
    // The last task may have ended too late for a launch.
    expect(launches).toBeGreaterThanOrEqual(Math.max(5, ends - 1));
    expect(victims).toBe(0);
  }
});

it("runs at most six passes a minute, and no allocation cycle, while nothing happens", () => {
  for (const { idle } of [small, large])
    expect(idle.map(({ kind }) => kind)).toBeOneOf([[], Array(IDLE_MS / 10_000).fill("preempt")]);
});

it("makes about one offer or grant for each updated instance of a service", () => {
  for (const { update } of [small, large]) {
    expect(update).toBeGreaterThanOrEqual(1);
    expect(update).toBeLessThanOrEqual(1.2);
  }
});

it("reads all agents only for a review or a new run", () => {
  expect(Math.max(small.scans, large.scans)).toBeLessThanOrEqual(BUSY_MS / REVIEW_INTERVAL_MS_MAX + 2);
});

// If a task ends just after a pass, its resources wait for the next tick. The allocator sees them first, and leaves them to the queue.
it("rarely runs an allocation cycle that makes no offer", () => {
  expect(Math.max(small.emptyCycles, large.emptyCycles)).toBeLessThanOrEqual(0.3);
});

it("asks for offers only for the new run, and not after each grant", () => {
  expect([small.revives, large.revives]).toEqual([1, 1]);
});

// A turnover has ten entries. Each is a call that follows the commit of an earlier entry:
//
// - Three status updates, which Mesos frameworks expect. TASK_FINISHED shares its entry with the next grant and its offer.
// - Their three acknowledgements. The agent sends no further update before it has one, and the last one completes the task.
// - Three store writes, which precede the jobs' next call: the result, the launch, and the start, after which a lost task
//   counts as an attempt.
// - The ACCEPT, which also ends the grant.
it.each([
  ["passes", 3],
  ["turns", 5],
  ["agentsRead", 20],
  ["entries", 11],
] as const)("keeps the %s for each launch below %d, whatever the size of the cluster", (name, most) => {
  expect(Math.max(small[name], large[name])).toBeLessThanOrEqual(most);
  expect(large[name]).toBeLessThanOrEqual(NOISE * small[name]);
});
