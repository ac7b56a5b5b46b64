// The ingress proxy, with real sockets.
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { type AddressInfo, connect, type Socket, Server as TcpServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, expect, test, vi } from "vitest";
import { Ingress } from "../../../../src/frameworks/services/ingress/ingress.ts";
import {
  type IngressApp,
  liveTasksOf,
  type Target,
  targetsOf,
} from "../../../../src/frameworks/services/ingress/targets.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";

const HOST = "127.0.0.1";
const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});

/** Starts a server that responds with its name and the request body. */
async function instance(name: string): Promise<Target> {
  const server = createServer(async (request, response) => {
    let text = name;
    for await (const part of request) text += part;
    response.end(text);
  });
  return { host: HOST, port: await listening(server) };
}

async function listening(server: Server, port = 0): Promise<number> {
  await new Promise<void>((resolve) => void server.listen(port, HOST, resolve));
  cleanups.push(() => void server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

async function freePort(): Promise<number> {
  const server = createServer();
  const port = await listening(server);
  await new Promise((resolve) => void server.close(resolve));
  return port;
}

async function sendRequest(port: number, body = ""): Promise<string> {
  const request = { method: "POST", body, headers: { Connection: "close" } };
  for (;;) {
    const response = await fetch(`http://${HOST}:${port}`, request).catch(() => null);
    if (response !== null) return response.text();
  }
}

test("balances round-robin, skips dead instances and logs them once", async () => {
  const logged: object[] = [];
  const warn = (event: string, fields?: object) => void logged.push({ event, ...fields });
  const ingress = new Ingress(HOST, { ...silentLogger, warn });
  cleanups.push(() => ingress.close());
  const [port, dead] = [await freePort(), { host: HOST, port: await freePort() }];
  ingress.setTargets(new Map([[port, [await instance("a"), dead, await instance("b")]]]));
  const responses = new Set([
    await sendRequest(port),
    await sendRequest(port),
    await sendRequest(port),
    await sendRequest(port),
  ]);
  expect(responses).toEqual(new Set(["a", "b"]));
  const long = "x".repeat(1_000_000);
  expect((await sendRequest(port, long)).slice(1)).toBe(long);
  const error = expect.stringContaining("ECONNREFUSED");
  expect(logged).toEqual([{ event: "ingress.connect-failed", port, address: `${HOST}:${dead.port}`, error }]);
});

test("a stopping ingress refuses new connections and completes the established ones", async () => {
  const [ingress, port] = [new Ingress(HOST, silentLogger), await freePort()];
  const backend = createServer();
  ingress.setTargets(new Map([[port, [{ host: HOST, port: await listening(backend) }]]]));
  const pending = sendRequest(port);
  const [, response] = await once(backend, "request");
  const onDrained = vi.fn();
  const drained = ingress.drain().then(onDrained);
  await expect(fetch(`http://${HOST}:${port}`)).rejects.toThrow();
  expect(onDrained).not.toHaveBeenCalled();
  response.end("late");
  expect(await pending).toBe("late");
  await drained;
});

test("sends no client to an instance whose connection failed until a probe reaches it", async () => {
  const ingress = new Ingress(HOST, silentLogger);
  cleanups.push(() => ingress.close());
  const [port, dead] = [await freePort(), { host: HOST, port: await freePort() }];
  const targets = new Map([[port, [dead, await instance("a")]]]);
  ingress.setTargets(targets);
  expect(await sendRequest(port)).toBe("a");
  // A poll that lists the instance again does not restore it.
  ingress.setTargets(targets);
  const sockets: Socket[] = [];
  const revived = createServer((_, response) => response.end("b"));
  await listening(
    revived.on("connection", (socket) => sockets.push(socket)),
    dead.port,
  );
  while ((await sendRequest(port)) !== "b") await sleep(50);
  // The probe sends nothing.
  expect(sockets[0]?.bytesRead).toBe(0);
});

test("holds a connection until an instance is available", async () => {
  const ingress = new Ingress(HOST, silentLogger);
  cleanups.push(() => ingress.close());
  const port = await freePort();
  ingress.setTargets(new Map([[port, []]]));
  const waiting = sendRequest(port);
  ingress.setTargets(new Map([[port, [await instance("a")]]]));
  expect(await waiting).toBe("a");
});

test("keeps its port and targets after a failed accept", async () => {
  const ingress = new Ingress(HOST, silentLogger);
  cleanups.push(() => ingress.close());
  const [port, target] = [await freePort(), await instance("a")];
  const listen = vi.spyOn(TcpServer.prototype, "listen");
  cleanups.push(() => listen.mockRestore());
  ingress.setTargets(new Map([[port, [target]]]));
  expect(await sendRequest(port)).toBe("a");
  (listen.mock.contexts[0] as TcpServer).emit("error", new Error("accept EMFILE"));
  ingress.setTargets(new Map([[port, [target]]]));
  expect(listen).toHaveBeenCalledTimes(1);
  expect(await sendRequest(port)).toBe("a");
});

test("opens only the TCP ports that have a service port", () => {
  const web: IngressApp = {
    container: { portMappings: [{ servicePort: 80 }, { servicePort: 53, protocol: "udp" }] },
    backends: [
      { servicePort: 80, host: "a", port: 31_000 },
      { servicePort: 53, host: "a", port: 31_001 },
    ],
  };
  const api: IngressApp = {
    portDefinitions: [{ port: 0 }, { port: 81 }],
    backends: [{ servicePort: 81, host: "e", port: 31_001 }],
  };
  expect([...targetsOf([web, api])]).toEqual([
    [80, [{ host: "a", port: 31_000 }]],
    [81, [{ host: "e", port: 31_001 }]],
  ]);
});

test("closes the connections to a task that has ended, but not to one that only stopped serving", async () => {
  // Like a task on an absent agent, it does not close its side.
  const server = new TcpServer({ allowHalfOpen: true }, (socket) =>
    socket.on("data", (bytes) => socket.write(bytes)),
  );
  await once(server.listen(0, HOST), "listening");
  const ingress = new Ingress(HOST, silentLogger);
  const port = await freePort();
  const app = { id: "/db", portDefinitions: [{ port }] };
  const backend = {
    servicePort: port,
    host: HOST,
    port: (server.address() as AddressInfo).port,
    taskId: "db.1",
  };
  ingress.setTargets(targetsOf([{ ...app, backends: [backend] }]));
  const client = await vi.waitFor(async () => {
    const socket = connect(port, HOST);
    await once(socket, "connect");
    return socket;
  });
  cleanups.push(() => [ingress.close(), server.close(), client.destroy()]);
  const unreachable = { id: "db.1", host: HOST, ports: [], state: "TASK_UNREACHABLE" };
  for (const apps of [[], [], [{ ...app, tasks: [unreachable] }]]) {
    ingress.disconnectEndedTasks(liveTasksOf(apps));
    client.write("row");
    expect(String(await once(client, "data"))).toBe("row");
  }
  ingress.disconnectEndedTasks(liveTasksOf([{ ...app, tasks: [] }]));
  await once(client, "end");
});
