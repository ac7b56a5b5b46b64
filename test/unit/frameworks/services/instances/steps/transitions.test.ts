// What each transition of an instance stores, announces, kills and indexes.
import { describe, expect, test } from "vitest";
import {
  createInstance,
  graceMsOf,
  killInstance,
  killTasks,
  launchedAt,
  putInstance,
  removeInstance,
  requeueOrRemove,
  retireInstance,
  updateAgentAddress,
  wipeInstance,
} from "../../../../../../src/frameworks/services/core/instances/instances.ts";
import { shutdownDelayMs } from "../../../../../../src/frameworks/services/core/instances/shutdown-delay.ts";
import { ORPHANED_VOLUMES_MS_MAX } from "../../../../../../src/frameworks/services/core/limits.ts";
import type { Condition, Goal, Instance } from "../../../../../../src/frameworks/services/model.ts";
import { app, placeAt, pod } from "../../placement/samples.ts";
import {
  bareCore,
  EVERY_AGENT,
  type Fields,
  ID,
  idOf,
  NOTHING,
  NOW,
  ONE_WRITER,
  WITH_VOLUME,
} from "./bare-core.ts";

const UPDATE = { cause: "update" } as const;
const at = (condition: Condition, goal: Goal = "Running") => ({ condition, goal });
const DELAYED = { labels: { TEPUI_SHUTDOWN_DELAY_SECONDS: "2" } };

describe("a change of an instance", () => {
  test.each([
    [at("Scheduled"), at("Provisioned"), "stored announced"],
    [at("Provisioned"), at("Staging"), "announced"],
    [at("Staging"), at("Starting"), "announced"],
    [at("Starting"), at("Running"), "stored announced"],
    [at("Running"), at("Running"), "stored"],
    [at("Running"), at("Scheduled"), "stored announced converged"],
    [at("Running"), at("Killing"), "stored announced converged"],
    [at("Unreachable"), at("Staging"), "stored announced converged"],
    [at("Staging", "Stopped"), at("Staging"), "stored announced converged"],
    [at("Staging"), at("Staging", "Stopped"), "stored announced converged"],
    [at("Staging", "Stopped"), at("Starting", "Stopped"), "stored announced converged"],
  ])("from %j to %j is %s", (before, after, expected) => {
    const { core, add, take } = bareCore();
    putInstance(core, { ...add("a", before), ...after });
    const { saved, events, isDirty } = take();
    const steps = [saved.length > 0 && "stored", events.length > 0 && "announced", isDirty && "converged"];
    expect(steps.filter(Boolean).join(" ")).toBe(expected);
  });

  type Rig = ReturnType<typeof bareCore>;
  const scaling = ({ progress }: Rig) => progress.restarted.clear();
  test.each<[string, Fields, (rig: Rig) => unknown, Condition, boolean]>([
    ["an update", { instances: 2 }, () => {}, "Staging", false],
    ["an update", { instances: 2 }, () => {}, "Running", true],
    ["a scaling that needs more", { instances: 2 }, scaling, "Running", false],
    ["a scaling that it completes", {}, scaling, "Running", true],
    [
      "a scaling with a restart policy",
      { instances: 2, labels: { TEPUI_RESTART: "none" } },
      scaling,
      "Running",
      true,
    ],
    [
      "a deletion",
      {},
      ({ core }) => core.deploymentOf.delete(ID) && core.state.specs.delete(ID),
      "Running",
      true,
    ],
    ["a drain", {}, ({ core }) => core.draining.add("h2"), "Staging", true],
    ["maintenance", {}, ({ core }) => core.maintenance.add("h2"), "Staging", true],
    ["a move", {}, ({ add }) => add("b", { isMoving: true }), "Staging", true],
  ])("during %s (%j), makes the service converge: case %#", (_, fields, prepare, condition, isDirty) => {
    const rig = bareCore(fields, {});
    prepare(rig);
    putInstance(rig.core, { ...rig.add("a", at("Provisioned")), condition });
    expect(rig.take().isDirty).toBe(isDirty);
  });

  test("is not stored for a new instance, unless it was launched before", () => {
    const { core, v2, take } = bareCore();
    createInstance(core, v2);
    const [created] = [...core.state.instances.values()] as [Instance];
    const fields = {
      specId: ID,
      specVersion: "v2",
      incarnation: 0,
      ...at("Scheduled"),
      since: NOW,
      tasks: {},
    };
    expect(created).toEqual({ id: expect.stringMatching(/^shop_web\.instance-[\da-f-]{36}$/), ...fields });
    const names = { instanceId: created.id, runSpecId: ID, runSpecVersion: "v2", agentId: null, host: null };
    expect(core.actions).toMatchObject([{ event: { eventType: "instance_changed_event", ...names } }]);
    expect(take()).toEqual({ ...NOTHING, events: ["Scheduled"], isDirty: true, offerRequests: 1 });
    putInstance(core, { ...created, id: "a", incarnation: 1 });
    putInstance(core, { ...created, id: "b", condition: "Provisioned" });
    expect(take().saved).toEqual(["instance", "instance"]);
  });

  test("records the clock's skew only with a new time", () => {
    const { core, add, get } = bareCore();
    const first = add("a");
    core.wallMs += 7;
    const skewAfter = (since: number) => {
      putInstance(core, { ...first, since });
      return get("a")?.skewMs;
    };
    expect([0, 1].map(skewAfter)).toEqual([undefined, 7]);
  });

  test("keeps the indexes in step, and leaves nothing after the removal", () => {
    const { core, add, get, setTime } = bareCore();
    const indexes = () =>
      [core.launchQueue, core.instancesByAgent, core.readyCounts, core.agentAddresses, core.spreadWaits].map(
        (each) => [...each.keys()].join(),
      );
    for (const name of "ab") add(name, at("Scheduled"));
    core.spreadWaits.set(ID, {} as never);
    core.agentAddresses.set("h1", "address");
    expect([indexes(), core.queuedByNamespace.get(undefined)]).toEqual([[ID, "", "", "h1", ID], 2]);
    add("a", { isMoving: true });
    expect(indexes()).toEqual([ID, "h1", ID, "h1", ID]);
    setTime(1);
    const b = add("b", { isMoving: true });
    expect([indexes(), core.readyCounts.get(ID), core.queuedByNamespace.get(undefined)]).toEqual([
      ["", "h1", ID, "h1", ""],
      2,
      0,
    ]);
    removeInstance(setTime(2), b, "Gone");
    setTime(3);
    add("a", { isMoving: true, ...at("Killing") });
    expect([indexes(), core.readyCounts.get(ID)]).toEqual([["", "h1", ID, "h1", ""], 0]);
    expect(core.moves.get(ID)).toEqual({ ids: new Set([idOf("a")]), progressAt: NOW + 2 });
    removeInstance(core, get("a") as Instance, "Gone");
    expect([indexes().join(""), core.moves.size, core.vacancies.size]).toEqual(["", 0, 0]);
  });

  test("on every agent leaves a vacancy, until an instance runs there again", () => {
    const { core, v2, add } = bareCore(EVERY_AGENT);
    core.everyAgentSpecs.set(ID, v2);
    removeInstance(core, add("a"), "Failed");
    expect(core.vacancies.get(ID)).toEqual(new Map([["h1", NOW]]));
    add("b");
    expect(core.vacancies.get(ID)?.size).toBe(0);
  });

  test("of its agent's address is stored and announced once", () => {
    const { core, add, get, take } = bareCore();
    add("a");
    add("b", { place: placeAt("h1", { address: "new" }) });
    for (const agentId of ["h1", "h1", "h2"]) updateAgentAddress(core, agentId, "new");
    expect([get("a")?.place, [...core.agentAddresses]]).toEqual([
      placeAt("h1", { address: "new" }),
      [["h1", "new"]],
    ]);
    expect(take()).toEqual({ ...NOTHING, saved: ["instance"], events: ["Running"] });
  });
});

describe("a kill", () => {
  test.each<[Fields, Partial<Instance>, Goal, string, number]>([
    [{}, {}, "Running", "Killing Running", 1],
    [{}, at("Killing"), "Stopped", "Killing Stopped", 0],
    [DELAYED, {}, "Decommissioned", "Killing Decommissioned", 0],
    [DELAYED, at("Staging"), "Decommissioned", "Killing Decommissioned", 1],
    [{}, at("Scheduled"), "Decommissioned", "removed", 0],
    [{}, { ...at("Scheduled"), ...WITH_VOLUME }, "Stopped", "Scheduled Stopped", 0],
    [{}, at("Unreachable"), "Running", "removed", 0],
    [{}, at("UnreachableInactive"), "Stopped", "removed", 0],
    [{}, { ...at("Unreachable"), ...WITH_VOLUME }, "Decommissioned", "removed", 0],
    [{}, { ...at("Unreachable"), ...WITH_VOLUME }, "Stopped", "Killing Stopped", 1],
    [ONE_WRITER, at("Unreachable"), "Running", "Unreachable Decommissioned", 0],
    [ONE_WRITER, { ...at("Unreachable"), ...WITH_VOLUME }, "Stopped", "Killing Stopped", 1],
    [ONE_WRITER, {}, "Running", "Killing Running", 1],
  ])("in %j of %j with the goal %s leaves it %s", (fields, instance, goal, expected, kills) => {
    const { core, add, get, take } = bareCore(fields);
    killInstance(core, add("a", instance), goal, UPDATE);
    const after = get("a");
    expect([
      after === undefined ? "removed" : `${after.condition} ${after.goal}`,
      take().kills.length,
    ]).toEqual([expected, kills]);
  });

  test("keeps each task's first reason, skips ended tasks, and drops a preemption notice", () => {
    const { core, add, get, take } = bareCore();
    const pod = add(
      "a",
      { notice: { since: 0, killAtMs: 1 } },
      {},
      { kill: { cause: "drain" } },
      { state: "TASK_FAILED" },
    );
    killInstance(core, pod, "Running", UPDATE, "v1");
    expect(core.actions.at(-1)).toMatchObject({ agentId: "h1", restart: { cpus: 0.1 } });
    expect(take().kills).toEqual(["a.c0.1 update", "a.c1.1 drain"]);
    expect([get("a")?.specVersion, get("a")?.since, get("a")?.notice, core.lastCallAt.get(pod.id)]).toEqual([
      "v1",
      NOW,
      undefined,
      NOW,
    ]);
    killTasks(core, add("b", { place: undefined } as never));
    expect(core.actions[0]).not.toHaveProperty("agentId");
    expect(take().kills).toEqual(["b.c0.1 framework"]);
    const idle = add("c", at("Scheduled"));
    killInstance(core, idle, "Running", UPDATE);
    expect(get("c")?.tasks).toEqual(idle.tasks);
  });

  test("after a shutdown delay does not count an earlier call", () => {
    const { core, add } = bareCore(DELAYED);
    core.lastCallAt.set(idOf("a"), 1);
    retireInstance(core, add("a"), UPDATE);
    expect(core.lastCallAt.size).toBe(0);
  });

  test("gives up the volumes only if it is a wipe, which does not wait for an unreachable writer", () => {
    const { core, add, get, take } = bareCore(ONE_WRITER);
    retireInstance(core, add("a", WITH_VOLUME), UPDATE);
    retireInstance(core, add("b"), UPDATE);
    wipeInstance(core, add("c", WITH_VOLUME), UPDATE);
    wipeInstance(core, add("d", at("Unreachable")), UPDATE);
    expect([..."abcd"].map((name) => get(name)?.goal)).toEqual([
      "Stopped",
      "Decommissioned",
      "Decommissioned",
      undefined,
    ]);
    expect(take().events).toEqual(["Gone"]);
  });

  test.each<[Record<string, string>, number]>([
    [{ TEPUI_SHUTDOWN_DELAY_SECONDS: "0", "traefik.enable": "true" }, 0],
    [{ a: "b", " Traefik.HTTP.routers.a.rule": "b" }, 5_000],
    [{ "traefik.enable": "true" }, 5_000],
    [{ "traefik.enable": " False ", "traefik.http.a": "b" }, 0],
    [{ "my.traefik.enable": "true", "traefik.tcp.a": "b" }, 0],
  ])("of an app with the labels %j waits %i ms for the load balancers", (labels, ms) => {
    expect([app({ labels }), pod({ labels }), undefined].map(shutdownDelayMs)).toEqual([ms, 0, 0]);
  });
});

describe("an instance whose tasks have ended", () => {
  test.each<[Fields, Partial<Instance>, Condition, boolean, string[], number]>([
    [{}, {}, "Failed", true, ["Failed", "Scheduled"], 1],
    [{}, {}, "Scheduled", true, ["Scheduled"], 1],
    [{}, at("Failed"), "Failed", true, ["Scheduled"], 1],
    [{}, { specVersion: "v0" }, "Failed", true, ["Failed", "Scheduled"], 0],
    [{}, { goal: "Decommissioned", outcome: "failed" }, "Failed", false, ["Failed"], 0],
    [{}, { goal: "Stopped" }, "Scheduled", false, ["Killed"], 0],
    [{}, at("Killed", "Stopped"), "Killed", false, [], 0],
    [{}, { goal: "Stopped", ...WITH_VOLUME }, "Killed", true, ["Killed", "Scheduled"], 0],
    [{}, { goal: "Stopped", outcome: "complete" }, "Finished", true, ["Finished", "Scheduled"], 0],
    [EVERY_AGENT, {}, "Failed", false, ["Failed"], 1],
    [EVERY_AGENT, { goal: "Stopped", outcome: "restarting" }, "Failed", true, ["Failed", "Scheduled"], 1],
  ])("of %j, as %j and %s, is kept: %s", (fields, instance, condition, isKept, events, offerRequests) => {
    const { core, add, get, take } = bareCore(fields);
    const ended = add("a", { isMoving: true, notice: { since: 0, killAtMs: 1 }, ...instance });
    core.lastCallAt.set(ended.id, 1);
    core.replacementAgents.set(ended.id, "h2");
    requeueOrRemove(core, ended, condition);
    const { isMoving: _, notice: _notice, ...rest } = ended;
    expect(get("a")).toEqual(isKept ? { ...rest, condition: "Scheduled", since: NOW } : undefined);
    expect(take()).toEqual({
      ...NOTHING,
      events,
      offerRequests,
      saved: [isKept ? "instance" : "no instance"],
      isDirty: true,
    });
    expect(core.lastCallAt.size + core.replacementAgents.size).toBe(0);
  });

  test.each<[Partial<Instance>, string | undefined]>([
    [WITH_VOLUME, "*"],
    [{ ...WITH_VOLUME, volumeRole: "old" }, "old"],
    [{ ...WITH_VOLUME, specVersion: "v0" }, undefined],
    [{}, undefined],
  ])("and is removed as %j leaves volumes to destroy in the role %s", (fields, role) => {
    const { core, add, take } = bareCore();
    core.lastCallAt.set(idOf("a"), 1);
    core.replacementAgents.set(idOf("a"), "h2");
    removeInstance(core, add("a", fields), "Gone");
    expect([...core.orphanedVolumes.values()]).toEqual(
      role === undefined ? [] : [{ role, untilMs: NOW + ORPHANED_VOLUMES_MS_MAX }],
    );
    expect([take().offerRequests, core.lastCallAt.size, core.replacementAgents.size]).toEqual([
      Number(role !== undefined),
      0,
      0,
    ]);
  });
});

test("an instance is as old as its oldest task, and has its version's grace period", () => {
  const { core, add } = bareCore({ taskKillGracePeriodSeconds: 2 });
  const tasks = [[{ startedAt: 3, stagedAt: 1 }, { startedAt: 4 }], [{ stagedAt: 2 }], [{}]];
  expect(tasks.map((each) => launchedAt(add("a", { since: 9 }, ...each)))).toEqual([3, 2, 9]);
  expect(launchedAt(add("a", { since: 9, tasks: {} }))).toBe(9);
  expect(["v2", "v0"].map((specVersion) => graceMsOf(core, add("a", { specVersion })))).toEqual([2_000, 0]);
});
