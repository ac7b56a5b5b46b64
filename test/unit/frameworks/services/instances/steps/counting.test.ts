// Which instances count as ready, as stable, as peers, toward a disruption budget and toward the launch queue's limits.
import { describe, expect, test } from "vitest";
import {
  instancesByGoal,
  wantedCount,
} from "../../../../../../src/frameworks/services/core/instances/by-goal.ts";
import { isReady } from "../../../../../../src/frameworks/services/core/instances/instances.ts";
import {
  settledInstances,
  stableInstances,
} from "../../../../../../src/frameworks/services/core/instances/min-healthy-time.ts";
import { takeTurn } from "../../../../../../src/frameworks/services/core/instances/pacing.ts";
import { peerInstancesOf } from "../../../../../../src/frameworks/services/core/instances/peers.ts";
import {
  queueRoomOf,
  setNamespaces,
} from "../../../../../../src/frameworks/services/core/instances/queue-room.ts";
import { isServing } from "../../../../../../src/frameworks/services/core/instances/serving.ts";
import {
  LARGE_SPEC_INSTANCES,
  MIN_HEALTHY_MS,
  QUEUED_INSTANCES_MAX,
  QUEUED_OUTSIDE_NAMESPACES_MAX,
} from "../../../../../../src/frameworks/services/core/limits.ts";
import { budgetsOf } from "../../../../../../src/frameworks/services/core/preemption/budgets.ts";
import { forgetDeletedNamespaces } from "../../../../../../src/frameworks/services/core/state/deleted-namespaces.ts";
import type { Instance, InstanceTask } from "../../../../../../src/frameworks/services/model.ts";
import { pod } from "../../placement/samples.ts";
import {
  bareCore,
  CHECKED,
  EVERY_AGENT,
  type Fields,
  HEALTHY,
  ID,
  idOf,
  NOW,
  RESIDENT,
  UNHEALTHY,
  WITH_VOLUME,
} from "./bare-core.ts";

const READINESS = { readinessChecks: [{}] } as Fields;
const IDLE = { condition: "Scheduled" } as const;
const namesOf = (all: readonly Instance[]) => all.map(({ id }) => id.split("-")[1]).join("");
const namespaces = (policies: object) => ({
  policies: new Map(Object.entries(policies)),
  hasClusterNetwork: false,
});

test("instances are grouped by what will become of them", () => {
  const { core, v2, add } = bareCore({ instances: 3 });
  const stopped = { ...IDLE, goal: "Stopped" } as const;
  const all: Partial<Instance>[] = [
    {},
    IDLE,
    stopped,
    { goal: "Stopped" },
    { ...IDLE, goal: "Decommissioned" },
    { ...stopped, outcome: "failed" },
  ];
  all.push(
    { condition: "UnreachableInactive" },
    { ...stopped, isReplaced: true },
    { ...stopped, outcome: "restarting" },
  );
  for (const [at, fields] of all.entries()) add(`${at}`, fields);
  const groups = instancesByGoal(core, v2);
  expect([groups.live, groups.stopped, groups.terminating, groups.ended].map(namesOf)).toEqual([
    "01",
    "2",
    "34",
    "5",
  ]);
  const specs = [
    v2,
    bareCore({ instances: 0 }).v2,
    bareCore({ instances: 3, labels: { TEPUI_CONCURRENCY: "1" } }).v2,
  ];
  expect(specs.map((spec) => wantedCount(spec, groups))).toEqual([2, 0, 1]);
});

describe("readiness", () => {
  test.each<[Fields, Partial<InstanceTask>, boolean, boolean]>([
    [{}, {}, true, false],
    [{}, UNHEALTHY, true, false],
    [{}, { hasImageCheck: true }, false, false],
    [{}, { hasImageCheck: true, ...HEALTHY }, true, true],
    [CHECKED, {}, false, false],
    [CHECKED, UNHEALTHY, false, false],
    [CHECKED, HEALTHY, true, true],
    [READINESS, {}, false, false],
    [READINESS, { isReady: true }, true, true],
  ])("with %j, the task %j is ready (%s), and stable at once (%s)", (fields, task, ready, stable) => {
    const { core, v2, add } = bareCore(fields);
    const fresh = add("a", { since: NOW }, { ...HEALTHY, isReady: true }, task);
    expect([isReady(core, fresh), stableInstances(core, v2, [fresh]).length > 0]).toEqual([ready, stable]);
    expect(isServing(v2, { ...fresh, condition: "Killing" })).toBe(false);
  });

  test("without checks, all count once the first has run for a while", () => {
    const { core, v2, add, take, setTime } = bareCore();
    const all = [add("a", { since: NOW + 5 }), add("b", { since: NOW }), add("c", IDLE)];
    const stableAt = (ms: number) => [namesOf(stableInstances(setTime(ms), v2, all)), take().timers];
    expect([MIN_HEALTHY_MS - 1, MIN_HEALTHY_MS].map(stableAt)).toEqual([
      ["", [MIN_HEALTHY_MS]],
      ["ab", []],
    ]);
    expect(
      ["Running", "Staging"].map((condition) =>
        isReady(core, add("d", { specVersion: "v0", condition } as never)),
      ),
    ).toEqual([true, false]);
  });

  test("an update delay counts from each instance's first success, or from now if the clock is behind", () => {
    const { v2, add, take, setTime } = bareCore({ labels: { TEPUI_UPDATE_DELAY_SECONDS: "5" } });
    const checked = (ms: number) => ({
      health: { isHealthy: true, consecutiveFailures: 0, firstSuccess: NOW + ms },
    });
    const all = [add("a", { since: NOW }), add("b", {}, checked(1), checked(7)), add("c", {}, checked(1e6))];
    const settledAt = (ms: number) => [namesOf(settledInstances(setTime(ms), v2, all)), take().timers];
    expect([4_999, 5_000, 5_007].map(settledAt)).toEqual([
      ["", [5_000]],
      ["a", [5_007]],
      ["ab", [10_007]],
    ]);
  });
});

test.each<[string[][], string]>([
  [[], ""],
  [[["hostname", "UNIQUE"]], "012"],
  [[["hostname", "GROUP_BY"]], "01"],
])("the rules %j count the instances %s", (constraints, expected) => {
  const { core, v2, add } = bareCore({ constraints } as never);
  const others: Partial<Instance>[] = [
    IDLE,
    { condition: "UnreachableInactive" },
    { specVersion: "v1" },
    { specVersion: "v0" },
  ];
  for (const [at, fields] of [
    {},
    { ...IDLE, ...WITH_VOLUME },
    { isMoving: true as const },
    ...others,
  ].entries())
    add(`${at}`, fields);
  expect(namesOf(peerInstancesOf(core, v2))).toBe(expected);
});

describe("a disruption budget", () => {
  const keeping = (minimumHealthCapacity: number): Fields => ({
    instances: 4,
    upgradeStrategy: { minimumHealthCapacity, maximumOverCapacity: 1 },
  });
  const BY_AGENT: Fields = { healthChecks: [{ protocol: "COMMAND" }] };
  const PREEMPTED = { condition: "Killing", notice: { since: 0, killAtMs: 1 } } as const;

  test.each<[Fields, Partial<Instance>, Partial<InstanceTask>, number | undefined]>([
    [keeping(1), {}, {}, undefined],
    [{ ...keeping(0.5), ...RESIDENT }, {}, {}, undefined],
    [{ ...keeping(0.5), ...EVERY_AGENT }, {}, {}, undefined],
    [keeping(0.5), {}, {}, 2],
    [keeping(0.5), { condition: "Staging" }, { state: "TASK_STAGING" }, 2],
    [keeping(0.5), { condition: "Killing" }, {}, 3],
    [keeping(0.5), PREEMPTED, {}, 2],
    [keeping(0), { condition: "Killing" }, {}, 0],
    [{ ...keeping(0.5), ...BY_AGENT }, {}, {}, 3],
    [{ ...keeping(0.5), ...BY_AGENT }, {}, UNHEALTHY, 2],
    [{ ...keeping(0.5), ...BY_AGENT }, { condition: "Killing" }, HEALTHY, 3],
    [{ ...keeping(0.5), healthChecks: [{ protocol: "COMMAND" }, { protocol: "HTTP" }] }, {}, UNHEALTHY, 3],
  ])(
    "rises by the tasks that only the master takes for healthy: case %#",
    (fields, instance, task, minHealthy) => {
      const { core, add } = bareCore(fields);
      add("ready", {}, HEALTHY);
      add("a", instance, task);
      const budgets = minHealthy === undefined ? [] : [{ name: ID, taskIdPrefixes: [idOf("")], minHealthy }];
      expect(budgetsOf(core)).toMatchObject({ budgets, protectOtherTasks: true });
    },
  );

  test("counts the tasks of the largest version that runs", () => {
    const { core, add } = bareCore(keeping(0.5));
    core.state.putVersion(
      ID,
      "v1",
      pod({ id: ID, containers: [..."abc"].map((name) => ({ name, resources: { cpus: 1, mem: 1 } })) }),
    );
    const minimumWith = (specVersion: string) =>
      add("a", { specVersion }) && budgetsOf(core).budgets[0]?.minHealthy;
    expect(["v2", "v1"].map(minimumWith)).toEqual([2, 6]);
  });
});

describe("the launch queue", () => {
  test.each<[object, number, Partial<Instance>, number]>([
    [{}, 1, IDLE, QUEUED_INSTANCES_MAX - 1],
    [{}, QUEUED_OUTSIDE_NAMESPACES_MAX - 3, IDLE, 3],
    [{ shop: {} }, QUEUED_INSTANCES_MAX - 3, IDLE, 3],
    [{ shop: { max: { tasks: 5 } } }, 1, IDLE, 4],
    [{ shop: {} }, QUEUED_INSTANCES_MAX, IDLE, 0],
    [{ shop: {} }, QUEUED_INSTANCES_MAX, { ...IDLE, place: undefined } as never, 0],
    [{ shop: {} }, QUEUED_INSTANCES_MAX, {}, 1],
    [{ shop: {} }, QUEUED_INSTANCES_MAX, { ...IDLE, ...WITH_VOLUME }, 1],
    [{ shop: {} }, QUEUED_INSTANCES_MAX, { ...IDLE, specVersion: "v1" }, 1],
    [{ shop: {} }, QUEUED_INSTANCES_MAX, { ...IDLE, specVersion: "v0" }, 1],
  ])("in %j with %i waiting, beside %j, has room for %i", (policies, queued, instance, room) => {
    const { core, v2, add } = bareCore();
    add("a", instance);
    setNamespaces(core, namespaces(policies));
    core.queuedByNamespace.set("shop" in policies ? "shop" : undefined, queued);
    expect(queueRoomOf(core, v2, 2)).toBe(room);
  });

  test("is counted again when the namespaces change, and deferred instances get another chance", () => {
    const { core, add, take } = bareCore();
    for (const name of "ab") add(name, IDLE);
    core.state.deferred.set(ID, 1);
    setNamespaces(core, namespaces({ shop: {} }));
    expect([[...core.queuedByNamespace], take().isDirty]).toEqual([[["shop", 2]], true]);
  });
});

test("a large service converges in turns after a burst, and a small one at once", () => {
  const { core, add, take, setTime } = bareCore();
  const turns = () => Array.from({ length: 500 }, () => takeTurn(core, ID)).filter(Boolean).length;
  for (let at = 0; at < LARGE_SPEC_INSTANCES; at++) add(`${at}`);
  expect([takeTurn(core, "/empty"), turns()]).toEqual([true, 500]);
  add("more");
  expect([turns(), take().timers.at(-1), takeTurn(setTime(1), ID), takeTurn(core, ID)]).toEqual([
    167,
    1,
    true,
    false,
  ]);
});

test.each([
  ["is deleted", {}, () => {}, true],
  ["remains", { shop: {} }, () => {}, false],
  ["still has an instance", {}, (rig) => rig.add("a"), false],
  [
    "may have a quarantined service",
    {},
    (rig) => Object.assign(rig.core.placement, { quarantine: {} }),
    false,
  ],
] satisfies [string, object, (rig: ReturnType<typeof bareCore>) => unknown, boolean][])(
  "the history and the groups of a namespace that %s are removed: case %#",
  (_, next, prepare, isRemoved) => {
    const rig = bareCore();
    const { core, v2 } = rig;
    core.namespaces = namespaces({ shop: {} });
    core.state.specs.delete(ID);
    for (const id of ["/shop/old", "/shopping/a"]) core.state.putVersion(id, "v2", v2);
    for (const id of ["/shop/a", "/shop", "/shop/b", "/shopping"]) core.state.groups.set(id, {} as never);
    prepare(rig);
    forgetDeletedNamespaces(core, namespaces(next));
    const removed = core.entries.flatMap((each) => (each.kind === "group" ? each.id : []));
    expect(removed).toEqual(isRemoved ? ["/shop/b", "/shop/a", "/shop"] : []);
    expect([[...core.state.versions.keys()].length, [...core.state.groups.keys()].length]).toEqual(
      isRemoved ? [1, 1] : [3, 4],
    );
  },
);
