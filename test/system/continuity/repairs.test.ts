// Faults that stop no container, and their repairs, with the workloads of all four frameworks on three secured machines.
// Guards: nothing.
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { type Cluster, startCluster } from "./cluster.ts";
import { findLeader } from "./events/event.ts";
import { findWitnesses, witnessCommand } from "./witnesses.ts";
import { kubernetes } from "./workloads/kubernetes.ts";
import { apply, service } from "./workloads/services.ts";

const POLL = { timeout: 100_000, interval: 2_000 };
const WEB_PORT = 10_080;
const WITNESSES = 9;

let cluster: Cluster;

vi.setConfig({ testTimeout: 240_000, hookTimeout: 300_000 });

const command = (name: string) =>
  witnessCommand(name)
    .map((word) => `'${word}'`)
    .join(" ");
const witnesses = async () => (await findWitnesses(cluster.servers)).map(({ id }) => id).sort();
const agents = () => cluster.asAdmin("tepui agents list");

/** The scheduler checks it, and it serves only on host-2, so that no replacement ever becomes ready. */
const WEB = service(
  "shop/web",
  {
    args: [
      "sh",
      "-c",
      `[ $HOST = host-2 ] || { trap exit TERM; sleep 900 & wait; }; exec ${command("shop/web")}`,
    ],
    labels: { TEPUI_INGRESS: "true" },
    healthChecks: [{ protocol: "HTTP", path: "/", intervalSeconds: 3, timeoutSeconds: 2 }],
  },
  { portMappings: [{ containerPort: 80, hostPort: 0, servicePort: WEB_PORT }] },
);

beforeAll(async () => {
  cluster = await startCluster();
});

afterAll(() => cluster?.destroy());

test("the workloads start on host-2", async () => {
  const { shop, asAdmin } = cluster;
  await asAdmin("tepui agents deactivate host-1; tepui agents deactivate host-3");
  await Promise.all([
    kubernetes(cluster).deploy(),
    apply(shop, WEB),
    shop.run(`tepui docker context
      docker network create own; docker run -d --network own busybox ${command("shop/container")}
      docker network create -d overlay mesh
      docker service create -d --name swarm --network mesh --constraint node.hostname==host-2 busybox ${command("shop/swarm")}
      tepui service run db -v rows:/data --image busybox --network cluster -- ${command("shop/db")}
      tepui job run --detach --name long --image busybox --network cluster -- ${command("shop/job")}`),
  ]);
  await expect.poll(witnesses, POLL).toHaveLength(WITNESSES - 3);
  await asAdmin("tepui agents reactivate host-1; tepui agents reactivate host-3; tepui ingress --everywhere");
  await apply(shop, service("shop/everywhere", { labels: { TEPUI_EVERY_AGENT: "true" } }));
  await expect.poll(witnesses, POLL).toHaveLength(WITNESSES);
  await expect.poll(failedRequests, POLL).toBe("");
});

/** Requests the service through the ingress of each machine. */
function failedRequests(): Promise<string> {
  const request = (address: string) =>
    `curl -sf -m 10 -o /dev/null ${address}:${WEB_PORT} || echo ${address}`;
  return cluster.workstation.run(cluster.servers.map(({ address }) => request(address)).join("\n"));
}

async function expectToServeUntil(endMs: number): Promise<void> {
  for (; performance.now() < endMs; await sleep(500)) expect.soft(await failedRequests()).toBe("");
}

async function fromLeader(path: string) {
  const { address } = await findLeader(cluster);
  const curl = "curl -sSf --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY";
  return JSON.parse(await cluster.asAdmin(`${curl} https://${address}:5050${path}`));
}

/** Includes the ingress and Kubernetes' nodes. A control plane replica may be replaced, because its replacement is healthy. */
async function runningTasks(): Promise<readonly string[]> {
  const tasks: readonly { id: string; state: string }[] = (await fromLeader("/tasks")).tasks;
  return tasks
    .flatMap(({ id, state }) => (state === "TASK_RUNNING" && !id.includes("control-plane") ? id : []))
    .sort();
}

const running = async () => [await witnesses(), await runningTasks()];

test.each([
  ["stopped", () => cluster.stop(cluster.host(2), "agent"), () => cluster.start(cluster.host(2), "agent")],
  [
    "partitioned",
    () => cluster.network.setLink("host-2", false),
    () => cluster.network.setLink("host-2", true),
  ],
])("an agent that was %s keeps the tasks that have no ready replacement", async (_, fail, repair) => {
  const before = await running();
  await fail();
  await expect.poll(agents, POLL).toContain("unreachable");
  await sleep(10_000);
  await repair();
  await expect.poll(agents, POLL).not.toMatch(/unreachable|disconnected/);
  await expect.poll(failedRequests, { ...POLL, timeout: 30_000 }).toBe("");
  await expectToServeUntil(performance.now() + 10_000);
  await expect.poll(running, { ...POLL, timeout: 30_000 }).toEqual(before);
});

test("a leader whose API is blocked for 100 s transfers leadership, and no task is killed", async () => {
  const [before, blocked] = [await running(), await findLeader(cluster)];
  const repairAt = performance.now() + 100_000;
  await blocked.run(
    `nft 'add table inet fault; add chain inet fault input { type filter hook input priority -10; }; add rule inet fault input tcp dport 5050 drop'`,
  );
  await expectToServeUntil(repairAt - 35_000);
  expect((await findLeader(cluster)).hostname).not.toBe(blocked.hostname);
  await cluster.shop.run("tepui job run --name meanwhile --image busybox -- true");
  await expectToServeUntil(repairAt);
  await blocked.run("nft delete table inet fault");
  await expectToServeUntil(performance.now() + 15_000);
  expect(await agents()).not.toMatch(/unreachable|disconnected/);
  expect(await running()).toEqual(before);
});
