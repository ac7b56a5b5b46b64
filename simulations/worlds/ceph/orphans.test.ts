// The masters are restored from a backup that lacks a Ceph volume, and the volume's machine is lost too.
import { expect, test } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { seededRandom } from "../../../src/kernel/random.ts";
import { attempt } from "../../../src/testkit/attempt.ts";
import type { Cluster } from "../../../src/testkit/index.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import { restoreBackup, takeBackup } from "../../faults/restore.ts";
import { Owner, SERVICE } from "./owner.ts";

const untilServing = (cluster: Cluster) =>
  cluster.until(() => cluster.service(SERVICE).healthy === 1, { within: "60 s" });

async function loseVolume(cluster: Cluster, world: ClusterWorld) {
  await cluster.apply({ id: "/other", cmd: "sleep 9000", instances: 0 });
  await cluster.run("2 s");
  const committed = world.leader()?.master?.status().commitIndex ?? 0;
  const backup = assertDefined(
    (await takeBackup(world.masters, committed, seededRandom("1"))) ?? undefined,
    "backup",
  );
  const owner = new Owner(cluster, world, ["data"]);
  await owner.deploy();
  await untilServing(cluster);
  const client = assertDefined([...world.ceph.clients][0], "holder");
  const machine = assertDefined(
    world.agents.find(({ name }) => name === client.machine),
    "machine",
  );
  machine.losePower();
  restoreBackup(world.masters, backup);
  for (const master of world.masters) master.start();
  await cluster.run("12 minutes");
  await owner.deploy();
  await cluster.run("30 s");
  return { owner, client, machine };
}

test.each([
  { choice: "uses the data", returns: false },
  { choice: "uses the data", returns: true },
  { choice: "starts empty", returns: false },
])("the task waits until the admin $choice (the machine returns: $returns)", async ({ choice, returns }) => {
  const { failure } = await attempt({
    seed: "1",
    options: { masters: 1, ceph: true },
    shouldInject: () => true,
    async test(cluster, world) {
      const { images, blocklist } = world.ceph;
      const { owner, client, machine } = await loseVolume(cluster, world);
      if (returns) machine.start();
      await cluster.run("15 minutes");
      expect([...images.keys()]).toEqual([client.image]);
      const [, from = "", to = ""] = /rbd rename \w+\/(\S+) \w+\/(\S+)`/.exec(cluster.why(SERVICE)) ?? [];
      expect(from).toBe(client.image);
      images.set(choice === "starts empty" ? "saved" : to, assertDefined(images.get(from), "orphan"));
      images.delete(from);
      await untilServing(cluster);
      expect(blocklist.has(client.address)).toBe(choice === "uses the data");

      // The image of a removed volume is no orphan.
      await owner.removeAll();
      await owner.deploy();
      await untilServing(cluster);
    },
  });
  expect(failure).toBeUndefined();
});
