import { describe, expect, test } from "vitest";
import { DOCKER_CONTAINERS_MAX } from "../../../../../src/frameworks/docker/core/limits.ts";
import { explainWait } from "../../../../../src/frameworks/docker/core/operations.ts";
import { overdueStartHandler } from "../../../../../src/frameworks/docker/lifecycle/overdue-starts.ts";
import { DockerWorld } from "./world.ts";

async function newWorld(agents = 3): Promise<DockerWorld> {
  const world = new DockerWorld({ agents });
  await world.advance(100);
  return world;
}

const names = (count: number) => Array.from({ length: count }, (_, at) => `c${at}`);

describe("placement", () => {
  test("concurrent starts are launched in one batch and spread evenly", async () => {
    const world = await newWorld();
    for (const id of names(51)) void world.run(id);
    await world.advance(200);
    const accepts = world.cluster.calls.filter((call) => call.kind === "accept");
    expect(accepts.map(({ operations }) => operations[0]?.launch?.task_infos?.length)).toEqual([17, 17, 17]);
    expect(world.ran).toHaveLength(51);
  });

  test("the containers of a Compose service get an agent each, even if one agent is busier", async () => {
    const world = await newWorld();
    for (const id of ["x", "y", "z"]) void world.run(id, { volumes: ["shared"] });
    await world.advance(2_000);
    const labels = { "com.docker.compose.project": "app", "com.docker.compose.service": "worker" };
    for (const id of names(3)) void world.run(id, { labels });
    await world.advance(2_000);
    expect(
      names(3)
        .flatMap((id) => world.runsOf(id))
        .sort(),
    ).toEqual(["a1", "a2", "a3"]);
  });

  test("sequential starts do not wait for the allocation interval, and no offer is held", async () => {
    const world = await newWorld();
    for (const [at, id] of names(6).entries()) {
      void world.run(id, { namespace: at % 2 === 0 ? "" : "shop" });
      await world.advance(130);
      expect(world.get(id)?.status).toBe("running");
    }
    expect([world.cluster.state.offers.size, world.cluster.revivedRoles.length]).toEqual([0, 0]);
  });

  test("a container that fits nowhere does not delay one in another namespace, and becomes overdue", async () => {
    const world = await newWorld();
    const big = world.run("big", { slots: 41 });
    void world.run("small", { namespace: "shop" });
    await world.advance(200);
    expect([world.get("small")?.status, world.overdue]).toEqual(["running", []]);
    await world.advance(3_000);
    expect(world.overdue[0]).toMatchObject({ id: "big", wasRejected: true });
    void world.core.request("big", (step, each) => explainWait(step, each, "too large"));
    await world.advance(100);
    expect(await (await big).outcome).toEqual({ kind: "failed", status: 500, message: "too large" });
    expect(world.get("big")).toMatchObject({ status: "created", exitCode: 128, error: "too large" });
    expect(world.cluster.revivedRoles.length).toBe(0);
  });

  test("a start at a quota limit waits with the reason until it fits", async () => {
    const world = await newWorld(1);
    void world.run("first", { slots: 40 });
    await world.advance(200);
    const second = world.run("second");
    for (const lacksRoom of [true, false]) {
      await world.advance(10_000);
      const handle = overdueStartHandler(world.core, async () => ({ reason: "at the limit", lacksRoom }));
      for (const overdue of world.overdue.splice(0)) void handle(overdue);
      await world.advance(100);
      expect(world.get("second")).toMatchObject({ goal: "start", error: "waiting: at the limit" });
    }
    void world.stop("first");
    await world.advance(3_000);
    expect([await (await second).outcome, world.get("second")?.error]).toEqual([{ kind: "started" }, ""]);
  });

  test("a start that the masters refuse at a limit of its namespace is repeated", async () => {
    const world = await newWorld(1);
    const { onLaunch } = world.cluster;
    const refusal = { reason: "REASON_CONTAINER_LIMITATION", message: "too many tasks" } as const;
    world.cluster.onLaunch = ({ id }) => world.cluster.setTaskState(id, "TASK_ERROR", refusal);
    const started = world.run("web");
    await world.advance(1_000);
    expect(world.get("web")).toMatchObject({ goal: "start", error: "waiting: too many tasks", launches: 1 });
    world.cluster.onLaunch = onLaunch;
    await world.advance(6_000);
    expect(await (await started).outcome).toEqual({ kind: "started" });
  });

  test("a start whose GPU was withdrawn waits for another", async () => {
    const world = await newWorld(1);
    const { onLaunch } = world.cluster;
    const labels = { labels: [{ key: "tepui.launch.failure", value: "gpu-unavailable" }] };
    world.cluster.onLaunch = ({ id }) => world.cluster.setTaskState(id, "TASK_DROPPED", { labels });
    const started = world.run("web");
    await world.advance(30_000);
    world.cluster.onLaunch = onLaunch;
    await world.advance(3_000);
    expect(await (await started).outcome).toEqual({ kind: "started" });
  });

  test("a layer draws every later start to its agent", async () => {
    const world = await newWorld();
    void world.create("web", { runMs: 10 });
    void world.createLayer("web");
    await world.advance(200);
    expect([world.get("web")?.status, world.ran, [...world.layers]]).toEqual(["created", [], ["a1/web"]]);
    world.cluster.createVolume("data", "a1");
    void world.run("other", { volumes: ["data"] });
    await world.advance(200);
    void world.start("web");
    await world.advance(200);
    expect([world.runsOf("other"), world.runsOf("web")]).toEqual([["a1"], ["a1"]]);
  });

  test("a new volume goes to the agent that a container which shares it will need", async () => {
    const world = await newWorld();
    world.cluster.createVolume("data", "a3");
    void world.create("db", { volumes: ["data", "socket"] });
    void world.create("web", { volumes: ["socket", "static"] });
    void world.run("proxy", { volumes: ["static"] });
    await world.advance(200);
    expect(world.runsOf("proxy")).toEqual(["a3"]);
  });

  test("stopped containers add no writes to a run, and no calls to a failover", async () => {
    const world = await newWorld();
    for (const id of names(1_000)) void world.create(id);
    await world.advance(200);
    world.failOverFramework();
    await world.advance(200);
    expect([world.core.state.checks.size, world.core.demand()]).toEqual([0, []]);
    expect(world.cluster.calls.flatMap((call) => (call.kind === "reconcile" ? call.tasks : []))).toEqual([]);
  });

  test("a namespace has at most DOCKER_CONTAINERS_MAX containers", async () => {
    const world = await newWorld();
    void world.create("first");
    const { containers } = world.core.state;
    const [first] = containers.all();
    for (const id of names(DOCKER_CONTAINERS_MAX - 2)) if (first) containers.set({ ...first, id, name: id });
    const created = [world.create("last"), world.create("extra")];
    const elsewhere = world.create("other", { namespace: "shop" });
    await world.advance(100);
    expect(await Promise.all([...created, elsewhere])).toMatchObject(["done", { status: 409 }, "done"]);
  });
});

describe("exits", () => {
  test("events come in Docker's order", async () => {
    const world = await newWorld();
    void world.run("web", { autoRemove: true });
    for (const cause of ["restart", "stop"] as const) {
      await world.advance(200);
      void world.stop("web", cause);
    }
    await world.advance(200);
    const stop = "kill kill stop die";
    expect(world.events.join(" ").replaceAll(" web", "")).toBe(`create start ${stop} start ${stop} destroy`);
    expect([[...world.store.keys()], [...world.layers]]).toEqual([["framework"], []]);
  });

  test.each([
    ['(command-not-found): cannot run "x" in the image: executable file not found in $PATH', 400, 127],
    ['(command-not-found): cannot run "/etc" in the image: permission denied', 400, 126],
    ["(unknown-user): no such user", 500, 128],
  ])("a launch that fails with %s is not restarted", async (detail, status, exitCode) => {
    const world = await newWorld();
    const start = world.run("web", { restart: "always", failure: `Failed to launch container ${detail}` });
    await world.advance(1_000);
    expect(await (await start).outcome).toMatchObject({ kind: "failed", status });
    expect(world.get("web")).toMatchObject({ status: "created", exitCode, launches: 1, runs: [] });
  });

  test("on-failure stops after its retries, and always backs off", async () => {
    const world = await newWorld();
    void world.run("limited", { restart: "on-failure", retries: 2, runMs: 0, exitCode: 3 });
    void world.run("succeeds", { restart: "on-failure", runMs: 0 });
    void world.run("forever", { restart: "always", runMs: 0 });
    await world.advance(20_000);
    expect(world.get("limited")).toMatchObject({ status: "exited", exitCode: 3, restartCount: 2 });
    expect(["limited", "succeeds", "forever"].map((id) => world.runsOf(id).length)).toEqual([3, 1, 8]);
    expect(["limited", "succeeds", "forever"].map((id) => world.get(id)?.skips?.[0]?.reason)).toEqual([
      "retries-exhausted",
      undefined,
      undefined,
    ]);
    expect(world.get("forever")).toMatchObject({ status: "restarting", restartDelayMs: 12_800 });
    void world.stop("forever");
    await world.advance(60_000);
    expect([world.get("forever")?.status, world.runsOf("forever").length]).toEqual(["exited", 8]);
  });
});

describe("failures of agents", () => {
  test("restart policies apply after a reboot", async () => {
    const world = await newWorld(1);
    void world.run("kept", { restart: "unless-stopped" });
    void world.run("plain");
    await world.advance(200);
    world.reboot("a1");
    await world.advance(500);
    expect(world.get("kept")).toMatchObject({ status: "running", restartCount: 1 });
    expect(world.get("plain")).toMatchObject({ status: "exited", exitCode: 255 });
  });

  test("a container on an unreachable agent says so, stays there and is taken back", async () => {
    const world = await newWorld();
    void world.run("web", { restart: "always" });
    await world.advance(200);
    world.setAgent("a1", "unreachable");
    await world.advance(600_000);
    expect(world.get("web")).toMatchObject({
      status: "running",
      error: "the container's agent a1 is unreachable",
    });
    world.setAgent("a1", "up");
    await world.advance(200);
    expect(world.get("web")).toMatchObject({ status: "running", error: "", launches: 1 });
  });

  test("a forced removal frees the name at once, and the task and layer go when the agent returns", async () => {
    const world = await newWorld();
    void world.run("web");
    await world.advance(200);
    world.setAgent("a1", "unreachable");
    void world.remove("web");
    await world.advance(100);
    expect([world.get("web"), world.tasks.size, world.layers.size]).toEqual([undefined, 1, 1]);
    world.failOverFramework();
    world.setAgent("a1", "up");
    await world.advance(200);
    expect([world.tasks.size, world.layers.size, world.stored().leftovers]).toEqual([0, 0, []]);
  });

  test("only a container with a restart policy and no volume leaves a removed agent", async () => {
    const world = await newWorld(1);
    void world.run("stateless", { restart: "always" });
    void world.run("stateful", { restart: "always", volumes: ["data"] });
    void world.run("plain");
    await world.advance(200);
    world.addAgent("a2");
    world.setAgent("a1", "gone");
    await world.advance(1_000);
    const start = world.start("plain");
    await world.advance(1_000);
    const message = expect.stringContaining("agent a1, which was removed from the cluster");
    expect(world.runsOf("stateless")).toEqual(["a1", "a2"]);
    expect(world.get("stateful")).toMatchObject({ status: "exited", error: message });
    expect(await (await start).outcome).toEqual({ kind: "failed", status: 409, message });
  });
});
