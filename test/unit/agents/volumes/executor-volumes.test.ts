// Persistent volumes of custom executors: the first task's are mounted at launch, and later tasks' are attached before
// delivery.
import { expect, test } from "vitest";
import type { Agent, ExecutorStream } from "../../../../src/agents/agent-types.ts";
import type { ToAgent } from "../../../../src/contract/agent-protocol.ts";
import type { ContainerInfo, ExecutorEvent, Resource } from "../../../../src/contract/types.ts";
import type { AgentVolume } from "../../../../src/kernel/volumes/agent-volume.ts";
import { executorInfo, FRAMEWORK, Rig, runInExecutor } from "../rig/rig.ts";

const EXECUTOR = "e";
const ids = { framework_id: { value: FRAMEWORK }, executor_id: { value: EXECUTOR } };

function frame(...volumes: readonly string[]): ToAgent {
  const rows = volumes.map((id, at): AgentVolume => ({ role: "dev", id, since: at + 1, source: null }));
  return { kind: "volumes", registration: "cluster-S0 1", asOf: 1_000, volumes: rows };
}

function use(id: string, containerPath = id): Resource {
  return {
    name: "disk",
    type: "SCALAR",
    scalar: { value: 64 },
    reservations: [{ type: "DYNAMIC", role: "dev" }],
    disk: { persistence: { id }, volume: { container_path: containerPath, mode: "RW" } },
  };
}

const dir = (id: string) => `volumes/roles/dev/${id}`;

class World {
  readonly rig = new Rig();
  readonly events: ExecutorEvent[] = [];
  #agent: Agent | null = null;

  async start(): Promise<void> {
    this.#agent = await this.rig.startAgent();
  }

  async sendVolumes(...volumes: readonly string[]): Promise<void> {
    this.rig.master.send(frame(...volumes));
    await this.rig.clock.advance(20);
  }

  async run(taskId: string, uses: readonly Resource[], container?: ContainerInfo): Promise<void> {
    const executor = executorInfo(EXECUTOR, {
      resources: [use("own")],
      ...(container === undefined ? {} : { container }),
    });
    const run = runInExecutor(taskId, executor);
    await this.rig.run({ ...run, task: { ...run.task, resources: uses } });
  }

  async subscribe(): Promise<void> {
    const stream: ExecutorStream = {
      id: `stream-${this.events.length}`,
      send: (event) => void this.events.push(event),
      close: () => undefined,
    };
    await this.#agent?.executors.call({ ...ids, type: "SUBSCRIBE", subscribe: {} }, stream);
    await this.rig.clock.advance(20);
  }

  launched(): readonly (string | undefined)[] {
    return this.events
      .filter(({ type }) => type === "LAUNCH")
      .map(({ launch }) => launch?.task.task_id.value);
  }

  last(taskId: string) {
    return this.rig.master.statuses(taskId).at(-1);
  }
}

async function startWorld(...volumes: readonly string[]): Promise<World> {
  const world = new World();
  await world.start();
  await world.sendVolumes(...volumes);
  return world;
}

test("mounts the executor's and its first task's volumes, and releases the task's when it terminates", async () => {
  const world = await startWorld("own", "v1");
  await world.run("t1", [use("v1")]);
  const [spec] = world.rig.machine.launched;
  expect(spec?.volumes?.map(({ target }) => target)).toEqual(["own", "v1"]);
  await world.sendVolumes("own");
  expect(world.rig.volumes.dirs.has(dir("v1"))).toBe(true);
  world.rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "t1" });
  await world.rig.clock.advance(50);
  expect([...world.rig.volumes.dirs.keys()]).toEqual([dir("own")]);
});

test("keeps a task's volume until the executor exits, even after the framework is removed", async () => {
  const world = await startWorld("own", "v1");
  await world.run("t1", [use("v1")]);
  world.rig.master.send({ kind: "shutdown-framework", frameworkId: FRAMEWORK });
  await world.sendVolumes();
  expect([...world.rig.volumes.dirs.keys()].sort()).toEqual([dir("own"), dir("v1")]);
  await world.rig.clock.advance(60_000);
  expect(world.rig.machine.running()).toEqual([]);
  expect(world.rig.volumes.dirs.size).toBe(0);
});

test("attaches a later task's volumes to a running executor before delivering the task", async () => {
  const world = await startWorld("own", "v1");
  await world.run("t1", []);
  await world.subscribe();
  await world.run("t2", [use("v1")]);
  expect(world.rig.machine.attached.map(({ target }) => target)).toEqual(["v1"]);
  expect(world.launched()).toEqual(["t1", "t2"]);
});

test("delays the task until its volume is created", async () => {
  const world = await startWorld("own");
  await world.run("t1", []);
  await world.subscribe();
  let release: () => void = () => undefined;
  world.rig.volumes.gate = new Promise((resolve) => {
    release = resolve;
  });
  await world.sendVolumes("own", "v1");
  await world.run("t2", [use("v1")]);
  expect(world.launched()).toEqual(["t1"]);
  release();
  await world.rig.clock.advance(20);
  expect(world.launched()).toEqual(["t1", "t2"]);
});

test("fails the task, not the executor, if a volume cannot be attached or created", async () => {
  const world = await startWorld("own", "v1");
  await world.run("t1", []);
  await world.subscribe();
  world.rig.machine.attachFailure = "the disk is gone";
  await world.run("t2", [use("v1")]);
  world.rig.volumes.failure = "ENOSPC";
  await world.sendVolumes("own", "v1", "v2");
  await world.run("t3", [use("v2")]);
  for (const [taskId, message] of [
    ["t2", "the disk is gone"],
    ["t3", "ENOSPC"],
  ] as const) {
    expect(world.last(taskId)).toMatchObject({
      state: "TASK_FAILED",
      reason: "REASON_CONTAINER_UPDATE_FAILED",
      message,
    });
  }
  expect(world.launched()).toEqual(["t1"]);
  expect(world.rig.machine.running()).toHaveLength(1);
});

test("resumes the attachment after an agent restart", async () => {
  const world = await startWorld("own", "v1");
  await world.run("t1", []);
  await world.run("t2", [use("v1")]);
  expect(world.rig.machine.attached).toEqual([]);
  world.rig.kill();
  await world.start();
  await world.subscribe();
  expect(world.rig.machine.attached.map(({ target }) => target)).toEqual(["v1"]);
  expect(world.launched()).toEqual(["t1", "t2"]);
});

test("rejects a volume that conflicts with one in use, also in a running executor with an image", async () => {
  const world = await startWorld("own", "v1", "v2");
  await world.run("t1", [use("v1", "data")]);
  await world.run("t2", [use("v2", "data")]);
  await world.run("t3", [use("v2", "own/x")]);
  for (const taskId of ["t2", "t3"]) {
    expect(world.last(taskId)).toMatchObject({ state: "TASK_ERROR", reason: "REASON_TASK_INVALID" });
  }
  await world.run("t4", [use("v1", "data")]);
  expect(world.rig.master.states("t4")).toEqual([]);
});

test("rejects a task that would add volumes to a running executor with an image", async () => {
  const world = new World();
  const rig = new Rig({ runtime: "containerd" });
  Object.assign(world, { rig });
  await world.start();
  await world.sendVolumes("own", "v1");
  const image: ContainerInfo = {
    type: "MESOS",
    mesos: { image: { type: "DOCKER", docker: { name: "busybox" } } },
  };
  await world.run("t1", [], image);
  await world.run("t2", [use("v1")], image);
  expect(world.last("t2")).toMatchObject({
    state: "TASK_ERROR",
    reason: "REASON_TASK_INVALID",
    message: expect.stringContaining('"v1"'),
  });
});
