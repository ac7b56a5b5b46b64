// The members of a service get a machine each, and a service on every agent gets its room on each new machine.
// Guards: data.

import { describe, expect, test } from "vitest";
import { workloadOfTask } from "../../../../simulations/worlds/queue/world.ts";
import { keepReasonsOf } from "../../../../src/explain/health/kept-machines.ts";
import { diagnoseByName } from "../../../../src/history/views/diagnoses.ts";
import { liveTasksOn } from "../../../../src/state/drains/queries.ts";
import { QuickCloud } from "../../../../src/testkit/quick/cloud.ts";
import { MINUTE, Scene } from "./scene.ts";

const MEMBERS = { cpus: 1, instances: 3, labels: { TEPUI_MEMBERS: "true" } };
const VOLUME = { container: { type: "MESOS", volumes: [{ name: "data", containerPath: "data" }] } };
const DAEMON = { cpus: 1, labels: { TEPUI_EVERY_AGENT: "true" } };

/** Its machines join 40 s apart, so that the first could take all work. */
function staggered(settings: ConstructorParameters<typeof Scene>[0] = {}): Scene {
  const scene = new Scene(settings, "no cloud");
  let boots = 0;
  scene.cloud = new QuickCloud(scene.cluster, scene.world.fleet, () => 60_000 + 40_000 * (boots++ % 4));
  return scene;
}

/** The number of the workload's tasks on each agent, the largest first. */
function perAgent({ cluster: { state } }: Scene, workload: string): readonly number[] {
  return [...state.agents.values()]
    .map((agent) => liveTasksOn(state, agent).filter(({ id }) => workloadOfTask(id) === workload).length)
    .sort((a, b) => b - a);
}

function diagnosisOf({ cluster: { state } }: Scene, id: string) {
  return diagnoseByName(state, id, String, state.wall)[0];
}

describe.each([
  ["named volumes", VOLUME],
  ["no volumes", {}],
])("members with %s", (_, fields) => {
  test.each([
    [3, 10, 0, [1, 1, 1]],
    [5, 10, 0, [1, 1, 1, 1, 1]],
    [3, 3, 0, [1, 1, 1]],
    [3, 10, 1, [1, 1, 1]],
    [3, 2, 0, [2, 1]],
    [3, 1, 1, [2, 1]],
  ])("%i, with a maximum of %i and %i permanent agents, run as %j", async (instances, max, own, expected) => {
    const scene = staggered({ max });
    if (own > 0) scene.world.addAgent("own", 16);
    scene.service("/a/db", { ...MEMBERS, ...fields, instances });
    await scene.run(5 * MINUTE);
    expect(perAgent(scene, "/a/db")).toEqual(expected);
    await scene.run(60 * MINUTE);
    expect([perAgent(scene, "/a/db"), scene.largest]).toEqual([expected, expected.length - own]);
  });
});

describe("members", () => {
  test("wait for their machines, and why says so", async () => {
    const scene = staggered();
    scene.world.addAgent("own", 16);
    scene.service("/a/db", { ...MEMBERS, ...VOLUME });
    await scene.run(30_000);
    expect(diagnosisOf(scene, "/a/db")?.causes[0]?.text).toContain("of pool batch");
  });

  test("share an agent at once if no pool's machines could run them", async () => {
    const scene = staggered({ isEphemeral: true });
    scene.world.addAgent("own", 16);
    scene.service("/a/db", { ...MEMBERS, ...VOLUME });
    await scene.run(15_000);
    expect([perAgent(scene, "/a/db"), scene.largest]).toEqual([[3], 0]);
  });

  test.each([
    [["rack", "UNIQUE"], [1]],
    [
      ["rack", "MAX_PER", "2"],
      [1, 1],
    ],
    [
      ["rack", "CLUSTER"],
      [1, 1, 1],
    ],
    [["hostname", "CLUSTER"], [3]],
  ])("with %j in one rack rent only the machines for %j", async (constraint, expected) => {
    const scene = staggered({ attributes: { rack: "r1" } });
    scene.service("/a/db", { ...MEMBERS, ...VOLUME, constraints: [constraint] });
    await scene.run(10 * MINUTE);
    expect([perAgent(scene, "/a/db"), scene.largest]).toEqual([expected, expected.length]);
  });

  test("are not gathered on a permanent agent", async () => {
    const scene = staggered();
    scene.service("/a/db", MEMBERS);
    await scene.run(5 * MINUTE);
    scene.world.addAgent("own", 16);
    await scene.run(60 * MINUTE);
    const kinds = [...keepReasonsOf(scene.cluster.state, scene.cluster.now).values()].map(({ kind }) => kind);
    expect([perAgent(scene, "/a/db"), kinds]).toEqual([
      [1, 1, 1],
      ["spread", "spread"],
    ]);
  });

  test("that the maximum has put on one machine are a problem", async () => {
    const scene = staggered({ max: 1 });
    scene.service("/a/db", { ...MEMBERS, ...VOLUME });
    await scene.run(5 * MINUTE);
    expect(diagnosisOf(scene, "/a/db")?.notSpread).toMatch(/^3 of 3 members .* --min 3 --max 3/);
  });
});

test("shrinking leaves a service in each of its zones", async () => {
  const scene = new Scene({ min: 2, attributes: { zone: "x" } });
  const { state } = scene.cluster;
  Object.assign(state, { leader: { ...state.leader, domain: { region: "home", zone: "x" } } });
  scene.put({ name: "other", min: 1, order: 1, attributes: { zone: "y" } });
  await scene.run(3 * MINUTE);
  scene.service("/a/web", { cpus: 1, instances: 3 });
  await scene.run(MINUTE);
  scene.put({ min: 0, attributes: { zone: "x" } });
  scene.put({ name: "other", min: 0, attributes: { zone: "y" } });
  await scene.run(60 * MINUTE);
  expect([scene.info().size, scene.info("other").size, scene.running()]).toEqual([1, 1, 3]);
});

describe("a service on every agent", () => {
  test.each([
    ["small jobs", { cpus: 1, instances: 28 }, 4],
    ["jobs that fill the rest", { cpus: 7, mem: 8_064, instances: 4 }, 4],
    ["jobs that would fill a machine in pairs", { cpus: 4, instances: 4 }, 4],
    ["a gang", { cpus: 2, instances: 12, gang: true }, 4],
    ["jobs that do not fit beside it", { cpus: 8, instances: 4 }, 0],
  ])("starts on each machine that is rented for %s", async (_, run, size) => {
    const scene = staggered();
    scene.service("/a/proxy", DAEMON);
    await scene.run(1_000);
    scene.job("burst", run);
    await scene.run(4 * MINUTE);
    expect([perAgent(scene, "/a/proxy"), scene.largest]).toEqual([Array(size).fill(1), size]);
    expect(scene.running()).toBe(size && size + run.instances);
    expect(scene.cluster.state.preemption.restartHolds.size).toBe(0);
  });

  test.each([
    ["its constraint excludes", { constraints: [["rack", "IS", "r1"]] }, 8_000],
    ["its quota does not allow", {}, 500],
  ])("takes no room on a machine that %s", async (_, fields, cpus) => {
    const scene = staggered();
    const quota = { guarantees: [], limits: [["cpus", cpus]] } as const;
    scene.submit({ kind: "update-quotas", quotas: [{ role: "b" as never, quota }], force: true });
    scene.service("/b/proxy", { ...DAEMON, role: "b", ...fields });
    scene.job("whole", { cpus: 8 });
    await scene.run(90_000);
    expect([...scene.started]).toEqual(["whole"]);
  });
});
