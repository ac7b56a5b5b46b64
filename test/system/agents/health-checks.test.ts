// Tests health checks of real tasks, both processes and containers.
// Guards: nothing.
import { glob, mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { TaskInfo } from "../../../src/frameworks/sdk/index.ts";
import { chooseRuntime, type PreparedRuntime } from "../../../src/host/containers/prepare-runtime.ts";
import { startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";

const small = { cpus: 0.1, mem: 64 };
const often = { delaySeconds: 0, intervalSeconds: 0.1 };

let directory: string;
let runtime: PreparedRuntime;
let cluster: TestCluster;
let scheduler: ManualScheduler;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-checks-"));
  runtime = await chooseRuntime("containerd", directory);
  cluster = await startTestCluster({ masters: 1, agents: 1, agentFlags: runtime.agentFlags });
  await cluster.ready();
  scheduler = new ManualScheduler(cluster, { name: "checks" });
  await scheduler.start();
});

afterAll(async () => {
  await scheduler?.stop();
  await cluster?.destroy();
  await runtime?.close();
  await rm(directory, { recursive: true, force: true });
});

/** Returns the task's reported states and health, in order. */
const health = (id: string) =>
  (scheduler.statuses.get(id) ?? []).map(({ state, healthy }) => [state, healthy]);

test("kills a task after three consecutive failed health checks", async () => {
  const port = await freePort();
  const server = `let n = 0;
    require("http").createServer((_, answer) => {
      answer.statusCode = n++ < 2 ? 302 : 503;
      answer.end("no cache");
    }).listen(${port}, "127.0.0.1")`;
  const check: TaskInfo["check"] = { type: "TCP", tcp: { port }, delay_seconds: 0, interval_seconds: 60 };
  const healthCheck = { http: { port, path: "/health" }, ...often };
  const command = [process.execPath, "-e", server];
  await scheduler.launch({ id: "sick", ...small, command, healthCheck }, { info: { check } });
  expect(await scheduler.until("sick", "TASK_KILLED")).toMatchObject({ healthy: false });
  const updates = health("sick").filter(
    ([state, healthy]) => state === "TASK_RUNNING" && healthy !== undefined,
  );
  expect(updates.map(([, healthy]) => healthy)).toEqual([true, false, false, false]);
  const last = scheduler.statuses.get("sick")?.findLast(({ state }) => state === "TASK_RUNNING");
  expect(last).toMatchObject({
    reason: "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED",
    message: "Health check failed (3 of 3): HTTP status 503",
    check_status: { type: "TCP" },
  });
  await expect.poll(() => checkOutput("sick")).toBe("no cache");
});

test("keeps the output of a process's failed health check", async () => {
  const healthCheck = { command: "cat; echo refused >&2; false", ...often, gracePeriodSeconds: 0 };
  await scheduler.launch({ id: "loud", ...small, command: "exec sleep 1000", healthCheck });
  await scheduler.until("loud", "TASK_KILLED");
  await expect.poll(() => checkOutput("loud")).toBe("refused\n");
});

async function checkOutput(id: string): Promise<string> {
  const pattern = join(cluster.dataDirectory, `**/executors/${id}/runs/*/.health-check-output`);
  for await (const path of glob(pattern)) return await readFile(path, "utf8");
  return "";
}

test("ignores failed health checks during the grace period", async () => {
  const command = "echo x >>tries; echo not for the task; test $(wc -l <tries) -ge 4";
  const healthCheck = { command, ...often, gracePeriodSeconds: 600, failures: 1 };
  const image = runtime.image === null ? {} : { image: runtime.image };
  await scheduler.launch({ id: "slow", ...small, command: "exec sleep 1000", ...image, healthCheck });
  await expect.poll(() => health("slow"), { timeout: 20_000 }).toContainEqual(["TASK_RUNNING", true]);
  expect(health("slow")).toEqual([
    ["TASK_STARTING", undefined],
    ["TASK_RUNNING", undefined],
    ["TASK_RUNNING", true],
  ]);
});

test("probes a container without a network from inside its network namespace", async () => {
  const healthCheck = { http: { port: 80, path: "/index.html" }, ...often };
  const command = "echo well >index.html; exec httpd -f -p 127.0.0.1:80";
  const image = runtime.image === null ? {} : { image: runtime.image };
  await scheduler.launch({ id: "alone", ...small, command, ...image, network: "none", healthCheck });
  await expect.poll(() => health("alone"), { timeout: 20_000 }).toContainEqual(["TASK_RUNNING", true]);
});

async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}
