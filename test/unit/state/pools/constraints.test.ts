// A pool rents a machine only if the work then starts, and says what keeps each machine. With the real jobs and services.

import { describe, expect, test } from "vitest";
import { keepReasonsOf } from "../../../../src/explain/health/kept-machines.ts";
import { asId } from "../../../../src/kernel/ids.ts";
import { MINUTE, Scene } from "./scene.ts";

const FOREVER = Number.POSITIVE_INFINITY;

function keepReasons({ cluster: { state, now } }: Scene): readonly string[] {
  return [...keepReasonsOf(state, now).values()].map(({ kind, subject }) =>
    [kind, subject ?? []].flat().join(" "),
  );
}

function setQuota(scene: Scene, role: string, quota: object): void {
  const quotas = [{ role: asId<never>(role), quota: { guarantees: [], limits: [], ...quota } }];
  scene.submit({ kind: "update-quotas", quotas, force: true });
}

describe("a gang that needs the whole pool", () => {
  test.each([
    ["a job without a time limit", {}],
    ["a job with a long time limit", { timeLimitSeconds: 4 * 3_600 }],
  ])("rents nothing beside %s, and starts after it", async (_, run) => {
    const scene = new Scene();
    scene.job("long", run, 120 * MINUTE);
    await scene.run(3 * MINUTE);
    scene.job("wide", { cpus: 8, instances: 10, gang: true });
    await scene.run(110 * MINUTE);
    expect(scene.largest).toBe(1);
    await scene.run(15 * MINUTE);
    expect(scene.running()).toBe(10);
  });

  test("lets other work rent machines while a job never ends", async () => {
    const scene = new Scene();
    scene.job("endless", {}, FOREVER);
    await scene.run(3 * MINUTE);
    scene.job("wide", { cpus: 8, instances: 10, gang: true });
    await scene.run(20 * MINUTE);
    scene.job("small", { cpus: 8 }, 5 * MINUTE);
    await scene.run(15 * MINUTE);
    expect([scene.finished, scene.largest, scene.info().size]).toEqual([1, 2, 1]);
  });

  test.each([0, 1])(
    "and %i permanent agents starts despite a stream of jobs without time limits",
    async (own) => {
      const scene = new Scene({ max: 4 });
      if (own > 0) scene.world.addAgent("own", 8);
      for (let at = 0; at < 30 && !scene.started.has("wide"); at++) {
        scene.job(`small${at}`, { cpus: 4 }, 7 * MINUTE);
        if (at === 2) scene.job("wide", { cpus: 8, instances: 4 + own, gang: true });
        await scene.run(2 * MINUTE);
      }
      expect(scene.started).toContain("wide");
    },
  );
});

describe("the machines that a pool rents are all used", () => {
  test.each([
    ["a fixed host port", { portDefinitions: [{ port: 31_080 }], requirePorts: true }, 4],
    ["UNIQUE", { constraints: [["hostname", "UNIQUE"]] }, 4],
    ["MAX_PER", { constraints: [["hostname", "MAX_PER", "2"]] }, 2],
    ["GROUP_BY", { constraints: [["hostname", "GROUP_BY", "2"]] }, 2],
    ["CLUSTER", { constraints: [["hostname", "CLUSTER"]] }, 1],
    ["LIKE", { constraints: [["rack", "LIKE", "r[12]"]] }, 1],
    ["memory", { mem: 3_000 }, 2],
  ])("for a service with %s, also when it grows", async (_, app, size) => {
    const scene = new Scene({ attributes: { rack: "r1" } });
    for (const instances of [2, 4]) {
      const upgradeStrategy = { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 };
      scene.service("/a/web", { cpus: 1, instances, upgradeStrategy, ...app });
      await scene.run(6 * MINUTE);
      expect(scene.running()).toBe(instances);
    }
    expect(scene.largest).toBe(size);
  });

  test.each([
    ["UNIQUE", [["rack", "UNIQUE"]], 1],
    ["MAX_PER", [["rack", "MAX_PER", "2"]], 2],
    ["UNLIKE", [["rack", "UNLIKE", "r1"]], 0],
  ])("for a service that %s limits in the pool's rack", async (_, constraints, running) => {
    const scene = new Scene({ attributes: { rack: "r1" } });
    scene.service("/a/web", { cpus: 5, instances: 4, constraints });
    await scene.run(20 * MINUTE);
    expect([scene.running(), scene.largest]).toEqual([running, running]);
  });

  test("for a service at its quota whose machine is lost", async () => {
    const scene = new Scene();
    setQuota(scene, "a", { limits: [["cpus", 4_000]] });
    scene.service("/a/web", { cpus: 4 });
    await scene.run(3 * MINUTE);
    scene.submit({ kind: "mark-agent-gone", agentId: scene.agentId() });
    await scene.run(3 * MINUTE);
    expect(scene.running()).toBe(1);
  });

  test.each([
    ["job", true, 10, [1, 1]],
    ["job", false, 10, [1, 2]],
    ["job", false, 1, [0, 0]],
    ["service", true, 10, [1, 2]],
    ["service", false, 10, [1, 2]],
    ["service", true, 1, [0, 0]],
  ])(
    "for a %s beside another role's guarantee, with preemption %s and a maximum of %i",
    async (kind, preemption, max, expected) => {
      const scene = new Scene({ max });
      scene.submit({ kind: "set-policy", policy: { ...scene.cluster.state.policy, preemption } });
      setQuota(scene, "b", { guarantees: [["cpus", 6_000]] });
      if (kind === "job") scene.job("work", { cpus: 4 });
      else scene.service("/a/web", { cpus: 4 });
      await scene.run(3 * MINUTE);
      expect([scene.running(), scene.largest]).toEqual(expected);
    },
  );

  test("for a job behind a hold on a permanent agent", async () => {
    const scene = new Scene();
    scene.world.addAgent("own", 16);
    scene.job("first", { cpus: 8, timeLimitSeconds: 3_600 }, 50 * MINUTE);
    await scene.run(MINUTE);
    scene.job("large", { cpus: 16 });
    await scene.run(MINUTE);
    scene.job("small", { cpus: 4 });
    await scene.run(3 * MINUTE);
    expect([[...scene.started], scene.largest]).toEqual([["first", "small"], 1]);
  });
});

describe("what keeps a machine", () => {
  test.each([
    ["no-room /a/web", {}, false],
    ["no-room /a/web", { constraints: [["tepui.pool", "IS", "batch"]] }, true],
    ["fixed-task /a/web", { labels: { TEPUI_HANDOVER_SECONDS: "0" } }, true],
    [
      "volume a/data",
      { container: { type: "MESOS", volumes: [{ name: "data", containerPath: "data" }] } },
      true,
    ],
  ])("%s, for a service with %j", async (expected, app, hasOwnAgent) => {
    const scene = new Scene();
    scene.service("/a/web", { cpus: 1, ...app });
    await scene.run(5 * MINUTE);
    if (hasOwnAgent) scene.world.addAgent("own", 16);
    await scene.run(30 * MINUTE);
    expect(keepReasons(scene)).toEqual([expected]);
  });

  test("its job, the minimum, its idle time, and an operator", async () => {
    const scene = new Scene({ idleMs: 10 * MINUTE });
    scene.job("once", {}, 5 * MINUTE);
    await scene.run(3 * MINUTE);
    expect(keepReasons(scene)).toEqual([expect.stringMatching(/^jobs .*once/)]);
    await scene.run(5 * MINUTE);
    expect(keepReasons(scene)).toEqual(["idle-time"]);
    scene.put({ min: 1 });
    await scene.run(MINUTE);
    expect(keepReasons(scene)).toEqual(["minimum"]);
    scene.submit({ kind: "deactivate-agent", agentId: scene.agentId() });
    expect(keepReasons(scene)).toEqual(["operator"]);
  });
});
