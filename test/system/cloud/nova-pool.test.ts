// `tepui pool run` with the packaged OpenStack program, on real Nova and a secured cluster without other agents.
// Guards: nothing beyond test/unit/host/pools/cloud-program.test.ts.
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import type { PoolInfo } from "../../../src/kernel/agents/pools.ts";
import type { Daemon, Environment } from "../../machines/machine.ts";
import { eventually } from "../../support/cluster.ts";
import { CHECKOUT } from "../../support/old-version.ts";
import { CREDENTIALS, startCloud, type TestCloud, TIMEOUT_MS } from "./openstack/cloud.ts";
import { MACHINE } from "./openstack/hypervisor.ts";

vi.setConfig({ testTimeout: 3 * TIMEOUT_MS, hookTimeout: 3 * TIMEOUT_MS });

const PROGRAM = join(CHECKOUT, "examples/pools/openstack");
const SERVER = { POOL_IMAGE: "debian-13", POOL_FLAVOR: "m1.tiny", POOL_NETWORK: "private" };
const MASTER = "production-m1";

let cloud: TestCloud;
let runnerEnv: Environment;
let runner: Daemon;

const pool = () => cloud.get<PoolInfo>("5050/tepui/v1/pools/batch");
const poll = <Value>(read: () => Promise<Value> | Value) =>
  expect.poll(read, { timeout: TIMEOUT_MS, interval: 1_000 });
const servers = async () =>
  (await cloud.run("openstack server list -f value -c Name")).split("\n").filter(Boolean).sort();
const boots = () => cloud.hypervisor.events.filter((event) => event.startsWith("boot batch"));
const setQuota = (instances: number) =>
  cloud.run(`openstack quota set --force --instances ${instances} admin`);

/** Calls the program for another cluster or pool. */
function callProgram(owner: string, args: string, more = {}): Promise<string> {
  const [TEPUI_CLUSTER_ID = "", TEPUI_POOL = ""] = owner.split("/");
  const env = { ...cloud.env, ...SERVER, TEPUI_CLUSTER_ID, TEPUI_POOL, ...more };
  return cloud.site.workstation.run(`${PROGRAM} ${args}`, { env });
}

function startRunner(env = {}): void {
  const command = ["tepui", "pool", "run", "batch", "--program", PROGRAM];
  runner = cloud.site.workstation.start("pool-run", command, { env: { ...runnerEnv, ...env } });
}

async function expectZero(): Promise<void> {
  await poll(pool).toMatchObject({ size: 0, wanted: 0, machines: [] });
  expect(await servers()).toEqual([MASTER]);
  expect([...cloud.hypervisor.machines().keys()]).toEqual([MASTER]);
}

beforeAll(async () => {
  cloud = await startCloud(["nova"]);
  await cloud.run("tepui setup production --masters 10.0.0.1 --no-encrypt-network");
  await callProgram("none/masters", `create ${MASTER} < production/cloud-init/master-m1.yaml`);
  await eventually("the services to start", () => cloud.run("tepui service ls"), TIMEOUT_MS);
  await cloud.run(`tepui pool create batch --machine '${MACHINE}' --max 3 --ephemeral --idle-seconds 5`);
  const [TEPUI_MASTER = "", TEPUI_CA = "", TEPUI_TOKEN = ""] = (
    await cloud.run("echo $TEPUI_MASTER; echo $TEPUI_CA; tepui pool token batch")
  ).split("\n");
  runnerEnv = { ...cloud.env, ...SERVER, TEPUI_MASTER, TEPUI_CA, TEPUI_TOKEN };
});

afterAll(() => cloud?.destroy());

test("the program is idempotent, follows pages, and touches only the servers of its cluster and pool", async () => {
  for (const name of ["a", "a", "b", "c"]) await callProgram("c1/p", `create ${name}`);
  await callProgram("c2/p", "create a");
  expect(await callProgram("c1/p", "list")).toBe("a\nb\nc\n");
  expect(await callProgram("c1/other", "list")).toBe("");
  await callProgram("c1/other", "delete b");
  expect(await servers()).toEqual(["a", "a", "b", "c", MASTER]);
  for (const name of ["a", "a", "b", "c", MASTER]) await callProgram("c1/p", `delete ${name}`);
  await poll(servers).toEqual(["a", MASTER]);
  await callProgram("c2/p", "delete a");
  await expectZero();
});

test("the program boots a flavor without a disk from a volume that is deleted with the server", async () => {
  await cloud.run("openstack flavor create diskless --vcpus 1 --ram 512 --disk 0");
  const volumesWith = async (settings: object) => {
    await callProgram("c1/p", "create a", settings);
    const server = JSON.parse(await cloud.run("openstack server show a -f json"));
    await callProgram("c1/p", "delete a");
    await poll(() => callProgram("c1/p", "list")).toBe("");
    return server.volumes_attached;
  };
  for (const settings of [{ POOL_FLAVOR: "diskless" }, { POOL_VOLUME_SIZE: " 5 " }])
    expect(await volumesWith(settings)).toMatchObject([{ delete_on_termination: true }]);
  expect(await volumesWith({})).toEqual([]);
  await expect(volumesWith({ POOL_VOLUME_SIZE: "5G" })).rejects.toThrow("\nreason: POOL_VOLUME_SIZE must be");
});

test("the program fails while a cell is down, although Nova responds with 200", async () => {
  const switchFile = join(cloud.site.directory, "openstack/cell-down");
  writeFileSync(switchFile, "");
  onTestFinished(() => rmSync(switchFile));
  expect(await cloud.run(`openstack server list -f value --name ${MASTER}`)).toBe("");
  for (const args of ["list", `delete ${MASTER}`, `create ${MASTER}`])
    await expect(callProgram("none/masters", args)).rejects.toThrow(/\nreason: .*a cell is down/);
});

test("the program names the cause of a failure", async () => {
  await expect(callProgram("c1/p", "create a", { POOL_IMAGE: "typo" })).rejects.toThrow(/\nreason: .*typo/);
  await expect(callProgram("c1/p", "list", { OS_PASSWORD: "wrong" })).rejects.toThrow(
    "\nreason: Unauthorized",
  );
  await cloud.run("openstack flavor create huge --vcpus 1 --ram 512 --disk 1000000");
  await expect(callProgram("c1/p", "create a", { POOL_FLAVOR: "huge" })).rejects.toThrow(
    "\nreason: No valid host",
  );
  await callProgram("c1/p", "delete a");
});

test("pool run refuses a program that cannot run, and a pool that the leader does not size", async () => {
  await cloud.run("tepui pool create fixed");
  await expect(cloud.run("tepui pool run batch")).rejects.toThrow("--program is required");
  await expect(cloud.run("tepui pool run batch --program production")).rejects.toThrow(
    "is not an executable file",
  );
  await expect(cloud.run(`tepui pool run fixed --program ${PROGRAM}`)).rejects.toThrow(
    "does not size pool fixed",
  );
});

test("a burst of jobs grows the pool from zero to its maximum, and the pool returns to zero", async () => {
  startRunner();
  await cloud.run("tepui job run burst -n 20 --cpus 1 -- sleep 5");
  expect(boots()).toHaveLength(3);
  await expectZero();
});

test("a gang gets its machines although pool run is killed while it creates them", async () => {
  const earlier = boots().length;
  const gang = cloud.run("tepui job run gang --gang -n 3 --cpus 1.5 -- sleep 5");
  await eventually("the first boot", () => boots().length > earlier, TIMEOUT_MS);
  await runner.stop("SIGKILL");
  startRunner();
  await gang;
  expect(boots()).toHaveLength(earlier + 3);
  await expectZero();
});

test("a service waits for a refused quota with its reason, and runs when the quota allows it", async () => {
  await setQuota(1);
  await cloud.run("tepui service run web -d --image nginx -p 31080:80 --cpus 1");
  await poll(
    async () => (await cloud.site.workstation.shell(". production/admin/env; tepui why web")).stdout,
  ).toContain("Quota exceeded for instances");
  await setQuota(10);
  const request = () => {
    const [, machine] = cloud.hypervisor.machines().values();
    return cloud.run(`curl -fsS --max-time 5 http://${machine?.address}:31080`);
  };
  expect(await eventually("the service to respond", request, TIMEOUT_MS)).toContain("Welcome to nginx");
  await cloud.run("tepui service rm web");
  await expectZero();
});

test("neither the master's disk nor the log of pool run has the cloud's password", async () => {
  const master = cloud.hypervisor.machines().get(MASTER);
  const grep = (text: string) => master?.shell(`grep -rlF '${text}' /var/lib/tepui/master /run/units`);
  expect(await grep("Quota exceeded")).toMatchObject({ code: 0 });
  expect(await grep(CREDENTIALS.OS_PASSWORD)).toMatchObject({ code: 1 });
  expect(runner.log()).toContain("created a machine");
  expect(runner.log()).not.toContain(CREDENTIALS.OS_PASSWORD);
});
