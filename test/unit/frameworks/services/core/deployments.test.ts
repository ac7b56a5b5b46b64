// Deployment plans, their events, and what remains of a deployment that is superseded or rolled back.
import { describe, expect, test } from "vitest";
import { planSteps } from "../../../../../src/frameworks/services/core/deployments/plan.ts";
import { DELETED_SPECS_MAX, VERSIONS_MAX } from "../../../../../src/frameworks/services/core/limits.ts";
import { ok } from "../../../../../src/kernel/result.ts";
import { app, pod } from "../placement/samples.ts";
import {
  commandsOf,
  definitionOf,
  deployed,
  eventsOf,
  failOver,
  idOf,
  instancesOf,
  running,
  SECOND,
  taskIdsOf,
  web,
  webPod,
} from "./scenario.ts";
import { World } from "./world.ts";

type Dependencies = Readonly<Record<string, readonly string[]>>;

/** The ids in each step after the first, for a deployment that creates all of these apps. */
function startOrder(apps: Dependencies, groups: Dependencies): readonly string[] {
  const specs = new Map(Object.entries(apps).map(([id, dependencies]) => [id, app({ id, dependencies })]));
  const desired = {
    specs,
    groups: new Map(
      Object.entries(groups).map(([id, dependencies]) => [id, { id, dependencies, version: "" }]),
    ),
  };
  const before = new Map([...specs.keys()].map((id) => [id, undefined]));
  const [, ...steps] = planSteps(before, specs, desired, new Map());
  return steps.map((step) => step.map(({ specId }) => specId).join(" "));
}

test.each<[string, Dependencies, Dependencies, string[]]>([
  ["a chain", { "/a": ["/b"], "/b": ["/c"], "/c": [], "/d": ["/c"] }, {}, ["/c", "/b /d", "/a"]],
  [
    "a group",
    { "/a": ["/db"], "/b": ["/db"], "/db/x": [], "/db/y": ["/db/x"], "/dbx": ["/a"] },
    {},
    ["/db/x", "/db/y", "/a /b", "/dbx"],
  ],
  [
    "a parent group's dependency",
    { "/p/q/a": [], "/p/b": [], "/db": [] },
    { "/p/q": ["/db"] },
    ["/p/b /db", "/p/q/a"],
  ],
  ["an outer group's dependency", { "/p/q/a": [], "/db": [] }, { "/p": ["/db"] }, ["/db", "/p/q/a"]],
  ["an app's own group", { "/p/a": ["/p"], "/b": [] }, {}, ["/p/a /b"]],
  ["the root group", { "/a": ["/"], "/b": [] }, {}, ["/b", "/a"]],
  ["a cycle", { "/a": ["/b"], "/b": ["/a"] }, {}, ["/b", "/a"]],
])("orders the steps by dependency: %s", (_, apps, groups, expected) => {
  expect(startOrder(apps, groups)).toEqual(expected);
});

describe("the events of a deployment", () => {
  const healthChecks = [{ protocol: "HTTP" }] as const;

  test.each([
    ["Application", "app", (instances: number, v: string) => web({ instances, labels: { v } })],
    [
      "Pod",
      "pod",
      (instances: number, v: string) => webPod({ scaling: { kind: "fixed", instances }, labels: { v } }),
    ],
  ])("name each step of an %s", async (kind, field, specs) => {
    const world = new World();
    for (const next of [specs(1, "old"), specs(2, "old"), specs(2, "new"), { "/web": undefined }]) {
      await world.change(next);
      await world.settle();
    }
    await world.clock.advance(SECOND);
    const steps = ["Start", "Scale", "Scale", "Restart", "Stop"].map((verb) => ({
      currentStep: { actions: [{ action: `${verb}${kind}`, [field]: "/web" }] },
    }));
    expect(eventsOf(world, "deployment_info")).toMatchObject(steps);
    expect(eventsOf(world, "deployment_step_success")).toMatchObject(steps);
    expect(eventsOf(world, "deployment_success").at(-1)).toMatchObject({
      plan: { steps: [steps[4]?.currentStep] },
    });
    expect(eventsOf(world, "group_change_success")).toHaveLength(4);
    expect(eventsOf(world, "app_terminated_event")).toMatchObject([{ appId: "/web" }]);
  });

  test("announce health checks once per change, and their removal", async () => {
    const world = new World();
    world.isHealthy = () => true;
    await running({ healthChecks }, world);
    await running({ healthChecks, instances: 2 }, world);
    await world.change({ "/web": undefined });
    await world.settle();
    const types = world.events
      .map(({ eventType }) => eventType)
      .filter((type) => type.endsWith("_health_check_event"));
    expect(types).toEqual(["add_health_check_event", "add_health_check_event", "remove_health_check_event"]);
  });

  test("are not emitted for a change that changes nothing", async () => {
    const world = await running({ portDefinitions: [{ port: 0 }] });
    await world.clock.advance(SECOND);
    const [before, events] = [definitionOf(world), world.events.length];
    const result = await world.change(web({ portDefinitions: [{ port: 0 }] }));
    expect(result.ok && result.value.deploymentId).toBeUndefined();
    expect([definitionOf(world), world.events.length]).toEqual([before, events]);
  });
});

describe("a deployment that supersedes another", () => {
  const db = (cpus: number) => ({ "/db": app({ id: "/db", cpus }) });

  test("takes over the steps that had not started", async () => {
    const dependencies = ["/db"];
    const world = await deployed({ ...db(0.1), ...web({ dependencies, cmd: "old" }) });
    const tasks = taskIdsOf(world);
    await world.change({ ...db(900), ...web({ dependencies, cmd: "new" }) });
    await world.clock.advance(5 * SECOND);
    expect(taskIdsOf(world)).toEqual(tasks);
    await world.change(db(0.2), { force: true });
    await world.settle();
    expect(commandsOf(world)).toEqual(["new"]);
  });

  test.each([
    ["a rolling update", { cmd: "new" }, ["RestartApplication /web"]],
    ["a scale-up", { instances: 2 }, ["ScaleApplication /web"]],
  ])("takes over %s, but not what was finished", async (_, overrides, expected) => {
    const world = await deployed(
      { ...db(0.1), ...web({ cpus: 3 }), "/done": app({ id: "/done" }) },
      new World({ agents: 1 }),
    );
    await world.change({
      ...db(900),
      ...web({ cpus: 3, ...overrides }),
      "/done": app({ id: "/done", instances: 2 }),
    });
    await world.clock.advance(5 * SECOND);
    const id = idOf(await world.change({ "/db": undefined }));
    const steps = world.services.state().deployments.get(id)?.steps.flat();
    expect(steps?.map(({ action, specId }) => `${action} ${specId}`)).toEqual([
      "StopApplication /db",
      ...expected,
    ]);
  });
});

describe("an automatic rollback", () => {
  const rollbackAfter = (seconds: string) => ({ labels: { TEPUI_ROLLBACK_AFTER_SECONDS: seconds } });

  test.each(["0", "-1", "soon"])("is disabled by the label value %s", async (seconds) => {
    const world = await running();
    await world.change(web({ cpus: 900, ...rollbackAfter(seconds) }));
    await world.clock.advance(5 * SECOND);
    expect(definitionOf(world).cpus).toBe(900);
  });

  test("reads the unit of a stored duration", async () => {
    const world = await running();
    await world.change(web({ cpus: 900, ...rollbackAfter("1m") }));
    await world.clock.advance(55 * SECOND);
    expect(definitionOf(world).cpus).toBe(900);
    await world.clock.advance(10 * SECOND);
    expect(definitionOf(world).cpus).not.toBe(900);
  });

  test("uses the shortest timeout of the deployment, also after a failover", async () => {
    const all = (cpus: number) => ({
      ...web({ cpus, ...rollbackAfter("5") }),
      "/slow": app({ id: "/slow", cpus, ...rollbackAfter("500") }),
      "/plain": app({ id: "/plain", cpus }),
    });
    const world = await deployed(all(0.1));
    await world.change(all(900));
    failOver(world);
    await world.clock.advance(6 * SECOND);
    expect(definitionOf(world, "/plain").cpus).toBe(0.1);
  });

  test("applies neither to a new app nor to a rollback", async () => {
    const world = await running({ cmd: "old", ...rollbackAfter("3") });
    await world.change({ "/new": app({ id: "/new", cpus: 900, ...rollbackAfter("3") }) });
    world.behave = () => ["TASK_STARTING"];
    const upgradeStrategy = { minimumHealthCapacity: 0, maximumOverCapacity: 0 };
    await world.change(web({ cmd: "new", upgradeStrategy, ...rollbackAfter("3") }));
    await world.clock.advance(12 * SECOND);
    expect(eventsOf(world, "deployment_failed")).toHaveLength(1);
    expect([definitionOf(world).cmd, definitionOf(world, "/new").cpus]).toEqual(["old", 900]);
  });
});

describe("a rollback", () => {
  test.each([
    ["the newest healthy version", { cmd: "second" }, "second"],
    ["an older version if the last one had no instances", { cmd: "second", instances: 0 }, "first"],
  ])("skips a broken version and returns to %s", async (_, second, expected) => {
    const world = new World();
    for (const overrides of [{ cmd: "first" }, second]) {
      await running(overrides, world);
      await world.clock.advance(3 * SECOND);
    }
    await world.change(web({ cmd: "broken", cpus: 900 }));
    await world.clock.advance(3 * SECOND);
    const id = idOf(await world.change(web({ cmd: "worse", cpus: 900 }), { force: true }));
    await world.runUntilSettled(world.services.cancelDeployment(id, { force: false }));
    expect(definitionOf(world).cmd).toBe(expected);
  });

  test("does not start an app that was scaled to 0", async () => {
    const world = await running({ cmd: "first" });
    await world.clock.advance(3 * SECOND);
    await running({ cmd: "second", instances: 0 }, world);
    const id = idOf(await world.change(web({ cpus: 900 })));
    await world.runUntilSettled(world.services.cancelDeployment(id, { force: false }));
    expect(definitionOf(world)).toMatchObject({ cmd: "second", instances: 0 });
  });

  test("of an unknown deployment changes nothing", async () => {
    const world = new World();
    expect(await world.runUntilSettled(world.services.cancelDeployment("none", { force: false }))).toEqual(
      ok(undefined),
    );
  });
});

describe("the version history", () => {
  test("is bounded, and retains the version that is still running", async () => {
    const world = await running({ cmd: "running" });
    for (let i = 1; i <= VERSIONS_MAX + 1; i++)
      await world.change(web({ cmd: `v${i}`, cpus: 900 }), { force: true });
    failOver(world);
    const versions = [...(world.services.state().versions.get("/web")?.values() ?? [])];
    expect(versions).toHaveLength(VERSIONS_MAX);
    expect(versions.slice(0, 2)).toMatchObject([
      { definition: { cmd: "running" } },
      { definition: { cmd: "v3" } },
    ]);
  });

  test("is dropped for the oldest deleted apps only", async () => {
    const world = await running();
    const ids = Array.from({ length: DELETED_SPECS_MAX + 1 }, (_, i) => `/old${i}`);
    await deployed(Object.fromEntries(ids.map((id) => [id, app({ id, instances: 0 })])), world);
    await world.change(Object.fromEntries(ids.map((id) => [id, undefined])));
    await world.settle();
    await world.change({});
    const { versions } = world.services.state();
    expect(["/web", "/old0", "/old1"].map((id) => versions.has(id))).toEqual([true, false, true]);
  });
});

describe("a group", () => {
  const groupsOf = (world: World) => world.services.state().desired.groups;

  test("is created for a nested app, and gets a new version only when its contents change", async () => {
    const world = await deployed({ "/a/b/web": app({ id: "/a/b/web" }), "/c/pod": pod({ id: "/c/pod" }) });
    const first = groupsOf(world).get("/")?.version;
    await deployed({ "/a/db": app({ id: "/a/db" }) }, world);
    failOver(world);
    const second = definitionOf(world, "/a/db").version;
    const versions = Object.fromEntries([...groupsOf(world)].map(([id, { version }]) => [id, version]));
    expect(versions).toEqual({ "/": second, "/a": second, "/a/b": first, "/c": first });
  });

  test("can be changed and deleted, except for the root", async () => {
    const world = await deployed({ "/a/web": app({ id: "/a/web" }), "/b/web": app({ id: "/b/web" }) });
    const setGroups = (dependencies: readonly string[]) => {
      const groups = new Map([["/a", { id: "/a", dependencies, version: "" }]]);
      return world.runUntilSettled(world.services.change<never>(() => ok({ specs: new Map(), groups })));
    };
    await setGroups(["/x"]);
    const { version } = groupsOf(world).get("/a") ?? {};
    await setGroups(["/x"]);
    expect(groupsOf(world).get("/a")).toEqual({ id: "/a", dependencies: ["/x"], version });
    failOver(world);
    expect([...groupsOf(world).keys()].sort()).toEqual(["/", "/a"]);
  });
});

test("a kill with `scale` is rejected while a deployment locks the app", async () => {
  const world = await running({ instances: 2 });
  const tasks = taskIdsOf(world);
  const ids = instancesOf(world).map(({ id }) => id);
  await world.change(web({ instances: 2, cpus: 900 }));
  expect(await world.runUntilSettled(world.services.kill(ids, { scale: true }))).toMatchObject({
    error: { kind: "locked" },
  });
  await world.clock.advance(SECOND);
  expect(taskIdsOf(world)).toEqual(tasks);
});
