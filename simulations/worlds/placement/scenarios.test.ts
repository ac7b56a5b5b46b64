// Replicas stay apart, and small tasks leave whole machines free, with the settings of `tepui setup`.
// Guards: nothing.

import { expect, test } from "vitest";
import { simulate } from "../../../src/testkit/index.ts";
import type { AgentSpec, Cluster, SimulationOptions } from "../../../src/testkit/types.ts";

const ZONES = ["x", "y", "z"];
const TIMEOUT_MS = 120_000;

function inZones(...specs: readonly AgentSpec[]): readonly AgentSpec[] {
  return ZONES.flatMap((zone) => specs.map((spec) => ({ ...spec, region: "home", zone })));
}

async function inCluster(
  options: SimulationOptions,
  scenario: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  await simulate(
    { masters: 1, seed: 1, quiet: true, shrinkFor: 0, namespaces: { a: {} }, ...options },
    scenario,
  );
}

function app(name: string, fields: object = {}) {
  return {
    id: `/a/${name}`,
    cpus: 0.1,
    mem: 64,
    container: { type: "DOCKER", docker: { image: "nginx" } },
    ...fields,
  };
}

function apps(count: number, fields: object = {}) {
  return Array.from({ length: count }, (_, at) => app(`app${at}`, fields));
}

/** The number of tasks on each agent that has any, the largest first. */
function tasksPerAgent(cluster: Cluster): readonly number[] {
  const agents = Map.groupBy(cluster.tasks({ state: "TASK_RUNNING" }), ({ agent }) => agent);
  return [...agents.values()].map(({ length }) => length).sort((a, b) => b - a);
}

/** The agents of a zone have consecutive numbers. */
function instancesPerZone(cluster: Cluster, id: string): readonly number[] {
  const perZone = cluster.agents().length / ZONES.length;
  const zones = cluster.service(id).agents.map((name) => Math.floor((Number(name.slice(1)) - 1) / perZone));
  return ZONES.map((_, zone) => zones.filter((each) => each === zone).length);
}

async function expectJobToRun(cluster: Cluster, needs: object): Promise<void> {
  await cluster.apply({
    id: "a.whole",
    run: { cmd: "sleep 1", docker: { image: "busybox" }, mem: 64, ...needs },
  });
  await cluster.startJob("a.whole");
  await cluster.until(() => cluster.job("a.whole").succeeded === 1, { within: "10 s" });
}

test.each([
  [1, 1],
  [1, 0],
  [0.5, 0],
])(
  "a service at its limit stays spread through updates with the minimum %d and the surge %d",
  (minimumHealthCapacity, maximumOverCapacity) =>
    inCluster(
      { agents: inZones({ count: 20 }), namespaces: { a: { limits: { cpus: 6 } } } },
      async (cluster) => {
        const upgradeStrategy = { minimumHealthCapacity, maximumOverCapacity };
        for (let version = 0; version <= 6; version++) {
          await cluster.apply(
            app("web", { instances: 6, cpus: 1, upgradeStrategy, env: { VERSION: `${version}` } }),
          );
          expect(instancesPerZone(cluster, "/a/web")).toEqual([2, 2, 2]);
          expect(new Set(cluster.service("/a/web").agents).size).toBe(6);
        }
      },
    ),
  TIMEOUT_MS,
);

test(
  "services that need a large disk find the few agents that have one in every zone",
  () =>
    inCluster(
      { agents: inZones({ count: 18, disk: 10_000 }, { count: 2, disk: 1_000_000 }) },
      async (cluster) => {
        for (const each of apps(10, { instances: 3, disk: 50_000 })) {
          await cluster.apply(each);
          expect(instancesPerZone(cluster, each.id)).toEqual([1, 1, 1]);
        }
      },
    ),
  TIMEOUT_MS,
);

test.each([{}, { limits: { gpus: 16 } }])(
  "eight services with one GPU leave a machine for a job with eight, in %j",
  (a) =>
    inCluster(
      { agents: [{ count: 8, cpus: 32, mem: 262_144, gpus: 8 }], namespaces: { a } },
      async (cluster) => {
        for (const each of apps(8, { gpus: 1 })) await cluster.apply(each);
        expect(tasksPerAgent(cluster)).toEqual([8]);
        await expectJobToRun(cluster, { cpus: 1, gpus: 8 });
      },
    ),
  TIMEOUT_MS,
);

test(
  "services that use 5% of the CPUs leave whole machines free",
  () =>
    inCluster({ agents: inZones({ count: 17 }) }, async (cluster) => {
      for (const each of apps(34, { instances: 3 })) await cluster.apply(each);
      expect(tasksPerAgent(cluster)).toHaveLength(15);
      await expectJobToRun(cluster, { cpus: 4 });
    }),
  TIMEOUT_MS,
);

test.each([
  [40, {}, 8],
  [40, { limits: { cpus: 4 } }, 8],
  // So many take no sample, and a crowded agent gets one of them from each further offer.
  [80, { limits: { cpus: 8 } }, 12],
])(
  "%d services in one file fill a few machines, in %j",
  (count, a, most) =>
    inCluster({ agents: [{ count: 60 }], namespaces: { a } }, async (cluster) => {
      await cluster.apply(apps(count));
      const counts = tasksPerAgent(cluster);
      expect(counts[0]).toBeLessThanOrEqual(most);
      expect(counts.length).toBeLessThanOrEqual(count / 4);
    }),
  TIMEOUT_MS,
);

test(
  "a cluster of three uses all three",
  () =>
    inCluster({ agents: 3 }, async (cluster) => {
      for (const each of apps(3)) await cluster.apply(each);
      expect(tasksPerAgent(cluster)).toEqual([1, 1, 1]);
      await cluster.apply(apps(9));
      expect(tasksPerAgent(cluster)).toEqual([3, 3, 3]);
    }),
  TIMEOUT_MS,
);

test(
  "work that fails on the best agent is tried on another",
  () => {
    // The smallest agent is the best fit.
    const tasks: SimulationOptions["tasks"] = ({ agent }) =>
      agent === "a1" ? { runsFor: "1 s", exitCode: 1 } : undefined;
    return inCluster({ agents: [{ cpus: 2 }, { count: 3 }], tasks }, async (cluster) => {
      await expectJobToRun(cluster, { cpus: 1, restart: { policy: "ON_FAILURE" } });
      await cluster.apply(app("web"), { wait: false });
      await cluster.run("30 s");
      expect(cluster.tasks({ state: "TASK_FAILED" }).map(({ agent }) => agent)).toEqual(["a1", "a1"]);
      expect(cluster.service("/a/web").running).toBe(1);
    });
  },
  TIMEOUT_MS,
);

test(
  "why names instances that share a zone, once another zone has room",
  () =>
    inCluster(
      { agents: inZones({ count: 2 }), namespaces: { a: { limits: { cpus: 3 } } } },
      async (cluster) => {
        await cluster.apply(app("web", { instances: 3, cpus: 1 }));
        expect(cluster.why("/a/web")).toContain("no problem found");
        await cluster.run("10 minutes", {
          faults: [{ fault: "zone lost", on: "z", at: "1 s", for: "5 minutes" }],
        });
        expect(cluster.why("/a/web")).toMatch(
          /running\.\n {2}not spread: 2 of the 3 instances of service a\/web run in zone [xy]\./,
        );
      },
    ),
  TIMEOUT_MS,
);

/** Fills every agent with equal batch tasks, which any service may preempt. */
async function fillWithBatch(cluster: Cluster, cpus: number): Promise<void> {
  const instances = (4 * cluster.agents().length) / cpus;
  const run = { cmd: "sleep 9000", docker: { image: "busybox" }, cpus, mem: 64, instances };
  await cluster.apply({ id: "a.batch", run: { ...run, priority: -10 } });
  await cluster.startJob("a.batch");
  await cluster.until(() => cluster.tasks({ state: "TASK_RUNNING" }).length === instances, {
    within: "2 minutes",
  });
}

test.each([
  [6, 4, "in turn"],
  [30, 1, "in turn"],
  [30, 4, "in turn"],
  [30, 4, "at once"],
  [30, 2, "at once"],
  [402, 4, "in turn"],
])(
  "on %d agents that are full of batch tasks with %d CPUs, services that preempt %s are spread",
  (count, cpus, order) => {
    // The victims stop at different times, so the room that the first leaves is offered while the others still run.
    const tasks: SimulationOptions["tasks"] = ({ agent }) => ({
      stopsAfter: `${Number(agent.slice(1)) % 7} s`,
    });
    return inCluster({ agents: inZones({ count: count / 3, cpus: 4 }), tasks }, async (cluster) => {
      await fillWithBatch(cluster, cpus);
      const all = apps(5, { instances: 3, cpus: 1 });
      for (const each of order === "in turn" ? all : [all]) await cluster.apply(each);
      expect(all.map(({ id }) => instancesPerZone(cluster, id))).toEqual(all.map(() => [1, 1, 1]));
      expect(cluster.tasks({ state: "TASK_KILLED" }).length).toBeLessThanOrEqual(3 * Math.ceil(5 / cpus));
    });
  },
  TIMEOUT_MS,
);

test.each([
  [true, /not spread: All 3 instances of service a\/web run on a\d+\. Only preemption would make room/],
  [false, /no problem found/],
])(
  "why names instances that share a host of a full cluster, if preemption is on: %s",
  (preemption, expected) =>
    inCluster({ agents: inZones({ count: 2, cpus: 4 }), preemption }, async (cluster) => {
      const run = { cmd: "sleep 9000", docker: { image: "busybox" }, cpus: 4, mem: 64, instances: 5 };
      await cluster.apply({ id: "a.batch", run: { ...run, priority: -10 } });
      await cluster.startJob("a.batch");
      await cluster.run("10 s");
      await cluster.apply(app("web", { instances: 3, cpus: 1 }));
      expect(cluster.why("/a/web")).toMatch(expected);
    }),
  TIMEOUT_MS,
);
