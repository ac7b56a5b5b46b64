// An ordinary Compose project on a secured cluster, as a namespace's developer: first by `docker compose up`, under
// failures of Tepui's processes, and then by `docker stack deploy`, which loses a machine.
// Guards: nothing beyond test/docker/storage.test.ts.
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { assertDefined } from "../../src/kernel/assert.ts";
import type { Machine } from "../machines/machine.ts";
import { eventually } from "../support/cluster.ts";
import { type DockerCluster, startDockerCluster } from "./cluster.ts";
import { pushApplicationImages } from "./images.ts";

const PROJECT = join(import.meta.dirname, "shop");
const RECOVERY_TIMEOUT_MS = 120_000;

let cluster: DockerCluster;

beforeAll(async () => {
  cluster = await startDockerCluster();
  await pushApplicationImages(cluster);
});
afterAll(() => cluster?.destroy());

const run = (script: string) => cluster.client.run(`cd ${PROJECT}\n${script}`);
const visit = (host = "$API_HOST") => run(`curl --silent --show-error --fail --max-time 5 http://${host}/`);
const visitSoon = (host?: string) => eventually("the application", () => visit(host), RECOVERY_TIMEOUT_MS);
const visitsIn = (page: string) => Number(/visit (\d+)/.exec(page)?.[1]);
const startTimes = () =>
  run("docker inspect --format '{{.Name}} {{.State.StartedAt}}' $(docker compose ps -q)");
const healthLog = () =>
  run("docker inspect --format '{{json .State.Health.Log}}' $(docker compose ps -q db)");

async function machinesWith(pattern: string): Promise<Machine[]> {
  const tasks: { id: string; name: string; agent: { hostname: string } }[] = JSON.parse(
    await run("tepui ps --json"),
  );
  const found = tasks.filter(({ id, name }) => `${id} ${name}`.match(pattern));
  return cluster.servers.filter(({ hostname }) => found.some(({ agent }) => agent.hostname === hostname));
}

async function leaderOf(daemon: "master" | "services"): Promise<Machine> {
  const curl = "curl -sS --cacert $TEPUI_CA --oauth2-bearer $TEPUI_TOKEN";
  const address = await run(
    daemon === "master"
      ? `${curl} -o /dev/null -w '%{redirect_url}' https://10.0.0.1:5050/master/redirect`
      : `${curl} -o /dev/null -D - https://10.0.0.1:5059/v2/apps | grep -i x-marathon-leader`,
  );
  return assertDefined(
    cluster.servers.find((server) => address.includes(`${server.address}:`)),
    `the leader ${address}`,
  );
}

test("docker compose up builds the project and runs it on several agents", async () => {
  await run("docker compose up --detach --wait");
  expect(await visitSoon()).toMatch(/^version 1, visit \d+/);
  expect((await machinesWith("shop-")).length).toBeGreaterThan(1);
  for (const { address } of cluster.servers) await visitSoon(address);
  expect(await run("docker compose exec cache redis-cli get visits")).toMatch(/^\d+$/m);
  expect(await run("docker compose logs db")).toContain("ready to accept connections");
});

test("the containers keep running when the framework, the leading master and an agent are killed", async () => {
  const before = await startTimes();
  const victims = [
    { daemon: "services", machine: await leaderOf("services") },
    { daemon: "master", machine: await leaderOf("master") },
    { daemon: "agent", machine: assertDefined((await machinesWith("shop-db"))[0], "the database's machine") },
  ] as const;
  for (const { daemon, machine } of victims) {
    await cluster.stop(machine, daemon, "SIGKILL");
    const other = assertDefined(
      cluster.servers.find((each) => each !== machine),
      "another machine",
    );
    // The web app resolves an alias for every request, and its agent serves the aliases.
    if (daemon !== "agent") await visit(other.address);
    await cluster.start(machine, daemon);
    await visitSoon(other.address);
    await eventually("the Engine API", () => run("docker compose exec db true"), RECOVERY_TIMEOUT_MS);
    expect(await startTimes()).toBe(before);
    const checks = await healthLog();
    await eventually("the next health check", async () => (await healthLog()) !== checks);
  }
});

test("an attached client loses neither input nor output while the agent is down", async () => {
  const attached = run(`{ echo one; until [ -e ~/agent-down ]; do sleep 0.1; done; echo two; } |
    docker run -i --name echoing busybox cat`);
  await eventually("the first line", async () => (await run("docker logs echoing")) === "one\n");
  const machine = assertDefined((await machinesWith("echoing"))[0], "the container's machine");
  await expect(run("docker exec --privileged echoing true")).rejects.toThrow("privileged");
  await cluster.stop(machine, "agent", "SIGKILL");
  await run("touch ~/agent-down");
  await cluster.start(machine, "agent");
  expect(await attached).toBe("one\ntwo\n");
  await run("docker rm echoing");
});

test("a change recreates only its service, and the data survives docker compose down", async () => {
  const database = await run("docker compose ps -q db");
  await run("VERSION=2 docker compose up --detach --wait && docker compose restart proxy");
  const page = await visitSoon();
  expect(page).toMatch(/^version 2/);
  expect(await run("docker compose ps -q db")).toBe(database);
  await run("docker compose down");
  expect(await run("docker ps -aq")).toBe("");
  expect(await run("docker volume ls -q")).toBe("shop_data\n");
});

test("the same file, as a stack, survives the loss of a machine that holds no volume", async () => {
  await run("docker stack deploy --detach=false --compose-file compose.yaml shop");
  const before = visitsIn(await visitSoon());
  expect(before).toBeGreaterThan(cluster.servers.length);
  const database = assertDefined((await machinesWith(" db\\.shop"))[0], "the database's machine");
  const others = [...(await machinesWith("proxy")), ...(await machinesWith("cache|web"))];
  const victim = assertDefined(
    others.find((machine) => machine !== database),
    "a machine without the volume",
  );
  await run(`tepui docker context --server ${database.address}`);

  await victim.powerOff();
  const replicas = async () =>
    (await run("docker service ls --format '{{.Name}} {{.Replicas}}'")).trim().split("\n");
  const nodes = () => run("docker node ls --format '{{.Hostname}} {{.Status}}'");
  await expect
    .poll(nodes, { timeout: RECOVERY_TIMEOUT_MS, interval: 1_000 })
    .toContain(`${victim.hostname} Down`);
  await expect
    .poll(replicas, { timeout: RECOVERY_TIMEOUT_MS, interval: 1_000 })
    .toEqual(["shop_cache 1/1", "shop_db 1/1", "shop_proxy 1/1", "shop_web 2/2"]);
  expect(visitsIn(await visitSoon(database.address))).toBeGreaterThan(before);
});
