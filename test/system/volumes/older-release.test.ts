// The daemons of an older release, which has no shared storage and no subpaths, under upgraded masters.
// Guards: data.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { FORMAT_10_RELEASE, installVersion } from "../../support/old-version.ts";
import { tepui } from "../../support/tepui.ts";

const POLL = { timeout: 120_000, interval: 1_000 };
const VOLUMES = [{ name: "site", containerPath: "site", subpath: "public" }];

let cluster: TestCluster;
let older: readonly string[];

async function cli(...args: string[]): Promise<string> {
  const { stdout, stderr } = await tepui(args, { env: { TEPUI_MASTER: cluster.apis.join() } });
  return stdout + stderr;
}

function startOlder(...args: string[]) {
  const [program = "", ...rest] = older;
  const child = spawn(program, [...rest, ...args, "--master", cluster.apis.join(), "--listen", "127.0.0.1"]);
  let log = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (chunk) => {
      log += chunk;
    });
  const exited = once(child, "exit");
  const stop = async () => {
    child.kill("SIGTERM");
    await exited;
  };
  onTestFinished(stop);
  return { log: () => log, stop };
}

async function apply(kind: "service" | "job", definition: object): Promise<string> {
  const file = join(cluster.dataDirectory, "definition.json");
  await writeFile(file, JSON.stringify(definition));
  return await cli(kind, "apply", file, ...(kind === "service" ? ["--detach"] : []));
}

const applyJob = () =>
  apply("job", { id: "report", run: { cpus: 0.1, mem: 32, cmd: "true", volumes: VOLUMES } });
const applyService = () =>
  apply("service", { id: "/web", cmd: "sleep 600", container: { type: "MESOS", volumes: VOLUMES } });

vi.setConfig({ testTimeout: 300_000, hookTimeout: 120_000 });

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 1, agents: 0, hasServices: true });
  await cluster.ready();
  older = await installVersion(FORMAT_10_RELEASE);
});

afterAll(() => cluster?.destroy());

test("an older services process gets no definition with a subpath, and no lease once there is one", async () => {
  const startOlderServices = () => startOlder("services", "--port", `${cluster.port + 5}`);
  await cluster.services?.stop("SIGTERM");
  const active = startOlderServices();
  await expect.poll(active.log, POLL).toContain("framework active");
  await expect.poll(applyJob, POLL).toContain("older release without subpaths");
  expect(await applyService()).toContain("older release without subpaths");
  await active.stop();
  cluster.services?.start();
  await expect.poll(async () => (await applyJob()) && cli("job", "ls"), POLL).toContain("report");
  await cluster.services?.stop("SIGTERM");
  await expect.poll(startOlderServices().log, POLL).toContain("Upgrade this services process: /report uses");
  cluster.services?.start();
  await expect.poll(() => cli("job", "ls"), POLL).toContain("report");
});

test("a service with a subpath waits for an upgraded agent", async () => {
  const workDirectory = join(cluster.dataDirectory, "older-agent");
  startOlder(
    "agent",
    "--port",
    `${cluster.port + 1}`,
    "--work-dir",
    workDirectory,
    "--cluster-network",
    "off",
  );
  expect(await applyService()).not.toContain("tepui:");
  await expect.poll(() => cli("why", "web"), POLL).toContain("too old for shared storage and subpaths");
  expect(await cli("volume", "ls")).toBe("No volumes.\n");
});
