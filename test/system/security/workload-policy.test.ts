// A namespace's workload policy with a real agent and containerd: each rule refuses a task, and allowing it runs the task.
// Guards: access.
import { randomUUID } from "node:crypto";
import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY, type WorkloadPolicy } from "../../../src/access/workload-policy.ts";
import { hasEnded, Namespaces, type TaskInfo } from "../../../src/frameworks/sdk/index.ts";
import { buildBusyboxArchive } from "../../../src/host/containers/busybox-image.ts";
import { chooseRuntime, type PreparedRuntime } from "../../../src/host/containers/prepare-runtime.ts";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { ensurePrograms } from "../../support/programs.ts";
import { LOGIN, startRegistry, type TestRegistry } from "../../support/registry.ts";
import { tepui } from "../../support/tepui.ts";

type Container = NonNullable<TaskInfo["container"]>;

/** Unique, because containerd may have cached images from earlier runs. */
const tag = randomUUID();
let dir: string;
let runtime: PreparedRuntime;
let registry: TestRegistry;
let cluster: TestCluster;
let namespaces: Namespaces;
let shop: ManualScheduler;
/** The agent has credentials for this host name of the registry, but not for its address. */
let host: string;
let launches = 0;

const auth = Buffer.from(`${LOGIN.user}:${LOGIN.password}`).toString("base64");

beforeAll(async () => {
  await ensurePrograms(["docker-registry"]);
  dir = await mkdtemp(join(tmpdir(), "tepui-policy-"));
  runtime = await chooseRuntime("containerd", dir);
  await buildBusyboxArchive(join(dir, "busybox.tar"));
  registry = await startRegistry(join(dir, "registry"));
  await registry.push(join(dir, "busybox.tar"), "shop/busybox", tag);
  host = registry.address.replace("127.0.0.1", "localhost");
  await writeFile(join(dir, "config.json"), JSON.stringify({ auths: { [host]: { auth } } }));
  await mkdir(join(dir, "data"));
  await writeFile(join(dir, "data/file"), "");
  await symlink("../registry", join(dir, "data/link"));
  const agentFlags = [...runtime.agentFlags, "--docker-config", join(dir, "config.json")];
  cluster = await startTestCluster({ masters: 1, agents: 1, agentFlags });
  await cluster.ready();
  namespaces = new Namespaces({ masters: cluster.apis });
  await namespaces.create({ name: "shop" });
  shop = new ManualScheduler(cluster, { name: "shop", roles: ["shop"] });
  await shop.start();
});

afterAll(async () => {
  await cluster?.destroy();
  await registry?.stop();
  await runtime?.close();
  await rm(dir, { recursive: true, force: true });
});

const setPolicy = (changes: Partial<WorkloadPolicy>) =>
  namespaces.update("shop", { policy: { ...DEFAULT_WORKLOAD_POLICY, ...changes } });

function docker(parameters: Readonly<Record<string, string>> = {}): Container {
  const list = Object.entries(parameters).map(([key, value]) => ({ key, value }));
  return {
    type: "DOCKER",
    docker: { image: `${host}/shop/busybox:${tag}`, network: "NONE", parameters: list },
  };
}

/** @returns the task's terminal state and message */
async function run(container: Container, command = "true", scheduler = shop): Promise<string> {
  const id = `t${launches++}`;
  await scheduler.launch({ id, cpus: 0.1, mem: 32, command }, { info: { container } });
  const { state, message } = await eventually(`${id} to end`, () =>
    scheduler.statuses.get(id)?.find(hasEnded),
  );
  return `${state}: ${message}`;
}

const FINISHED = /^TASK_FINISHED/;
const refusedBy = (state: string, rule: string) =>
  new RegExp(`^${state}: .*namespace 'shop'.*\\(rule ${rule}\\)`);

test("the default policy runs an ordinary container, and exec works in it", async () => {
  await shop.launch(
    { id: "web", cpus: 0.1, mem: 32, command: "sleep 600" },
    { info: { container: docker() } },
  );
  await shop.until("web", "TASK_RUNNING");
  const exec = await tepui(["exec", "--master", cluster.apis.join(), "web", "id", "-u"]);
  expect(exec).toMatchObject({ code: 0, stdout: "0\n" });
});

test("the master refuses each kind of access until its rule allows it", async () => {
  const data = join(dir, "data");
  const cases: readonly [string, Container, string, Partial<WorkloadPolicy>][] = [
    ["privileged", docker({ pid: "host" }), "test $$ -gt 10", { privileged: true }],
    [
      "capabilities",
      docker({ "cap-add": "NET_ADMIN" }),
      "ip link set lo mtu 1400",
      { capabilities: ["NET_ADMIN"] },
    ],
    ["host-mounts", docker({ volume: `${data}:/data:ro` }), "test -f /data/file", { hostMounts: [data] }],
    ["devices", docker({ device: "/dev/zero:/dev/other" }), "test -c /dev/other", { devices: true }],
    ["host-network", docker({ network: "host" }), "true", { hostNetwork: true }],
    [
      "plain-processes",
      { type: "MESOS" },
      `test -d ${data}`,
      { plainProcesses: true, hostNetwork: true, root: "all" },
    ],
  ];
  for (const [rule, container, command, allowed] of cases) {
    await setPolicy({});
    expect(await run(container, command)).toMatch(refusedBy("TASK_ERROR", rule));
    await setPolicy(allowed);
    expect(await run(container, command), rule).toMatch(FINISHED);
  }
  await setPolicy({ registries: [`${host}/bank`] });
  expect(await run(docker())).toMatch(refusedBy("TASK_ERROR", "registries"));
  await setPolicy({ registries: [`${host}/shop`] });
  expect(await run(docker())).toMatch(FINISHED);
});

test("the agent refuses an image whose user is root, and a running task continues", async () => {
  await setPolicy({ root: "none" });
  expect(await run(docker())).toMatch(refusedBy("TASK_FAILED", "root"));
  expect(await run(docker({ user: "1000" }))).toMatch(FINISHED);
  expect(shop.states("web").at(-1)).toBe("TASK_RUNNING");
});

test("the agent refuses a symlink out of the allowed directory", async () => {
  await setPolicy({ hostMounts: [join(dir, "data")] });
  for (const path of ["data/link", "data/link/missing"]) {
    expect(await run(docker({ volume: `${join(dir, path)}:/data:ro` }))).toMatch(
      refusedBy("TASK_FAILED", "host-mounts"),
    );
  }
});

test("an image that a namespace pulled with its credentials is not in another namespace's cache", async () => {
  const name = `${registry.address}/shop/busybox:${tag}`;
  const data = Buffer.from(JSON.stringify({ auths: { [registry.address]: { auth } } }));
  const container = (
    fields: NonNullable<NonNullable<NonNullable<Container["mesos"]>["image"]>["docker"]>,
  ): Container => ({
    type: "MESOS",
    mesos: { image: { type: "DOCKER", docker: fields } },
    network_infos: [{ name: "none" }],
  });
  expect(await run(container({ name, config: { type: "VALUE", value: { data } } }))).toMatch(FINISHED);
  await shop.stop();
  await namespaces.create({ name: "bank" });
  const bank = new ManualScheduler(cluster, { name: "bank", roles: ["bank"] });
  await bank.start();
  expect(await run(container({ name }), "true", bank)).toContain("requires authentication");
  expect(await run(container({ name: `tepui.namespace/shop/${name}` }), "true", bank)).toContain("reserved");
  await bank.stop();
});
