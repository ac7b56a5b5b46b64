import { expect, test } from "vitest";
import type { ExecutorEvent, Resource, TaskInfo } from "../../../../src/contract/types.ts";
import { executorInfo, FRAMEWORK, framework, Rig, runCommand, runInExecutor } from "../rig/rig.ts";

const gpus = (value: number): Resource => ({ name: "gpus", type: "SCALAR", scalar: { value } });
const image = { type: "DOCKER", docker: { image: "app" } } as const;
const withGpus = (value: number): Partial<TaskInfo> => ({ container: image, resources: [gpus(value)] });

test("assigns whole GPUs to a task until it terminates, also across an agent restart", async () => {
  const rig = new Rig({ runtime: "containerd", settings: { gpus: ["gpu=0", "gpu=1", "gpu=2"] } });
  await rig.startAgent();
  const held = () => rig.machine.launched.map(({ gpus: held }) => held?.devices);
  await rig.run(runCommand("a", "run", withGpus(2)));
  await rig.run(runCommand("b", "run", withGpus(0)));
  await rig.startAgent();
  await rig.run(runCommand("c", "run", withGpus(1)));
  expect(held()).toEqual([["gpu=0", "gpu=1"], undefined, ["gpu=2"]]);
  const [first] = rig.machine.launched;
  if (first !== undefined) rig.machine.exit(first.id, 0);
  await rig.clock.advance(100);
  await rig.run(runCommand("d", "run", withGpus(1)));
  expect(held().at(-1)).toEqual(["gpu=0"]);
});

test("gives an executor its live tasks' GPUs, attaching a later task's before delivery", async () => {
  const rig = new Rig({ runtime: "containerd", settings: { gpus: ["gpu=0", "gpu=1", "gpu=2"] } });
  const agent = await rig.startAgent();
  const executor = executorInfo("e", { container: image });
  const capabilities = [{ type: "GPU_RESOURCES" } as const];
  const run = async (id: string, count: number) => {
    const frame = runInExecutor(id, executor);
    const task = { ...frame.task, resources: [gpus(count)] };
    await rig.run({ ...frame, framework: { ...framework, capabilities }, task });
  };
  await run("a", 1);
  expect(rig.machine.launched[0]?.gpus).toMatchObject({ devices: ["gpu=0"], possible: { length: 3 } });
  const events: (number | string)[] = [];
  const send = ({ launch }: ExecutorEvent) => {
    if (launch !== undefined) events.push(launch.task.task_id.value, rig.machine.gpuUpdates.length);
  };
  const ids = { framework_id: { value: FRAMEWORK }, executor_id: { value: "e" } };
  const stream = { id: "stream", send, close: () => undefined };
  await agent.executors.call({ ...ids, type: "SUBSCRIBE", subscribe: {} }, stream);
  await run("b", 2);
  expect(rig.machine.gpuUpdates.at(-1)).toEqual(["gpu=0", "gpu=1", "gpu=2"]);
  expect(events).toEqual(["a", 0, "b", expect.any(Number)]);
  expect(events.at(-1)).toBeGreaterThan(0);
  const status = { task_id: { value: "b" }, state: "TASK_FINISHED", source: "SOURCE_EXECUTOR" } as const;
  const update = { status: { ...status, uuid: new Uint8Array(16).fill(1) } };
  await agent.executors.call({ ...ids, type: "UPDATE", update }, null);
  await rig.clock.advance(20);
  expect(rig.machine.gpuUpdates.at(-1)).toEqual(["gpu=0"]);
  await rig.run(runCommand("c", "run", withGpus(2)));
  expect(rig.machine.launched.at(-1)?.gpus?.devices).toEqual(["gpu=1", "gpu=2"]);
});

test.each([
  [
    ["nvidia.com/gpu=0", "nvidia.com/gpu=1", "nvidia.com/gpu=GPU-ab"],
    ["0,1", "GPU-ab"],
  ],
  [[], ["0,1", "2"]],
])("tells a plain process its GPUs, with the CDI devices %j", async (devices, visible) => {
  const info = { hostname: "h", resources: [gpus(3)] };
  const rig = new Rig({ settings: { gpus: devices, info } });
  await rig.startAgent();
  for (const count of [2, 1]) await rig.run(runCommand(`t${count}`, "run", { resources: [gpus(count)] }));
  expect(rig.machine.launched.map(({ environment }) => environment.CUDA_VISIBLE_DEVICES)).toEqual(visible);
});

test("assigns GPUs task by task in an executor that runs its own containers, also across a restart", async () => {
  const rig = new Rig({ runtime: "containerd", settings: { gpus: ["gpu=0", "gpu=1", "gpu=2"] } });
  const agent = await rig.startAgent();
  const executor = executorInfo("e", {
    labels: { labels: [{ key: "TEPUI_DELEGATE_CGROUP", value: "true" }] },
  });
  const labels = { labels: [{ key: "TEPUI_TASK_GPUS", value: "gpu=2" }] };
  for (const id of ["a", "b"]) {
    const frame = runInExecutor(id, executor);
    await rig.run({ ...frame, task: { ...frame.task, labels, resources: [gpus(1)] } });
  }
  expect(rig.machine.launched[0]?.environment.TEPUI_AGENT_GPUS).toContain('["gpu=0","gpu=1","gpu=2"]');
  const assigned: unknown[] = [];
  const send = ({ launch }: ExecutorEvent) => {
    for (const { value } of launch?.task.labels?.labels ?? []) assigned.push(value);
  };
  const ids = { framework_id: { value: FRAMEWORK }, executor_id: { value: "e" } };
  await agent.executors.call({ ...ids, type: "SUBSCRIBE", subscribe: {} }, { id: "s", send, close() {} });
  const status = { task_id: { value: "a" }, state: "TASK_FINISHED", source: "SOURCE_EXECUTOR" } as const;
  const update = { status: { ...status, uuid: new Uint8Array(16).fill(1) } };
  await agent.executors.call({ ...ids, type: "UPDATE", update }, null);
  await rig.clock.advance(20);
  expect(assigned).toEqual(["gpu=0", "gpu=1"]);
  await rig.startAgent();
  await rig.run(runCommand("c", "run", withGpus(2)));
  expect(rig.machine.launched.at(-1)?.gpus?.devices).toEqual(["gpu=0", "gpu=2"]);
});
