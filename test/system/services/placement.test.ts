// The spreading of Docker's replicas, and autoscaling, as a namespace's developer on three secured machines.
// Guards: nothing.
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { createClient, type DockerClient, installDockerCli } from "../../docker/client.ts";
import type { Machine } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";

const POLL = { timeout: 90_000, interval: 1_000 };
const SMALL = "--image busybox --mem 16";
const HOSTS = ["host-1", "host-2", "host-3"];

let cluster: SetupCluster;
let shop: DockerClient;

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

beforeAll(async () => {
  cluster = await startSetupCluster({ prepare: installDockerCli });
  await asAdmin("tepui namespace create shop");
  shop = await createClient(cluster.workstation, "kim", "", await cluster.member("kim", "shop", "developer"));
  await shop.run("tepui docker context");
});

afterAll(() => cluster?.destroy());

const asAdmin = (script: string) => cluster.workstation.run(`set -e\n${script}`, { env: cluster.admin });

/** Any of the three servers may be down. */
async function get(port: number, path: string) {
  const curl = "curl -sSfL --location-trusted -m 10 --cacert $TEPUI_CA --oauth2-bearer $TEPUI_TOKEN";
  const attempts = cluster.servers.map(
    ({ address }) => `${curl} --connect-timeout 1 'https://${address}:${port}${path}'`,
  );
  return JSON.parse(await shop.run(attempts.join(" || ")));
}

async function tasksOf(name: string): Promise<readonly { id: string; host: string; state: string }[]> {
  return (await get(5059, `/v2/apps/shop/${name}/tasks`)).tasks;
}

async function hostsOf(name: string): Promise<readonly string[]> {
  return (await tasksOf(name)).flatMap(({ state, host }) => (state === "TASK_RUNNING" ? host : [])).sort();
}

const timeline = async () => JSON.stringify(await get(5050, "/tepui/v1/history/timeline"));
const why = async (name: string) => (await shop.shell(`tepui why ${name}`)).stdout;

async function servicesLeader(): Promise<Machine> {
  const { leader } = await get(5059, "/v2/info");
  return assertDefined(
    cluster.servers.find(({ address }) => leader.startsWith(`${address}:`)),
    leader,
  );
}

async function failOverServices(): Promise<void> {
  const leader = await servicesLeader();
  await cluster.stop(leader, "services", "SIGKILL");
  await vi.waitFor(async () => expect(await servicesLeader()).not.toBe(leader), POLL);
  await cluster.start(leader, "services");
}

test("the replicas of a stack and of a Compose service get a machine each", async () => {
  const service = { image: "busybox", command: ["sleep", "900"], init: true, stop_grace_period: "1s" };
  const file = (services: object) => `echo '${JSON.stringify({ services })}' > compose.yaml`;
  const replicated = { ...service, deploy: { replicas: 3 } };
  await shop.run(`${file({ a: replicated, b: replicated })}; docker stack deploy -c compose.yaml site`);
  await expect.poll(async () => (await get(5059, "/v2/tasks")).tasks.length, POLL).toBe(6);
  for (const { id } of (await get(5059, "/v2/apps")).apps)
    await expect.poll(() => hostsOf(id.slice("/shop/".length)), POLL).toEqual(HOSTS);
  await shop.run("docker stack rm site");

  // The containers that share the volume make one agent the busiest.
  await shop.run(
    "for i in 1 2; do docker run -d --init --name pinned-$i -v pin:/pin busybox sleep 900; done",
  );
  await shop.run(`${file({ worker: replicated })}; docker compose -p app up -d`);
  const agents = await shop.run(
    "docker inspect -f '{{.GraphDriver.Data.AgentID}}' $(docker compose -p app ps -q)",
  );
  expect(new Set(agents.trim().split("\n")).size).toBe(3);
  await shop.run("docker rm -f $(docker ps -aq)");
});

test("a service follows its load within the namespace's limits", async () => {
  await asAdmin("tepui namespace update shop --max tasks=2");
  const busy =
    "'trap exit TERM; until [ -e /idle ]; do for i in $(seq 5000); do :; done; sleep 0.05; done; sleep 900 & wait'";
  const run = `tepui service run busy ${SMALL} --cpus 0.01 --max-instances 3 --cpu-target 50 --stabilization-window 20s -- ${busy}`;
  await shop.run(run);
  await expect
    .poll(() => why("busy"), POLL)
    .toMatch(/reached its limit tasks.*autoscaling: scaled from 1 to 3 at .*CPU use is \d+%/s);
  await expect.poll(() => hostsOf("busy"), POLL).toHaveLength(2);
  await asAdmin("tepui namespace update shop --max tasks=100");
  await expect.poll(() => hostsOf("busy"), POLL).toEqual(HOSTS);
  expect(await shop.run(run)).toBe("no changes\n");

  for (const { id } of await tasksOf("busy")) await shop.run(`tepui exec ${id} -- touch /idle`);
  await expect.poll(() => why("busy"), POLL).toContain("scales down once the use has been low for 20 s");
  await failOverServices();
  await expect.poll(() => tasksOf("busy"), POLL).toHaveLength(1);
  expect(await timeline()).toContain("autoscaled from 1 to 3");
  expect(await timeline()).toMatch(/autoscaled from \d to 1/);
  const [last] = await tasksOf("busy");
  await shop.run("tepui service update busy --no-autoscaling");
  await expect.poll(() => why("busy"), POLL).not.toMatch(/^ {2}autoscaling/m);
  expect(await tasksOf("busy")).toMatchObject([{ id: last?.id }]);
});
