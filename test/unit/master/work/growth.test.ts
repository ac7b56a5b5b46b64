// The work of the control plane follows what has changed, and not the size of the cluster.
import { beforeAll, expect, it } from "vitest";
import type { Cluster } from "../../../../src/testkit/types.ts";
import { inCluster, type Meter, type Work } from "./meter.ts";
import { agentsIn, appOf, jobOf, ZONES } from "./workload.ts";

const INSTANCES_PER_AGENT = 2;
/** Timing decides how events are batched. */
const NOISE = 1.15;

type Counts = Record<"events" | "logBytes" | "offers" | "grants" | "searches" | "taskReads", number>;
type Phases = Record<"deployment" | "rest" | "start" | "update" | "sameUpdate" | "blocked", Counts>;

function each({ events, logBytes, offers, searches, taskReads }: Work, count = 1): Counts {
  return {
    events: events.length / count,
    logBytes: logBytes / count,
    offers: offers / count,
    grants: events.filter(({ kind }) => kind === "PreemptionStarted").length / count,
    searches: searches / count,
    taskReads: taskReads / count,
  };
}

async function measurePhases(cluster: Cluster, meter: Meter): Promise<Phases> {
  const agents = cluster.agents().length;
  const instances = INSTANCES_PER_AGENT * agents;
  // Waiting for the deployment would read the leader's tasks.
  const apply = async (app: ReturnType<typeof appOf>) => {
    const work = await meter.measure(() =>
      cluster
        .apply({ ...app, labels: { TEPUI_WATCH_SECONDS: "2" } }, { wait: false })
        .then(() => cluster.run("10 s")),
    );
    expect(cluster.service(app.id)).toMatchObject({ state: "running", running: app.instances });
    return each(work, app.instances);
  };
  await cluster.apply([
    appOf("/a/first", 1),
    appOf("/b/first", 1),
    jobOf("a.batch", agents + 2),
    jobOf("b.batch", 2),
  ]);
  const deployment = await apply(appOf("/a/web", instances));
  const rest = each(await meter.measure(() => cluster.run("20 s")));
  const start = await apply(appOf("/b/new", 1));
  const update = await apply(appOf("/a/web", instances, 1));
  // The update above grows with the cluster, and each allocation reads the restart holds of its current step.
  await apply(appOf("/b/same", 20));
  const sameUpdate = await apply(appOf("/b/same", 20, 1));
  await cluster.apply(appOf("/b/same", 0, 1));
  for (const job of ["a.batch", "b.batch"]) await cluster.startJob(job).then(() => cluster.run("3 s"));
  await cluster.run("32 s");
  expect(cluster.queue()).not.toEqual([]);
  const blocked = each(await meter.measure(() => cluster.run("15 s")));
  return { deployment, rest, start, update, sameUpdate, blocked };
}

let [small, large] = [] as Phases[] as [Phases, Phases];

beforeAll(async () => {
  small = await inCluster(agentsIn(ZONES, 6), measurePhases);
  large = await inCluster(agentsIn(ZONES, 18), measurePhases);
}, 240_000);

it("does nothing at rest", () => {
  const nothing = { events: 0, logBytes: 0, offers: 0, grants: 0, searches: 0, taskReads: 0 };
  expect([small.rest, large.rest]).toEqual([nothing, nothing]);
});

it("does not search again for blocked work", () => {
  // Each allocation cycle reads the tasks of the one agent that is held. It also has a batch task and up to two small services.
  const [cycles, tasksOnAgent] = [15, INSTANCES_PER_AGENT + 3];
  for (const { blocked } of [small, large]) {
    expect([blocked.events, blocked.searches]).toEqual([0, 0]);
    expect(blocked.taskReads).toBeLessThanOrEqual(cycles * tasksOnAgent);
  }
});

it.each(["deployment", "start", "update", "sameUpdate"] as const)(
  "searches at most ten times for each instance: %s",
  (phase) => {
    expect(Math.max(small[phase].searches, large[phase].searches)).toBeLessThanOrEqual(10);
  },
);

it("makes at most 16 offers for a new instance", () => {
  expect(Math.max(small.start.offers, large.start.offers)).toBeLessThanOrEqual(16);
});

it.each(["deployment", "update"] as const)(
  "makes a few offers for each instance of a large service: %s",
  (phase) => {
    // Timing decides how many rounds of offers it takes.
    expect(Math.max(small[phase].offers, large[phase].offers)).toBeLessThan(5);
  },
);

it("offers about one agent for each instance of an update", () => {
  // The small cluster has fewer agents than the service has instances, so its count is no base for a ratio.
  for (const { sameUpdate } of [small, large])
    expect(sameUpdate.offers + sameUpdate.grants).toBeLessThanOrEqual(1.2);
});

it.each([
  ["deployment", ["events", "logBytes", "taskReads"]],
  ["update", ["events", "logBytes"]],
  ["sameUpdate", ["events", "logBytes", "taskReads"]],
  ["start", ["events", "logBytes", "offers", "taskReads"]],
] as const)("does no more for each instance in a cluster of three times the size: %s", (phase, names) => {
  for (const name of names) expect(large[phase][name], name).toBeLessThanOrEqual(NOISE * small[phase][name]);
});
