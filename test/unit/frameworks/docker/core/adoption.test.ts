// The Docker core after its store was restored from a backup.

import { expect, test } from "vitest";
import { withRestoredVersions } from "../../../../../src/frameworks/docker/swarm/restored-versions.ts";
import { completeRecord } from "../../../../records/complete.ts";
import { RESTORE, replaceAll, survivorOf } from "../../runtime/survivors.ts";
import { DockerWorld } from "./world.ts";

async function withBackup(): Promise<readonly [DockerWorld, ReadonlyMap<string, string>]> {
  const world = new DockerWorld();
  void world.run("web", { restart: "always" });
  await world.advance(2_000);
  return [world, new Map(world.store)];
}

/** @param name the name of the running container */
async function restore(world: DockerWorld, backup: ReadonlyMap<string, string>, name: string) {
  replaceAll(world.store, backup);
  world.cluster.calls.length = 0;
  const { adopter } = world.failOverFramework(RESTORE);
  const tasks = [...world.tasks].map(([value, { agentId }]) =>
    survivorOf({
      name,
      task_id: { value },
      agent_id: { value: agentId },
      container: { type: "DOCKER", docker: { image: "busybox" } },
    }),
  );
  const live = new Set(world.tasks.keys());
  const states = tasks.map((task) => adopter.classify(task, live).state);
  void adopter.adopt({ tasks, agents: [], live });
  await world.advance(30_000);
  return states;
}

function changesOf({ cluster }: DockerWorld) {
  return cluster.calls.filter(({ kind }) => kind === "kill" || kind === "accept");
}

test("a restarted container keeps its task, and its next task gets a new id", async () => {
  const [world, backup] = await withBackup();
  void world.stop("web", "restart");
  await world.advance(2_000);
  expect(await restore(world, backup, "web")).toEqual(["adopted"]);
  expect(changesOf(world)).toEqual([]);
  expect(world.get("web")).toMatchObject({ status: "running", task: { id: "web.2", phase: "running" } });
  void world.stop("web", "restart");
  await world.advance(2_000);
  expect([...world.tasks.keys()]).toEqual([`web.${RESTORE.counterBase + 1}`]);
  expect(world.violations).toEqual([]);
});

test("a container that was replaced under the same name takes over the definition", async () => {
  const [world, backup] = await withBackup();
  void world.remove("web");
  void world.run("second");
  await world.advance(2_000);
  expect(await restore(world, backup, "web")).toEqual(["adopted"]);
  expect(changesOf(world)).toEqual([]);
  expect(world.stored().containers).toMatchObject([{ id: "second", name: "web", status: "running" }]);
  expect([...world.layers]).toEqual([expect.stringMatching(/\/second$/)]);
});

test("an unknown container is an orphan", async () => {
  const world = new DockerWorld();
  void world.run("web");
  await world.advance(2_000);
  expect(await restore(world, new Map(), "web")).toEqual(["orphan"]);
});

test("a container that takes the id of an orphan that has ended reuses no task id", async () => {
  const world = new DockerWorld();
  void world.run("web", { launches: 3 });
  await world.advance(2_000);
  expect([...world.tasks.keys()]).toEqual(["web.4"]);
});

test("the versions of services, secrets and configs continue above the lost ones", () => {
  const keys = ["services//web", "secrets//key", "configs//conf", "networks//net"];
  const entries = keys.map((key) => ({
    key,
    value: JSON.stringify(completeRecord(key, { index: 3 })),
    version: 1,
  }));
  const written: string[] = [];
  const restored = withRestoredVersions(entries, RESTORE, ([key]) => written.push(key));
  const { counterBase: base } = RESTORE;
  expect(restored.map(({ value }) => JSON.parse(value).index)).toEqual([base, base, base, 3]);
  expect(written).toEqual(keys.slice(0, 3));
  expect(withRestoredVersions(entries, { ...RESTORE, isNew: false }, () => undefined)).toBe(entries);
});
