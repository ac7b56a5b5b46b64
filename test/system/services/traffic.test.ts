// Traffic reaches instances at their agent's address, and only when they are ready.
// Guards: nothing.
import { Resolver } from "node:dns/promises";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findDnsPorts } from "../../../src/host/daemons/local-cluster.ts";
import { eventually, freePorts, getJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { type RunningCommand, startTepui } from "../../support/tepui.ts";

/** Instances listen on 127.0.0.1 only, so this hostname reaches none of them, and needs no name server to fail. */
const AGENT_HOSTNAME = "127.0.0.9";

let cluster: TestCluster;
let ingress: RunningCommand;
let api: string;
let servicePort: number;
const resolver = new Resolver({ timeout: 1_000, tries: 2 });

beforeAll(async () => {
  const port = await freePorts();
  const dnsPorts = await findDnsPorts(1, port);
  cluster = await startTestCluster({
    masters: 1,
    agents: 1,
    hasServices: true,
    port,
    dnsPorts,
    masterFlags: ["--dns-forwarders", "none"],
    agentFlags: ["--hostname", AGENT_HOSTNAME, "--ip", "127.0.0.1"],
  });
  await cluster.ready();
  resolver.setServers([`127.0.0.1:${dnsPorts[0]?.dns}`]);
  api = cluster.services?.api ?? "";
  servicePort = port + 50;
  ingress = startTepui(["ingress", "--listen", "127.0.0.1", "--services", api]);
});

afterAll(async () => {
  ingress?.child.kill();
  await cluster?.destroy();
});

/** Responds with its version, and with 503 at /ready until the file `ready-VERSION` exists. */
const SERVER = `require("http").createServer((request, response) => {
  const { VERSION, READY_FILE } = process.env;
  const isHeld = request.url === "/ready" && !require("fs").existsSync(READY_FILE);
  response.writeHead(isHeld ? 503 : 200).end(VERSION);
}).listen(process.env.PORT0, "127.0.0.1")`;

const readyFile = (version: string): string => join(cluster.dataDirectory, `ready-${version}`);

/** Resolves when the version's instance runs and is healthy, but not ready. */
async function deploy(version: string, more: object = {}): Promise<void> {
  const body = JSON.stringify({
    args: [process.execPath, "-e", SERVER],
    cpus: 0.1,
    mem: 128,
    env: { VERSION: version, READY_FILE: readyFile(version) },
    labels: { TEPUI_INGRESS: "true" },
    portDefinitions: [{ port: servicePort, name: "http" }],
    readinessChecks: [{ portName: "http", path: "/ready", intervalSeconds: 2, timeoutSeconds: 1 }],
    ...more,
  });
  const request = { method: "PUT", headers: { "Content-Type": "application/json" }, body };
  await eventually(
    "the app to be accepted",
    async () => (await fetch(`http://${api}/v2/apps/web`, request)).ok,
  );
  await eventually(`version ${version} to listen`, async () => (await portOf(version)) !== undefined);
}

async function portOf(version: string): Promise<number | undefined> {
  const { tasks } = (await getJson(`http://${api}/v2/apps/web/tasks`)) as { tasks: { ports: number[] }[] };
  for (const port of tasks.flatMap(({ ports }) => ports))
    if ((await versionAt(port)) === version) return port;
  return undefined;
}

function versionAt(port: number): Promise<string> {
  return fetch(`http://127.0.0.1:${port}`, { headers: { Connection: "close" } }).then(
    (response) => response.text(),
    () => "no response",
  );
}

function srvPorts(): Promise<readonly number[]> {
  return resolver.resolveSrv("_web._tcp.marathon.mesos").then(
    (records) => records.map(({ port }) => port),
    () => [],
  );
}

test("the first instance is in neither DNS nor the ingress until it is ready", async () => {
  await eventually("the DNS server", () => resolver.resolve4("leader.mesos"));
  await deploy("1");
  expect(await srvPorts()).toEqual([]);
  await expect(resolver.resolve4("web.marathon.mesos")).rejects.toThrow(/ENODATA|ENOTFOUND/);
  await eventually("the port to be open", () => ingress.stderr().includes("ingress.port-opened"));
  expect(await versionAt(servicePort)).toBe("no response");
  await eventually("the reason in the log", () => ingress.stderr().includes("ingress.no-instance"));

  await writeFile(readyFile("1"), "");
  await eventually("the ingress to reach version 1", async () => (await versionAt(servicePort)) === "1");
  // DNS and the ingress learn of the readiness independently.
  await expect.poll(srvPorts, { timeout: 10_000 }).toEqual([await portOf("1")]);
  expect(await resolver.resolve4("web.marathon.mesos")).toEqual(["127.0.0.1"]);
});

test("during an update that adds a health check, the old instance gets all traffic until the new one is ready", async () => {
  await deploy("2", { healthChecks: [{ protocol: "HTTP", intervalSeconds: 2, timeoutSeconds: 1 }] });
  await eventually("the new instance to be healthy", async () => {
    const { app } = (await getJson(`http://${api}/v2/apps/web`)) as { app: { tasksHealthy: number } };
    return app.tasksHealthy === 1;
  });
  // Spans two of the ingress's polls.
  for (let request = 0; request < 20; request++) {
    expect(await versionAt(servicePort)).toBe("1");
    await new Promise((resolve) => setTimeout(resolve, 110));
  }
  expect(await srvPorts()).toEqual([await portOf("1")]);

  await writeFile(readyFile("2"), "");
  await eventually("the ingress to reach version 2", async () => (await versionAt(servicePort)) === "2");
  const port = await portOf("2");
  await eventually(
    "DNS to list only the new instance",
    async () => String(await srvPorts()) === String(port),
  );
});
