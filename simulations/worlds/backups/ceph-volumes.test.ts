// The masters' scheduler and the agents' jobs back up and restore a Ceph volume that no task uses.
import { expect, test } from "vitest";
import { backupProblems } from "../../../src/explain/problems/backups.ts";
import { Framework, runTasks } from "../../../src/frameworks/sdk/index.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { seededRandom } from "../../../src/kernel/random.ts";
import { findNamedVolume } from "../../../src/state/named-volumes/model.ts";
import { attempt } from "../../../src/testkit/attempt.ts";
import type { Cluster } from "../../../src/testkit/types.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import { BackupMachines } from "./machines.ts";
import { BackupOperator } from "./operator.ts";

const DATA = { owner: "", name: "data" };

async function write(
  cluster: Cluster,
  namedVolumes: readonly { name: string; containerPath: string; driver?: "rbd" }[],
) {
  const framework = new Framework({ ...cluster.connection(), name: "writer" });
  await framework.start();
  await runTasks(framework, [{ id: "write", cpus: 1, mem: 32, command: "write", namedVolumes }]);
  await framework.stop();
}

async function playDefaults(cluster: Cluster, world: ClusterWorld, machines: BackupMachines): Promise<void> {
  machines.world = world;
  const operator = new BackupOperator(world, machines, seededRandom("1"));
  await write(cluster, [
    { name: "data", containerPath: "data", driver: "rbd" },
    { name: "local", containerPath: "local" },
  ]);
  operator.setRepository();
  await cluster.run("15 min");
  const state = assertDefined(operator.state(), "state");
  expect(findNamedVolume(state, DATA)?.backups).toMatchObject({
    policy: { consistency: "snapshot" },
    newest: {},
  });
  expect(backupProblems(state, state.wall).map(({ text }) => text)).toEqual([
    expect.stringContaining("Volume local has no scheduled backups"),
  ]);
}

async function play(cluster: Cluster, world: ClusterWorld, machines: BackupMachines): Promise<void> {
  machines.world = world;
  const operator = new BackupOperator(world, machines, seededRandom("1"));
  const state = () => assertDefined(operator.state(), "state");
  const volume = () => assertDefined(findNamedVolume(state(), DATA), "volume");
  const holder = () =>
    assertDefined(
      world.agents.find(({ agent }) => agent?.status().agentId === volume().agentId),
      "holder",
    );
  const backUp = async () => {
    operator.submit({ kind: "back-up-volume", ...DATA, changes: {}, isRequested: true });
    await cluster.run("3 min");
    return volume().backups;
  };
  const restore = async (target: { driver?: "rbd" }) => {
    const backup = { backupId: volume().backups?.newest?.backupId ?? "", sizeMb: 64, isLimited: true };
    const agentIds = [...state().agents.keys()];
    operator.submit({ kind: "restore-volume", ...DATA, ...backup, ...target, replaces: true, agentIds });
    await cluster.run("3 min");
    expect(volume().restore?.phase).toBe("done");
    return [...world.ceph.images.keys()];
  };
  await write(cluster, [{ name: "data", containerPath: "data", driver: "rbd" }]);
  operator.setRepository();
  operator.submit({ kind: "back-up-volume", ...DATA, changes: { intervalMs: null }, isRequested: false });
  const first = volume();
  holder().losePower();
  await cluster.run("15 min");

  for (const { name } of world.agents) world.ceph.cutOff.add(name);
  expect((await backUp())?.failure?.error).toContain(
    "the agent could not mount the volume: Ceph did not respond",
  );
  world.ceph.cutOff.clear();
  expect((await backUp())?.newest).toBeDefined();
  expect([...world.ceph.blocklist]).toEqual([first.rbd?.holder?.address]);

  expect(await restore({ driver: "rbd" })).toEqual([volume().persistenceId]);
  expect(volume().persistenceId).not.toBe(first.persistenceId);
  expect(await restore({})).toEqual([]);
  expect(world.ceph.clients.size).toBe(0);
}

test.each([
  [
    "another agent backs up the volume of a lost one, and restores replace its image and bring it to a disk",
    play,
  ],
  ["by default, a Ceph volume is backed up and a local one is a problem", playDefaults],
])("%s", async (_, scenario) => {
  const backups = new BackupMachines(seededRandom("1"));
  const { failure } = await attempt({
    seed: "1",
    options: { masters: 1, agents: 2, ceph: true, tasks: () => ({ runsFor: "5 s" }) },
    backups,
    shouldInject: () => true,
    test: (cluster, world) => scenario(cluster, world, backups),
  });
  expect(failure?.error).toBeUndefined();
});
