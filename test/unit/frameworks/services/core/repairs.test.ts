// While an update does not succeed, the last healthy version keeps the service at its minimum.
import { describe, expect, test } from "vitest";
import { below, pick, seededRandom } from "../../../../../src/kernel/random.ts";
import {
  CHECKED,
  crashOld,
  type Fields,
  healthy,
  launched,
  NO_SURGE,
  serving,
  update,
} from "../instances/versions.ts";
import { deployed, failOver, SECOND, web, webPod } from "./scenario.ts";
import { World } from "./world.ts";

const FAULTS: readonly [string, Fields][] = [
  ["never becomes healthy", { cmd: "new", ...CHECKED }],
  ["crashes and is in a long backoff", { cmd: "crash", backoffSeconds: 300 }],
  ["fits nowhere", { cmd: "new", cpus: 64 }],
];

describe.each(FAULTS)("a version that %s", (_, broken) => {
  async function stalled(fields: Fields = {}): Promise<World> {
    const world = await healthy(fields);
    await update(world, { ...fields, ...broken });
    return world;
  }

  test("old instances that exit return, and the next update ends them", async () => {
    const world = await stalled();
    await crashOld(world);
    expect(serving(world)).toHaveLength(2);
    await update(world, { cmd: "fixed" });
    await world.settle();
    expect(world.cluster.alive().map(({ info }) => info.command?.value)).toEqual(["fixed", "fixed"]);
  });

  test("the only old instance of a lost agent is replaced, even if the room comes after a failover", async () => {
    const world = await stalled({ instances: 1 });
    for (const id of ["a0", "a1", "a2"]) world.cluster.disconnectAgent(id);
    await world.clock.advance(10 * SECOND);
    for (const id of ["a0", "a1", "a2"]) world.cluster.markGone(id);
    await world.clock.advance(10 * SECOND);
    failOver(world);
    world.addAgent("a3");
    await world.clock.advance(10 * SECOND);
    expect(serving(world).filter(({ agentId }) => agentId === "a3")).toHaveLength(1);
  });

  test("a drain moves old instances without going below the minimum", async () => {
    const world = await stalled({ instances: 6 });
    world.cluster.drain("a0");
    for (let step = 0; step < 300; step++) {
      await world.clock.advance(100);
      expect(serving(world).length).toBeGreaterThanOrEqual(6);
    }
    expect(world.cluster.alive("a0")).toEqual([]);
    expect(launched(world)).toHaveLength(8);
  });

  test("a service on every agent returns on each agent, and the next update ends it", async () => {
    const labels = { TEPUI_EVERY_AGENT: "true" };
    const world = await stalled({ labels });
    failOver(world);
    await crashOld(world);
    expect(
      serving(world)
        .map(({ agentId }) => agentId)
        .sort(),
    ).toEqual(["a0", "a1", "a2"]);
    expect(launched(world)).toHaveLength(6);
    await update(world, { cmd: "fixed", labels });
    await world.settle();
    expect(world.cluster.alive().map(({ info }) => info.command?.value)).toEqual(["fixed", "fixed", "fixed"]);
  });

  test.each(["drain", "disconnectAgent"] as const)(
    "with a restart policy, %s replaces all but the completed instances",
    async (fault) => {
      const world = await stalled({ instances: 3, labels: { TEPUI_RESTART: "on-failure" } });
      const [done, other] = serving(world);
      world.cluster.setTaskState(done?.id ?? "", "TASK_FINISHED");
      await world.clock.advance(5 * SECOND);
      failOver(world);
      await world.clock.advance(5 * SECOND);
      world.cluster[fault](other?.agentId ?? "");
      await world.clock.advance(30 * SECOND);
      expect(serving(world).filter(({ agentId }) => agentId !== other?.agentId)).toHaveLength(2);
      if (fault === "drain") expect(world.cluster.alive(other?.agentId)).toEqual([]);
    },
  );

  test("the old version returns in its own role", async () => {
    const world = await healthy({ role: "before" });
    await update(world, { ...broken, role: "after" });
    failOver(world);
    await crashOld(world);
    expect(serving(world)).toHaveLength(2);
  });

  test("scaling applies to the old version", async () => {
    const world = await stalled();
    for (const instances of [4, 1]) {
      await update(world, { ...broken, instances });
      expect(serving(world)).toHaveLength(instances);
    }
  });

  test("after a second broken version, the first healthy one is still repaired", async () => {
    const world = await stalled();
    await update(world, { ...broken, mem: 77 });
    await crashOld(world);
    expect(serving(world)).toHaveLength(2);
  });

  test("random faults leave the minimum running, within the surge", async () => {
    for (const seed of [1, 2, 3]) {
      const random = seededRandom(seed);
      const world = await stalled({ instances: 4, ...NO_SURGE });
      for (let step = 0; step < 30; step++) {
        const tasks = world.cluster.alive();
        if (tasks.length === 0 || below(random, 4) === 0) failOver(world);
        else world.cluster.setTaskState(pick(random, tasks).id, "TASK_FAILED");
        await world.clock.advance(below(random, 3 * SECOND));
        expect(world.cluster.alive().length).toBeLessThanOrEqual(4);
      }
      await world.clock.advance(90 * SECOND);
      expect(serving(world)).toHaveLength(2);
    }
  });
});

test("a pod is repaired", async () => {
  const podOf = (shell: string, cpus: number) =>
    webPod({ containers: [{ name: "one", exec: { command: { shell } }, resources: { cpus, mem: 32 } }] });
  const world = await deployed(podOf("old", 1));
  await world.clock.advance(40 * SECOND);
  await world.change(podOf("new", 64));
  await crashOld(world);
  expect(launched(world).map(({ state }) => state)).toEqual(["TASK_FAILED", "TASK_RUNNING"]);
});

test("on a full cluster, the room of a healthy instance that exits does not go to the unproved version", async () => {
  const world = await healthy({ cpus: 3 }, new World({ agents: 2 }));
  await update(world, { cmd: "new", cpus: 3, ...CHECKED });
  await crashOld(world);
  expect(serving(world)).toHaveLength(2);
});

test("on a full cluster, a fix gets the room of an old version that has become unhealthy", async () => {
  const world = new World({ agents: 2 });
  world.isHealthy = () => true;
  await healthy({ cpus: 3, healthChecks: [{ protocol: "HTTP", maxConsecutiveFailures: 0 }] }, world);
  world.isHealthy = () => false;
  await world.clock.advance(5 * SECOND);
  await update(world, { cmd: "fixed", cpus: 3 });
  await world.settle(30 * SECOND);
  expect(serving(world, "fixed")).toHaveLength(2);
});

test("an old version that fails too backs off", async () => {
  const world = await healthy({ instances: 1, backoffSeconds: 10, backoffFactor: 2 });
  await update(world, { cmd: "new", instances: 1, cpus: 64 });
  world.behave = () => ["TASK_FAILED"];
  await crashOld(world);
  await world.clock.advance(100 * SECOND);
  // The first launch, the immediate repair, and those after 10, 30 and 70 s.
  expect(launched(world)).toHaveLength(5);
});

test("an update that also raises the count starts no old instance", async () => {
  const world = await healthy();
  await update(world, { cmd: "new", instances: 5, ...CHECKED });
  expect(launched(world)).toHaveLength(2);
});

test("a version that an update has stopped completely does not return", async () => {
  const world = await healthy();
  await update(world, {
    cmd: "crash",
    upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
  });
  await update(world, { cmd: "crash" });
  expect(launched(world)).toHaveLength(2);
});

test("a restart policy still limits the old version", async () => {
  const labels = { TEPUI_RESTART: "on-failure", TEPUI_RESTART_ATTEMPTS: "1" };
  const world = await healthy({ labels });
  await update(world, { cmd: "new", labels, ...CHECKED });
  await crashOld(world);
  expect(serving(world)).toHaveLength(2);
  await crashOld(world);
  expect(serving(world)).toEqual([]);
});

test.each([
  [{}, 0],
  [{ TEPUI_SHARED_VOLUMES: "true" }, 2],
])(
  "on a volume that the new version writes, with the labels %o, %d old instances return",
  async (labels, count) => {
    const volumes = [{ name: "data", containerPath: "/data", mode: "RW" }] as const;
    const fields: Fields = { labels, container: { type: "MESOS", docker: { image: "db" }, volumes } };
    const world = await healthy(fields);
    await update(world, { ...fields, cmd: "new", ...CHECKED });
    expect(serving(world, "new")).toHaveLength(2);
    await crashOld(world);
    expect(serving(world)).toHaveLength(count);
  },
);

test.each([{}, { TEPUI_CANARY: "2" }])(
  "on a full cluster, new instances that are not ready give their room to a repair: %o",
  async (labels) => {
    const world = await healthy({
      cpus: 3,
      unreachableStrategy: { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 },
    });
    await update(world, { cmd: "new", cpus: 2, labels, ...CHECKED });
    const lost = serving(world)[0]?.agentId ?? "";
    expect(serving(world, "new")).toHaveLength(2);
    world.cluster.disconnectAgent(lost);
    await world.clock.advance(40 * SECOND);
    expect(serving(world).filter(({ agentId }) => agentId !== lost)).toHaveLength(2);
  },
);

test("a repair that fits nowhere stops the new instances only once", async () => {
  const world = await healthy({ constraints: [["hostname", "LIKE", "host-a0"]] });
  world.cluster.deactivate("a0");
  await update(world, { cmd: "new", ...CHECKED });
  await crashOld(world);
  await world.clock.advance(200 * SECOND);
  expect([launched(world, "new").length, serving(world, "new").length]).toEqual([4, 2]);
});

test("new instances that use the whole surge give way to a repair", async () => {
  const world = await healthy({ instances: 8, ...NO_SURGE });
  for (const instances of [8, 4]) await update(world, { cmd: "new", instances, ...CHECKED, ...NO_SURGE });
  const lost = serving(world)[0]?.agentId ?? "";
  world.cluster.disconnectAgent(lost);
  await world.clock.advance(20 * SECOND);
  expect(serving(world).filter(({ agentId }) => agentId !== lost)).toHaveLength(2);
});

test.each([
  { name: "data", containerPath: "/data" },
  { containerPath: "data", persistent: { size: 10 } },
])("the one writer of %o returns until the new version can launch", async (volume) => {
  let status: "refused" | "passed" = "refused";
  const container = { type: "MESOS", docker: { image: "db" }, volumes: [{ ...volume, mode: "RW" }] } as const;
  const fields: Fields = { instances: 1, role: "db", container, ...NO_SURGE };
  const world = await healthy(fields, new World({ checkReplacement: async () => ({ status, reason: "" }) }));
  await update(world, { ...fields, cmd: "crash" });
  await crashOld(world);
  expect([serving(world).length, launched(world, "crash").length]).toEqual([1, 0]);
  status = "passed";
  await world.clock.advance(20 * SECOND);
  status = "refused";
  await update(world, { ...fields, cmd: "crash", mem: 77 });
  expect(launched(world).map(({ state }) => state)).toEqual(["TASK_FAILED", "TASK_KILLED"]);
});

test("on a full cluster, an old version that crashes twice gets its room back", async () => {
  const fields = { cpus: 3, instances: 1, backoffSeconds: 5 };
  const world = await healthy(fields, new World({ agents: 1 }));
  await update(world, { ...fields, cmd: "new", ...CHECKED });
  await crashOld(world);
  await crashOld(world);
  await world.clock.advance(10 * SECOND);
  expect([launched(world, "new").length, serving(world).length]).toEqual([1, 1]);
});

test.each([
  [60, 70],
  [120, 600],
])(
  "on a full cluster, a fix that needs %d s replaces an unhealthy version within %d s",
  async (seconds, limit) => {
    const world = new World({ agents: 1 });
    const fields: Fields = { cpus: 3, instances: 1, ...CHECKED };
    world.isHealthy = () => true;
    await healthy(fields, world);
    const checks: string[] = [];
    world.isHealthy = (id) => {
      checks.push(id);
      return serving(world, "fixed").length > 0 && checks.at(-seconds) === id;
    };
    await world.clock.advance(5 * SECOND);
    await update(world, { ...fields, cmd: "fixed" });
    await world.settle(limit * SECOND);
    expect(serving(world, "fixed")).toHaveLength(1);
  },
);

test("old instances return if the clock steps back to before the start of the update", async () => {
  const world = await healthy();
  await world.change(web({ instances: 2, cmd: "new", ...CHECKED }));
  world.wallOffsetMs -= 900;
  await crashOld(world);
  expect(serving(world)).toHaveLength(2);
});
