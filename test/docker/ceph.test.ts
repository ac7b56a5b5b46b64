// A namespace's developer uses volumes on a real Ceph from Compose, a stack, a job and a service. The tests run in order.
// Guards: data.

import { afterAll, beforeAll, expect, test } from "vitest";
import type { VolumeListing } from "../../src/contract/named-volumes.ts";
import { assertDefined } from "../../src/kernel/assert.ts";
import { createQuickRepository } from "../system/backups/quick-repository.ts";
import { installCeph, startCeph, type TestCeph } from "../system/volumes/ceph/ceph.ts";
import { configure, type DockerCluster, startDockerSite, withDeveloper } from "./cluster.ts";

const POLL = { timeout: 60_000, interval: 1_000 };
/** Each start appends a line, and does not sync it. */
const PROJECT = `cat > compose.yaml <<'END'
services:
  db:
    image: busybox
    command: [sh, -c, "echo start >> /data/log; exec sleep 3600"]
    restart: always
    stop_grace_period: 0s
    volumes: [data:/data]
    deploy: { update_config: { monitor: 1ms } }
volumes: { data: { driver: rbd, driver_opts: { size: 32M } } }
END`;

let cluster: DockerCluster;
let ceph: TestCeph;

const run = (script: string) => cluster.client.run(script);
const asAdmin = (script: string) =>
  cluster.workstation.run(`set -e; exec 2>&1\n${script}`, { env: cluster.admin });
const job = (volume: string, command: string) =>
  run(`tepui job submit -f --image busybox -v ${volume}:/data --volume-driver rbd -- '${command}'`);
const inContainer = (command: string) => run(`docker exec app-db-1 sh -ec '${command}'`);

async function holderOf(name: string) {
  const { volumes } = await cluster.get<VolumeListing>("/tepui/v1/volumes");
  return assertDefined(
    volumes.find((each) => each.name === `shop/${name}`),
    `volume ${name}`,
  );
}

beforeAll(async () => {
  const site = await startDockerSite({
    masters: 1,
    agents: 2,
    async prepare(machines, production) {
      await configure(machines, production, 1);
      ceph = await startCeph(machines.workstation);
      for (const server of machines.servers) await installCeph(server);
    },
  });
  cluster = await withDeveloper(site, "shop");
  const {
    monitors: [address],
    key,
  } = ceph.access;
  await createQuickRepository(`${site.directory}/repository`, "a-long-password");
  await asAdmin(`echo ${key} | tepui volume ceph '[v2:${address}:3300/0,v1:${address}:6789/0]' --pool volumes --ceph-user tepui --key-file -
    echo a-long-password | tepui volume repository ${site.directory}/repository --repository-password-file -`);
});

afterAll(() => cluster?.destroy());

test("a Compose project keeps its data and its files through a drain, which copies no volume", async () => {
  await run(`${PROJECT}\ndocker compose -p app up -d`);
  expect(await run("docker volume ls -q --filter driver=rbd")).toBe("app_data\n");
  await expect(inContainer("head -c 40000000 /dev/zero > /data/large")).rejects.toThrow("head:");
  await inContainer("touch /own; rm /data/large");
  await run("docker run --name stopped -v app_data:/data busybox true");
  const before = await holderOf("app_data");
  expect(
    await asAdmin(
      `tepui agents drain ${before.agentId} --wait 60; tepui agents reactivate ${before.agentId}`,
    ),
  ).not.toContain("copying");
  const after = await holderOf("app_data");
  expect([after.image, after.agentId === before.agentId]).toEqual([before.image, false]);
  await expect.poll(() => inContainer("cat /own /data/log"), POLL).toBe("start\nstart\n");
  await expect(run("docker cp stopped:/data .")).rejects.toThrow("start the container first");
});

test("a job reads a backup that was restored onto Ceph, and removing that volume deletes its image", async () => {
  await run("tepui volume backup app_data; tepui volume restore copy --from app_data --driver rbd");
  expect(await job("copy", "cat /data/log")).toContain("start\nstart\n");
  await run("docker volume rm copy");
  const { image } = await holderOf("app_data");
  await expect.poll(async () => `volumes/${await ceph.run("rbd ls volumes")}`, POLL).toBe(`${image}\n`);
});

test("a restore brings a service's local volume to Ceph, where its image can grow", async () => {
  await run(`tepui service run old --image busybox --stop-signal KILL -v old:/data -- sleep 3600
    tepui exec old -- sh -c 'echo kept > /data/file'
    tepui service scale old 0
    tepui volume backup old
    tepui volume restore old --driver rbd --replace
    tepui service update old --volume-driver rbd
    tepui service scale old 1`);
  const { image } = await holderOf("old");
  // The VM checks that the file system grows too, which needs the kernel's client and CAP_SYS_RESOURCE.
  await run("tepui volume resize old 2G");
  await expect.poll(() => ceph.run(`rbd info ${image}`), POLL).toContain("size 2 GiB");
  expect(await run("tepui exec old -- cat /data/file; tepui service rm old")).toContain("kept\n");
});

test("a stack and a container with a restart policy outlive their agent", async () => {
  await run(`${PROJECT}\ndocker stack deploy --detach=false -c compose.yaml site`);
  const lost = await holderOf("site_data");
  await run(`tepui volume move app_data --to ${lost.agentId}`);
  await expect.poll(() => inContainer("echo synced | dd of=/data/last conv=fsync"), POLL).toBe("");
  await job("site_data", "dd if=/dev/null of=/data/log conv=notrunc,fsync");
  const machine = cluster.servers.find(({ hostname, address }) =>
    [hostname, address].includes(lost.hostname),
  );
  await cluster.stop(assertDefined(machine, "the holder's machine"), "agent", "SIGKILL");
  await expect.poll(async () => (await holderOf("site_data")).agentId, POLL).not.toBe(lost.agentId);
  await expect.poll(() => job("site_data", "cat /data/log"), POLL).toContain("start\nstart\n");
  await asAdmin(`tepui agents mark-gone ${lost.agentId}`);
  await expect.poll(() => inContainer("cat /data/last"), POLL).toBe("synced\n");
});
