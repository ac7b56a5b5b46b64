// Autoscaling: the recommended count, the stabilization window, and what the store keeps.
import { describe, expect, test } from "vitest";
import {
  type Reading,
  recommend,
} from "../../../../../src/frameworks/services/core/autoscaling/recommend.ts";
import type { AppDefinition } from "../../../../../src/frameworks/services/definitions/types.ts";
import { Requests, sleep } from "../definitions/samples.ts";
import { definitionOf, failOver, idOf, running, SECOND, skipsOf, taskIdsOf, web } from "./scenario.ts";
import { World } from "./world.ts";

const POLICY = { minInstances: 1, maxInstances: 10, targetCpuPercent: 50, stabilizationWindowSeconds: 60 };

function sample(cpuPercent: number, fromMs = 0) {
  return { fromMs, cpusUsed: cpuPercent / 100, cpusAllocated: 1, memUsed: 30, memAllocated: 100 };
}

describe("the recommendation", () => {
  function countOf(uses: readonly (number | "unready" | "missing" | "starting")[], policy = {}) {
    const readings = uses.map((use): Reading => {
      if (use === "starting") return { kind: use, tasks: [sample(900)] };
      return typeof use === "number" ? { kind: "ready", tasks: [sample(use)] } : { kind: use };
    });
    return recommend({ ...POLICY, ...policy }, uses.length, readings)?.count;
  }

  test.each<[Parameters<typeof countOf>[0], number | undefined]>([
    [[100, 100], 4],
    [[55, 55], 2],
    [[56, 56], 3],
    [Array(20).fill(45), 20],
    [[10, 10, 10], 1],
    [[10, 10, 10, "missing"], 3],
    [[40, "missing"], 2],
    [[90, "missing"], 2],
    [[200, "missing"], 4],
    [[90, "unready"], 2],
    [[10, 10, "unready"], 1],
    [[50, "starting"], 2],
    [["missing", "unready", "starting"], undefined],
  ])("for the CPU use %j is %s", (uses, count) => {
    expect(countOf(uses)).toBe(count);
  });

  test("follows the metric that needs more, and does not shrink while one lacks samples", () => {
    expect(countOf([10, 10], { targetMemPercent: 10 })).toBe(6);
    expect(countOf(["starting", "starting"], { targetMemPercent: 10 })).toBe(6);
    expect(countOf(["starting", "starting"], { targetMemPercent: 90 })).toBeUndefined();
  });
});

function autoscaled(overrides: Partial<AppDefinition> = {}, world = new World()): Promise<World> {
  return running({ cpus: 0.1, autoscaling: POLICY, ...overrides }, world);
}

/** Reports a load that the instances share, every ten seconds. @returns the count afterwards */
async function load(world: World, totalPercent: number, seconds = 10, refusal?: string): Promise<number> {
  for (let elapsed = 0; elapsed < seconds; elapsed += 10) {
    const ids = taskIdsOf(world);
    const tasks = Object.fromEntries(
      ids.map((id) => [id, sample(totalPercent / ids.length, world.clock.wallMs())]),
    );
    await world.runUntilSettled(world.services.autoscale({ specId: "/web", tasks, refusal }));
    await world.clock.advance(10 * SECOND);
  }
  return definitionOf(world).instances;
}

const recordOf = (world: World) => world.store.get("autoscaler//web")?.value;

test("a service grows in bounded steps up to its maximum, without new versions or restarts", async () => {
  const world = await autoscaled();
  const [first] = taskIdsOf(world);
  expect([await load(world, 2_000), await load(world, 2_000), await load(world, 2_000)]).toEqual([5, 10, 10]);
  failOver(world);
  await world.clock.advance(SECOND);
  expect(taskIdsOf(world)).toHaveLength(10);
  expect(taskIdsOf(world)).toContain(first);
  expect(skipsOf(world)).toEqual(["autoscaling-maximum"]);
  expect(world.services.state().versions.get("/web")?.size).toBe(1);
  expect(recordOf(world)).toMatchObject({
    status: expect.stringContaining("maximum"),
    decisions: [
      { to: 5, reason: expect.stringMatching(/needs \d+ instances, and 5 is the largest step$/) },
      { to: 10, reason: expect.stringMatching(/and 10 is the maximum$/) },
    ],
  });
});

test("it shrinks to the highest recommendation of the window, which survives a failover", async () => {
  const world = await autoscaled({ instances: 8 });
  expect(await load(world, 100, 20)).toBe(8);
  expect(await load(world, 250, 10)).toBe(8);
  failOver(world);
  expect(await load(world, 100, 30)).toBe(8);
  expect(await load(world, 100, 10)).toBe(5);
  expect(await load(world, 100, 20)).toBe(5);
  expect(await load(world, 100, 10)).toBe(2);
});

test("a peak restarts the window, and a steady load writes nothing", async () => {
  const world = await autoscaled({ instances: 4 });
  await load(world, 50, 50);
  await load(world, 200);
  await load(world, 50);
  const record = recordOf(world);
  expect(await load(world, 50, 50)).toBe(4);
  expect(recordOf(world)).toBe(record);
});

test("it holds the count during a deployment, at 0, and while more instances cannot start", async () => {
  const world = await autoscaled();
  expect(await load(world, 900, 10, "the policy forbids it")).toBe(1);
  world.behave = () => ["TASK_STARTING"];
  await world.change(web({ cpus: 0.1, cmd: "new", autoscaling: POLICY }));
  expect(await load(world, 900)).toBe(1);
  expect(await load(await autoscaled({ instances: 0 }), 900)).toBe(0);
  const full = await autoscaled({ cpus: 2 }, new World({ agents: 1 }));
  expect(await load(full, 2_000, 30)).toBe(5);
  expect(recordOf(full)).toMatchObject({ status: expect.stringContaining("waiting to be launched") });
  expect(skipsOf(full)).toEqual(["autoscaling-blocked"]);
});

test("a change of the policy restarts nothing, and its removal lasts", async () => {
  const world = await autoscaled();
  const before = taskIdsOf(world);
  await autoscaled({ autoscaling: { ...POLICY, maxInstances: 2 } }, world);
  expect(definitionOf(world).autoscaling?.maxInstances).toBe(2);
  await running({ cpus: 0.1 }, world);
  failOver(world);
  expect([definitionOf(world).autoscaling, recordOf(world), taskIdsOf(world)]).toEqual([
    undefined,
    undefined,
    before,
  ]);
});

test.each([false, true])(
  "the policy that an older release has dropped returns, unless the service was deleted: %s",
  async (wasDeleted) => {
    const world = await autoscaled();
    const record = world.store.get("autoscaler//web");
    if (wasDeleted) await world.change({ "/web": undefined });
    await world.settle();
    await running({ cpus: 0.1, instances: 2 }, world);
    // An older release would not have touched this key.
    if (record !== undefined) world.store.set("autoscaler//web", record);
    failOver(world);
    expect(definitionOf(world).autoscaling).toEqual(wasDeleted ? undefined : POLICY);
  },
);

describe("a definition", () => {
  const autoscaling = { minInstances: 2, maxInstances: 5, targetCpuPercent: 70 };
  const definition = { id: "/g/a", ...sleep, instances: 1, autoscaling };

  test("keeps the current count when it is applied again, within its bounds", () => {
    const requests = new Requests();
    const countAfter = (error: unknown) => error ?? requests.app("/g/a")?.instances;
    expect(countAfter(requests.post(definition))).toBe(2);
    expect(countAfter(requests.put("/g/a", { instances: 4 }))).toBe(4);
    expect(countAfter(requests.put("/g/a", definition))).toBe(4);
    expect(countAfter(requests.put("/g/a", definition, { partial: false }))).toBe(4);
    expect(countAfter(requests.putGroup("/g", { apps: [definition] }))).toBe(4);
    expect(countAfter(requests.put("/g/a", { autoscaling: { ...autoscaling, maxInstances: 3 } }))).toBe(3);
    expect(countAfter(requests.put("/g/a", { instances: 0 }))).toBe(0);
    expect(countAfter(requests.put("/g/a", definition))).toBe(0);
  });

  test.each([
    [{ autoscaling: { maxInstances: 3 } }, "needs targetCpuPercent or targetMemPercent"],
    [{ autoscaling: { targetCpuPercent: 70 } }, "/autoscaling/maxInstances"],
    [{ autoscaling: { ...autoscaling, maxInstances: 1 } }, "must be at least minInstances (2)"],
    [{ autoscaling: { ...autoscaling, minInstances: 0 } }, "/autoscaling/minInstances"],
    [{ autoscaling: { ...autoscaling, targetCpuPercent: 0.7 } }, "/autoscaling/targetCpuPercent"],
    [{ labels: { TEPUI_EVERY_AGENT: "true" } }, "cannot be combined"],
  ])("is rejected with %j", (fields, message) => {
    expect(JSON.stringify(new Requests().post({ ...definition, ...fields }))).toContain(message);
  });

  test("of a pod has the field too", () => {
    const requests = new Requests();
    const containers = [
      { name: "c", exec: { command: { shell: "sleep 9" } }, resources: { cpus: 1, mem: 32 } },
    ];
    expect(requests.postPod({ id: "/p", containers, autoscaling })).toBeUndefined();
    expect(requests.desired.specs.get("/p")?.definition).toMatchObject({
      scaling: { instances: 2 },
      autoscaling: { stabilizationWindowSeconds: 300 },
    });
  });
});

describe("a service with a writable volume", () => {
  const container = (mode: "RW" | "RO") =>
    ({
      type: "DOCKER",
      docker: { image: "postgres" },
      volumes: [{ name: "data", containerPath: "/data", mode }],
    }) as AppDefinition["container"];

  // These definitions are stored without the API, as an earlier release stored them.
  test.each([
    [{}, "RW", 1],
    [{ autoscaling: { ...POLICY, minInstances: 3 } }, "RW", 1],
    [{ instances: 2 }, "RW", 2],
    [{ labels: { TEPUI_SHARED_VOLUMES: "true" } }, "RW", 5],
    [{}, "RO", 5],
  ] as const)("with %j and the mode %s grows to %i", async (fields, mode, count) => {
    const world = await autoscaled({
      instances: 1,
      container: container(mode),
      ...fields,
    } as Partial<AppDefinition>);
    expect(await load(world, 2_000)).toBe(count);
    expect(JSON.stringify(recordOf(world)).includes("would all write to volume data")).toBe(count < 5);
  });

  test("gets no second instance from minInstances", () => {
    const requests = new Requests();
    const app = { id: "/db", container: container("RW"), autoscaling: { ...POLICY, minInstances: 2 } };
    expect(requests.post(app) ?? requests.app("/db")?.instances).toBe(1);
  });
});

test.each([
  ["has stalled", {}, 300],
  ["has canaries", { TEPUI_CANARY: "1" }, 0],
])("it scales the healthy version during an update that %s", async (_, labels, seconds) => {
  const world = await autoscaled();
  await world.clock.advance(5 * SECOND);
  const id = idOf(await world.change(web({ cpus: 64, labels, autoscaling: POLICY })));
  await world.clock.advance(seconds * SECOND);
  expect([await load(world, 200, 20), taskIdsOf(world).length]).toEqual([4, 4]);
  await world.runUntilSettled(world.services.cancelDeployment(id, { force: false }));
  await world.settle();
  expect(taskIdsOf(world)).toHaveLength(4);
});
