// Every server must exit with code 0 on SIGTERM, even if a dependency is down or unresponsive.
// Guards: nothing.
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startContainerd } from "../../../src/agents/runtimes/containerd/daemon.ts";
import { nodeClock } from "../../../src/host/node/clock.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { eventually, freePorts, getJson } from "../../support/cluster.ts";
import { type RunningCommand, startTepui } from "../../support/tepui.ts";

const HOST = "127.0.0.1";
const running: RunningCommand[] = [];
const sockets: Socket[] = [];
let directory: string;
let base: number;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-shutdown-"));
  base = await freePorts();
});

afterAll(async () => {
  for (const { child } of running) child.kill("SIGKILL");
  for (const socket of sockets) socket.destroy();
  await rm(directory, { recursive: true, force: true });
});

function start(...args: string[]): RunningCommand {
  const process = startTepui([...args, "--listen", HOST]);
  running.push(process);
  return process;
}

async function startMaster(port: number, ...flags: string[]): Promise<RunningCommand> {
  const member = `m1=${HOST}:${port + 2},${HOST}:${port}`;
  const master = start("master", "--member", member, "--data-dir", join(directory, `m${port}`), ...flags);
  const status = () => getJson(`http://${HOST}:${port}/tepui/v1/status`) as Promise<{ ready: boolean }>;
  await eventually("a leader", async () => (await status()).ready, undefined, master.stderr);
  return master;
}

/**
 * Accepts connections and never responds.
 * @param path a Unix socket path; listens on a TCP port if omitted
 */
async function silentServer(path?: string) {
  const server = createServer((socket) => sockets.push(socket.on("error", () => undefined))).unref();
  await once(path === undefined ? server.listen(0, HOST) : server.listen(path), "listening");
  return { address: `${HOST}:${(server.address() as AddressInfo).port}`, called: once(server, "connection") };
}

async function leaveRequestUnfinished(port: number): Promise<void> {
  const socket = connect(port, HOST).on("error", () => undefined);
  sockets.push(socket);
  await once(socket, "connect");
  socket.write(
    `POST /api/v1 HTTP/1.1\r\nHost: ${HOST}\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\n{`,
  );
}

function logged(process: RunningCommand, text: string): Promise<boolean> {
  return eventually(text, () => process.stderr().includes(text), undefined, process.stderr);
}

async function terminate({ child, ended }: RunningCommand) {
  child.kill("SIGTERM");
  const { code, stderr } = await ended;
  return { code, timedOut: stderr.includes("shutdown timed out") };
}

const ORDERLY = { code: 0, timedOut: false };

test("a master whose Redis is down", async () => {
  const master = await startMaster(base, "--export-redis", `redis://${HOST}:${base + 9}`);
  await logged(master, "redis export is behind");
  expect(await terminate(master)).toEqual(ORDERLY);
});

test("a master with an unresponsive Redis and OIDC provider and a slow client", async () => {
  const [port, redis, provider] = [base + 10, await silentServer(), await silentServer()];
  const issuer = `http://${provider.address}`;
  const oidc = ["--oidc-issuer", issuer, "--oidc-client-id", "tepui"];
  const master = start(
    "master",
    "--member",
    `m1=${HOST}:${port + 2},${HOST}:${port}`,
    "--data-dir",
    join(directory, "oidc"),
    "--export-redis",
    `redis://${redis.address}`,
    ...oidc,
  );
  await redis.called;
  const token = [{ alg: "RS256" }, { iss: issuer }, {}].map((part) =>
    Buffer.from(JSON.stringify(part)).toString("base64url"),
  );
  const headers = { Authorization: `Bearer ${token.join(".")}` };
  fetch(`http://${HOST}:${port}/state`, { headers }).catch(() => undefined);
  await provider.called;
  await leaveRequestUnfinished(port);
  expect(await terminate(master)).toEqual(ORDERLY);
});

test("an agent, the services and the ingress whose master is frozen, with slow clients", async () => {
  const port = base + 20;
  const master = await startMaster(port);
  const where = ["--master", `${HOST}:${port}`];
  const agent = start(
    "agent",
    ...where,
    "--port",
    `${port + 1}`,
    "--runtime",
    "process",
    "--work-dir",
    join(directory, "a1"),
  );
  const services = start("services", ...where, "--port", `${port + 5}`);
  const ingress = start("ingress", "--services", `${HOST}:${port + 9}`);
  await Promise.all([
    logged(agent, "agent started"),
    logged(services, "active"),
    logged(ingress, "ingress."),
  ]);
  master.child.kill("SIGSTOP");
  await Promise.all([port + 1, port + 5].map(leaveRequestUnfinished));
  expect(await Promise.all([agent, services, ingress].map(terminate))).toEqual([ORDERLY, ORDERLY, ORDERLY]);
});

test("an agent that is still waiting for containerd exits at the deadline", async () => {
  const address = join(directory, "containerd.sock");
  const containerd = await silentServer(address);
  const where = [
    "--master",
    `${HOST}:${base + 39}`,
    "--port",
    `${base + 31}`,
    "--work-dir",
    join(directory, "a2"),
  ];
  const agent = start("agent", ...where, "--runtime", "containerd", "--containerd-address", address);
  await containerd.called;
  expect(await terminate(agent)).toEqual({ code: 0, timedOut: true });
});

test("an agent whose containerd is frozen", async () => {
  const daemon = await startContainerd({
    directory: join(directory, "daemon"),
    logger: silentLogger,
    clock: nodeClock,
  });
  try {
    const where = [
      "--master",
      `${HOST}:${base + 49}`,
      "--port",
      `${base + 41}`,
      "--work-dir",
      join(directory, "a3"),
    ];
    const agent = start("agent", ...where, "--runtime", "containerd", "--containerd-address", daemon.address);
    await logged(agent, "agent started");
    process.kill(daemon.pid, "SIGSTOP");
    expect(await terminate(agent)).toEqual(ORDERLY);
  } finally {
    await daemon.kill();
  }
});

test("an agent whose DNS server is unresponsive", async () => {
  // The agent runs in its own namespaces. Its lookup of the master would outlast the test's timeout.
  const [resolvConf, silentDns] = [join(directory, "resolv.conf"), join(directory, "silent-dns.cjs")];
  await writeFile(resolvConf, `${`nameserver ${HOST}\n`.repeat(3)}options timeout:30 attempts:5\n`);
  await writeFile(
    silentDns,
    `require("node:dgram").createSocket("udp4").on("message", () => console.error("DNS query")).bind(53, "${HOST}").unref();`,
  );
  const setup = 'ip link set lo up && mount --bind "$0" /etc/resolv.conf && exec "$@"';
  const where = ["--master", "master.example:5050", "--listen", HOST, "--work-dir", join(directory, "a4")];
  const agent = startTepui(["agent", ...where, "--runtime", "process"], {
    inside: ["unshare", "--net", "--mount", "sh", "-c", setup, resolvConf],
    env: { NODE_OPTIONS: `--require ${silentDns}` },
  });
  running.push(agent);
  await logged(agent, "DNS query");
  await logged(agent, "agent started");
  expect(await terminate(agent)).toEqual(ORDERLY);
});
