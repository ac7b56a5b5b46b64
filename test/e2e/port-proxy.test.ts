// Docker's published ports outlive the services process. An echo server on the loopback interface stands for a container.
// Guards: access.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readdir, readFile, stat } from "node:fs/promises";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { recordKeyOf } from "../../src/frameworks/docker/ports/model.ts";
import { Store } from "../../src/frameworks/sdk/index.ts";
import { eventually, startTestCluster, TEPUI_COMMAND, type TestCluster } from "../support/cluster.ts";

const HOST = "127.0.0.1";
const POLL = { timeout: 60_000, interval: 100 };
const echo = createServer((socket) => socket.on("error", () => undefined).pipe(socket));
let cluster: TestCluster;
let services: ChildProcess | undefined;

const port = (name: "api" | "echo" | "first" | "second") =>
  cluster.port + { api: 90, echo: 91, first: 92, second: 93 }[name];
const directory = () => join(cluster.dataDirectory, "port-proxy");
const send = (socket: Socket) => text(socket.end("hello")).catch(({ code }) => code);
const request = () => send(connect(port("first"), HOST));

async function publish(owner: "first" | "second"): Promise<void> {
  const ports = [{ containerPort: port("echo"), protocol: "tcp", hostIp: HOST, hostPort: port(owner) }];
  const backends = [{ agentAddress: `${HOST}:${port("echo")}`, containerId: owner, ipAddress: HOST }];
  const put = { [recordKeyOf("", owner)]: JSON.stringify({ namespace: "", owner, ports, backends }) };
  await new Store({ masters: cluster.apis, name: "docker" }).change({ put });
}

async function stop(signal: NodeJS.Signals): Promise<void> {
  if (services?.kill(signal)) await once(services, "exit");
}

/** It is a standby, because the cluster's own services process leads. */
async function start(env: NodeJS.ProcessEnv = {}): Promise<void> {
  const { apis, dataDirectory } = cluster;
  const flags = [
    "--master",
    apis.join(),
    "--port",
    `${port("api")}`,
    "--docker-socket",
    join(dataDirectory, "docker.sock"),
  ];
  const [program = "", ...args] = [...TEPUI_COMMAND, "services", ...flags];
  const child = spawn(program, args, {
    env: { ...process.env, TEPUI_RUNTIME_DIRECTORY: dataDirectory, ...env },
    stdio: ["ignore", "pipe", "ignore"],
  });
  services = child;
  await once(child.stdout, "data");
}

async function proxies(): Promise<readonly number[]> {
  const pids = (await readdir("/proc")).map(Number).filter(Boolean);
  const commands = await Promise.all(
    pids.map((pid) => readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "")),
  );
  return pids.filter((_, at) => commands[at]?.endsWith(`\0${directory()}\0`));
}

/** Returns the distinct results of the requests that were sent meanwhile. */
async function underLoad(action: () => Promise<void>): Promise<readonly string[]> {
  const results = new Set<string>();
  const done = action().then(() => true);
  do results.add(await request());
  while (!(await Promise.race([done, sleep(5, false)])));
  return [...results];
}

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 1, agents: 0, hasServices: true });
  await cluster.ready();
  await eventually("a leader", async () => (await fetch(`http://${cluster.services?.api}/v2/apps`)).ok);
  await once(echo.listen(port("echo"), HOST), "listening");
  await publish("first");
  await start();
  await eventually("the port to open", async () => (await request()) === "hello");
});

afterAll(async () => {
  await stop("SIGKILL");
  echo.close();
  await cluster?.destroy();
});

test.each(["SIGTERM", "SIGKILL"] as const)(
  "a restart after %s loses no request and no connection",
  async (signal) => {
    const [open, before] = [connect(port("first"), HOST), await proxies()];
    expect(await underLoad(() => stop(signal).then(() => start()))).toEqual(["hello"]);
    expect(await send(open)).toBe("hello");
    expect(await proxies()).toEqual(before);
  },
);

test("only the services' user reaches the control socket", async () => {
  expect((await stat(directory())).mode & 0o777).toBe(0o700);
});

test("the proxy follows the store while the services process is down", async () => {
  await stop("SIGTERM");
  await publish("second");
  await expect.poll(() => send(connect(port("second"), HOST)), POLL).toBe("hello");
  await start();
});

test("a proxy with other settings takes the sockets over, and the old one exits with its last connection", async () => {
  const [open, [old]] = [connect(port("first"), HOST), await proxies()];
  const results = await underLoad(async () => {
    await stop("SIGTERM");
    await start({ NODE_NO_WARNINGS: "changed" });
    expect(await proxies()).toHaveLength(2);
    expect(await send(open)).toBe("hello");
    await expect.poll(proxies, POLL).not.toContain(old);
  });
  expect([...results, await request()]).toEqual(["hello", "hello"]);
});

test("the services process replaces a proxy that was killed", async () => {
  for (const pid of await proxies()) process.kill(pid, "SIGKILL");
  await expect.poll(request, POLL).toBe("hello");
  expect(await proxies()).toHaveLength(1);
});

test("the proxy gives the ports up to a services process that does not use it, as after a rollback", async () => {
  await stop("SIGTERM");
  await start({ TEPUI_RUNTIME_DIRECTORY: undefined });
  await expect.poll(proxies, POLL).toEqual([]);
  await expect.poll(request, POLL).toBe("hello");
});
