// Which instances are killed and how many are added: scale-downs, kills, and updates of pods, resident apps and apps
// that run on every agent.
import { expect, test } from "vitest";
import type { AppDefinition } from "../../../../../src/frameworks/services/definitions/types.ts";
import { app } from "../placement/samples.ts";
import {
  commandsOf,
  definitionOf,
  deployed,
  idOf,
  instancesOf,
  running,
  SECOND,
  sendStatus,
  taskIdsOf,
  web,
  webPod,
} from "./scenario.ts";
import { World } from "./world.ts";

const healthChecks = [{ protocol: "MESOS_TCP" }] as const;
const labels = { TEPUI_EVERY_AGENT: "true" };
const volume = (size: number) =>
  ({
    role: "db",
    container: { type: "MESOS", volumes: [{ containerPath: "data", mode: "RW", persistent: { size } }] },
  }) as const;
const fixed = (instances: number) => ({ scaling: { kind: "fixed", instances } }) as const;

test.each([
  // Columns: a label, the app's fields, its two bounds, and the old and new instance counts while no new instance is
  // healthy.
  ["on every agent", { labels }, 1, 0.34, 3, 1],
  ["on every agent", { labels }, 1, 1, 3, 3],
  ["on every agent", { labels }, 0.5, 0, 2, 1],
  ["with volumes", volume(10), 0.3, 1, 1, 2],
  ["with volumes", volume(10), 1, 1, 2, 1],
])(
  "an update of an app %s stays within its bounds: case %#",
  async (_, overrides, minimumHealthCapacity, maximumOverCapacity, ...expected) => {
    const base = {
      role: "db",
      ...overrides,
      instances: 3,
      upgradeStrategy: { minimumHealthCapacity, maximumOverCapacity },
    };
    const world = await running({ ...base, cmd: "old" });
    await world.change(web({ ...base, cmd: "new", healthChecks }));
    await world.clock.advance(5 * SECOND);
    expect(["old", "new"].map((cmd) => commandsOf(world).filter((each) => each === cmd).length)).toEqual(
      expected,
    );
  },
);

test("an app on every agent shares agents with other apps, and stops when it is deleted", async () => {
  const world = await deployed({ "/other": app({ id: "/other", instances: 3 }) });
  await running({ labels }, world);
  await world.clock.advance(2 * SECOND);
  expect(taskIdsOf(world)).toHaveLength(3);
  await world.change({ "/web": undefined });
  world.addAgent("a3");
  await world.clock.advance(3 * SECOND);
  expect([taskIdsOf(world).length, world.cluster.tasks.size]).toEqual([0, 6]);
});

test("an update of a pod follows the pod's upgrade strategy", async () => {
  const scheduling = { upgrade: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 } };
  const world = await deployed(webPod({ ...fixed(3), scheduling }));
  const old = taskIdsOf(world);
  world.behave = () => ["TASK_STARTING"];
  await world.change(webPod({ ...fixed(3), scheduling, labels: { v: "2" } }));
  await world.clock.advance(3 * SECOND);
  expect(taskIdsOf(world).map((id) => old.includes(id))).toEqual([true, true, false]);
});

test("a pod scales down by its killSelection", async () => {
  const scheduling = { killSelection: "OLDEST_FIRST" } as const;
  const world = await deployed(webPod({ scheduling }));
  await deployed(webPod({ scheduling, ...fixed(2) }), world);
  const [, youngest] = taskIdsOf(world);
  await deployed(webPod({ scheduling }), world);
  expect(taskIdsOf(world)).toEqual([youngest]);
});

test("a scale-down kills an unhealthy instance before a younger healthy one", async () => {
  const world = new World();
  await world.change(web({ healthChecks }));
  await world.clock.advance(SECOND);
  await world.change(web({ healthChecks, instances: 2 }), { force: true });
  await world.clock.advance(2 * SECOND);
  const [, youngest = ""] = taskIdsOf(world);
  await sendStatus(world, youngest, "TASK_RUNNING", { healthy: true });
  await world.change(web({ healthChecks }), { force: true });
  await world.clock.advance(SECOND);
  expect(taskIdsOf(world)).toEqual([youngest]);
});

test.each([
  ["an app", web({ instances: 2 })],
  ["a pod", webPod(fixed(2))],
])("a kill with `scale` removes exactly the named instance of %s", async (_, specs) => {
  const world = await deployed(specs);
  const [first, second] = instancesOf(world).map(({ id }) => id);
  const result = await world.runUntilSettled(world.services.kill([second ?? ""], { scale: true }));
  expect(result).toMatchObject({ value: { changed: { deploymentId: expect.any(String) } } });
  await world.settle();
  expect(instancesOf(world).map(({ id }) => id)).toEqual([first]);
});

test.each([false, true])("a kill replaces the volume only with `wipe`: %s", async (wipe) => {
  const world = await running(volume(10));
  const volumes = () => instancesOf(world).map(({ place }) => place?.volumes[0]?.persistenceId);
  const [before] = volumes();
  await world.runUntilSettled(
    world.services.kill(
      instancesOf(world).map(({ id }) => id),
      { wipe },
    ),
  );
  await world.clock.advance(3 * SECOND);
  expect(volumes().map((id) => id === before)).toEqual([!wipe]);
});

test("an instance whose first launch was lost creates its volume again", async () => {
  const world = new World();
  world.cluster.isLost = ({ kind }) => kind === "accept";
  await world.change(web(volume(10)));
  await world.clock.advance(SECOND);
  world.cluster.isLost = () => false;
  await world.settle(40 * SECOND);
  expect(taskIdsOf(world)).toHaveLength(1);
});

test("a rollback does not return to a version from before the app was deleted", async () => {
  const world = await running({ cmd: "deleted" });
  await world.clock.advance(3 * SECOND);
  await world.change({ "/web": undefined });
  await world.settle();
  await world.change(web({ cmd: "first", cpus: 900 }));
  const id = idOf(await world.change(web({ cmd: "second", cpus: 900 }), { force: true }));
  await world.runUntilSettled(world.services.cancelDeployment(id, { force: false }));
  expect(definitionOf(world).cmd).toBe("first");
});

test.each<[string, Partial<AppDefinition>, number, number]>([
  ["works", {}, 0, 6],
  ["crashes", { cmd: "crash" }, 3, 0],
  ["fits no agent", { cpus: 900 }, 3, 0],
  ["is constrained to one agent", { constraints: [["hostname", "IS", "host-a0"]] }, 0, 1],
])(
  "an app on every agent is updated without a surge to a version that %s",
  async (_, overrides, ...expected) => {
    const base = { labels, upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 } };
    const world = await running({ ...base, cmd: "old" }, new World({ agents: 6 }));
    world.behave = ({ command }) => [command?.value === "crash" ? "TASK_FAILED" : "TASK_RUNNING"];
    await world.change(web({ ...base, cmd: "new", ...overrides }));
    await world.clock.advance(20 * SECOND);
    expect(["old", "new"].map((cmd) => commandsOf(world).filter((each) => each === cmd).length)).toEqual(
      expected,
    );
  },
);
