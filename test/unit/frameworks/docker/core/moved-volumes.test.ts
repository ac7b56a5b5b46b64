// Containers whose volume moves to another agent, or whose agent is drained.

import { expect, test } from "vitest";
import { withEnd } from "../../../../../src/kernel/declarations/launch-failure.ts";
import { asId } from "../../../../../src/kernel/ids.ts";
import { DockerWorld, type Spec } from "./world.ts";

async function running(spec: Spec = {}): Promise<DockerWorld> {
  const world = new DockerWorld();
  await world.advance(100);
  world.cluster.createVolume("data", "a1");
  void world.run("db", { volumes: ["data"], ...spec });
  await world.advance(500);
  return world;
}

/** Plays the two agents. @param pauseMs between the stop and the switch */
async function move(world: DockerWorld, to: string, pauseMs = 100): Promise<void> {
  const { cluster } = world;
  const volume = () => [...cluster.state.namedVolumes.values()][0];
  cluster.submit({ kind: "move-volume", owner: volume()?.owner ?? "", name: "data", agentId: asId(to) });
  for (const step of ["copied", "verified", "confirmed"] as const) {
    await world.advance(step === "verified" ? pauseMs : 100);
    cluster.submit({
      kind: "report-move",
      agentId: asId(to),
      moveId: volume()?.move?.id ?? "",
      report: { step },
    });
    const fields = withEnd({ message: "any wording" }, { cause: "volume-moved", exitCode: 0 });
    for (const { id } of step === "copied" ? cluster.alive() : [])
      cluster.setTaskState(id, "TASK_KILLED", { reason: "REASON_CONTAINER_PREEMPTED", ...fields });
  }
}

test("a container without a restart policy starts again on the target, with its files, also after a failover", async () => {
  const world = await running();
  await move(world, "a2");
  world.failOverFramework();
  await world.advance(3_000);
  expect([world.runsOf("db"), world.copiedLayers, [...world.layers]]).toEqual([
    ["a1", "a2"],
    ["a1 a2"],
    ["a2/db"],
  ]);
  expect([world.get("db")?.restartCount, world.violations]).toEqual([0, []]);
});

test("a container with --rm ends", async () => {
  const world = await running({ autoRemove: true });
  await move(world, "a2");
  await world.advance(3_000);
  expect([world.get("db"), [...world.layers]]).toEqual([undefined, []]);
});

test("a container is not overdue during a move", async () => {
  const world = await running();
  await move(world, "a2", 20_000);
  await world.advance(3_000);
  expect([world.runsOf("db"), world.overdue]).toEqual([["a1", "a2"], []]);
});

test("a container waits for the files on an unreachable agent, and starts without them once it is gone", async () => {
  const world = await running();
  void world.stop("db");
  await move(world, "a2");
  world.setAgent("a1", "unreachable");
  await world.advance(1_000);
  void world.start("db");
  await world.advance(3_000);
  expect(world.get("db")).toMatchObject({ status: "exited", error: expect.stringContaining("unreachable") });
  world.setAgent("a1", "gone");
  void world.start("db");
  await world.advance(3_000);
  expect([world.runsOf("db"), world.copiedLayers, world.violations]).toEqual([["a1", "a2"], [], []]);
});

test.each([
  ["stays while its agent is active", true, "a1", []],
  ["follows it with its files if its agent is not", false, "a2", ["a1 a2"]],
])("a container whose free Ceph volume was used elsewhere %s", async (_, isActive, agent, copies) => {
  const world = new DockerWorld({ agents: 2 });
  const { cluster } = world;
  async function runAndStop(name: string): Promise<void> {
    void world.run(name, { volumes: ["data"] });
    await world.advance(3_000);
    void world.stop(name);
    await world.advance(3_000);
  }
  await world.advance(100);
  cluster.submit({
    kind: "configure-ceph",
    config: { monitors: ["mon"], user: "u", pool: "p", fsid: "f", sealed: "" },
  });
  cluster.submit({
    kind: "create-volume",
    owner: "",
    name: "data",
    sizeMb: 64,
    driver: "rbd",
    agentId: null,
  });
  cluster.submit({ kind: "deactivate-agent", agentId: asId("a2") });
  await runAndStop("db");
  cluster.submit({ kind: "reactivate-agent", agentId: asId("a2") });
  cluster.submit({ kind: "deactivate-agent", agentId: asId("a1") });
  await runAndStop("dump");
  if (isActive) cluster.submit({ kind: "reactivate-agent", agentId: asId("a1") });
  void world.start("db");
  await world.advance(3_000);
  expect([world.runsOf("dump"), world.runsOf("db"), world.copiedLayers, world.violations]).toEqual([
    ["a2"],
    ["a1", agent],
    copies,
    [],
  ]);
});

const COMPOSE = { "com.docker.compose.oneoff": "False" };

test.each<[string, Spec, number]>([
  ["a service of Compose without a restart policy", { labels: COMPOSE, volumes: [] }, 2],
  [
    "a service of Compose that restarts only on failure",
    { labels: COMPOSE, restart: "on-failure", volumes: [] },
    2,
  ],
  ["a container whose volume stays", {}, 2],
  ["no one-off container", { volumes: [] }, 1],
])("the end of a drain starts %s", async (_, spec, runs) => {
  const world = await running(spec);
  const { cluster } = world;
  const agentId = world.runsOf("db")[0] ?? "";
  cluster.drain(agentId);
  const end = withEnd({ message: "any wording" }, { cause: "agent-drained", exitCode: 0 });
  for (const { id } of cluster.alive())
    cluster.setTaskState(id, "TASK_KILLED", { reason: "REASON_AGENT_DRAINING", ...end });
  await world.advance(1_000);
  world.failOverFramework();
  await world.advance(3_000);
  expect(world.runsOf("db")).toHaveLength(1);
  cluster.submit({ kind: "reactivate-agent", agentId: asId(agentId), cancelsDrain: true });
  await world.advance(10_000);
  expect(world.runsOf("db")).toEqual(Array(runs).fill(agentId));
});
