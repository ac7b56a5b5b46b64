// The frameworks declare who created each task's workload, also after they have restarted.
import { expect, test } from "vitest";
import { labelTextsOf } from "../../../src/contract/labels.ts";
import type { TaskInfo } from "../../../src/contract/types.ts";
import { podTaskOf } from "../../../src/frameworks/kubernetes/core/task-info.ts";
import { CREATOR_ANNOTATION } from "../../../src/frameworks/kubernetes/model.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { CREATOR_LABEL } from "../../../src/kernel/declarations/workload.ts";
import { JobsWorld, job, schedule } from "./jobs/world.ts";
import { Rig } from "./kubernetes/core/rig.ts";
import { World } from "./services/core/world.ts";
import { app } from "./services/placement/samples.ts";

const by = (principal: string) => ({ principal, action: "changed", about: [] });

function creatorsOf(tasks: Iterable<{ readonly info: TaskInfo }>): readonly (string | undefined)[] {
  return [...tasks].map(({ info }) => labelTextsOf(info)[CREATOR_LABEL]);
}

test("a run counts toward the user who started it, and a scheduled run toward the job's creator", async () => {
  const world = new JobsWorld();
  const jobs = assertDefined(world.jobs, "the jobs");
  const definition = job("report", { schedules: [schedule("* * * * *")] });
  void jobs.onBehalfOf(by("kim"), () => jobs.define(definition, "create"));
  void jobs.onBehalfOf(by("lee"), () => jobs.define(definition, "replace"));
  void jobs.onBehalfOf(by("sam"), () => jobs.start("report"));
  await world.advance(20);
  world.crash();
  world.start();
  await world.advance(50);
  expect([...world.tasks.values()].map(({ request }) => request.createdBy)).toEqual(["sam", "kim"]);
});

test("a service stays its creator's, whoever changes it and whatever its labels say", async () => {
  const world = new World();
  const deploy = async (user: string | null, overrides: Parameters<typeof app>[0], id = "/web") => {
    const change = () =>
      world.change({ [id]: app({ id, labels: { [CREATOR_LABEL]: "boss" }, ...overrides }) });
    await (user === null ? change() : world.services.onBehalfOf?.(by(user), change));
    await world.settle();
    return creatorsOf(world.cluster.alive().filter(({ info }) => info.name === id.slice(1)));
  };
  expect(await deploy("kim", { instances: 1 })).toEqual(["kim"]);
  world.kill();
  world.start();
  expect(await deploy("lee", { instances: 2, cmd: "new" })).toEqual(["kim", "kim"]);
  await deploy(null, { instances: 1 }, "/old");
  expect(await deploy("lee", { instances: 2 }, "/old")).toEqual([undefined, undefined]);
  expect(await deploy("sam", { instances: 1, cmd: "new" }, "/old")).toEqual(["sam"]);
});

test("a pod counts toward the user in its annotation, and all else toward the cluster's creator", async () => {
  const rig = new Rig({ a: 16 }, { createdBy: "kim" });
  await rig.run(6_000);
  rig.createPod("operator", "1");
  await rig.run(8_000);
  expect(creatorsOf(rig.cluster.alive())).toEqual(["kim", "kim", "kim"]);
  const pod = assertDefined(rig.pods.get("operator"), "the pod");
  const annotated = { ...pod, metadata: { ...pod.metadata, annotations: { [CREATOR_ANNOTATION]: "lee" } } };
  const launch = { id: "t", pod: annotated, limits: { cpus: 1, mem: 1 }, resources: [], volumes: [] };
  const info = podTaskOf(
    { spec: { name: "k", role: "*", createdBy: "kim" } } as never,
    { info: { data: "" } } as never,
    launch,
  );
  expect(creatorsOf([{ info }])).toEqual(["lee"]);
});
