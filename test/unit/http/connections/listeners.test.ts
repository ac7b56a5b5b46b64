// Every kind of listener puts its connections into the pool, under the right owner.
import { once } from "node:events";
import { type AddressInfo, connect, Server, type Socket } from "node:net";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { startAgentHttp } from "../../../../src/agents/http/server.ts";
import { startDnsListener } from "../../../../src/dns/protocol/listener.ts";
import { SERVICES_REQUESTS_MAX } from "../../../../src/frameworks/shared/api/limits.ts";
import { ApiServer, type ApiServerOptions } from "../../../../src/frameworks/shared/api/server.ts";
import { tcpNetwork } from "../../../../src/host/net/tcp-network.ts";
import { nodeClock } from "../../../../src/host/node/clock.ts";
import { createTlsNetwork } from "../../../../src/host/tls/network.ts";
import { createTlsPort } from "../../../../src/host/tls/port.ts";
import { createCa, issueCertificate } from "../../../../src/http/ca.ts";
import { FIRST_REQUEST_TIMEOUT_MS } from "../../../../src/http/connections/limits.ts";
import { connections } from "../../../../src/http/connections/process-pool.ts";
import { listenAndProxy } from "../../../../src/http/tcp-proxy.ts";
import { silentLogger as logger, type Network } from "../../../../src/kernel/ports.ts";
import { staticTlsFiles } from "../../../support/certificates.ts";
import { limitOpenFiles } from "../../../support/connections.ts";
import { Rig } from "../../agents/rig/rig.ts";
import { startApi } from "../../api/support/fixture.ts";
import { createCluster } from "../../frameworks/docker/server/harness.ts";

const HOST = "127.0.0.1";
const POLL = { timeout: 20_000 };
const authority = await createCa("test", Date.now());
const { cert, key } = await issueCertificate(authority, { name: "m1", hosts: [HOST] }, Date.now());
const files = staticTlsFiles({
  cert: Buffer.from(cert),
  key: Buffer.from(key),
  ca: Buffer.from(authority.cert),
});

beforeEach(() => vi.waitUntil(() => connections.usage().files === 0, POLL).then(() => undefined));

/** Returns the first TCP port on which `start` listens. */
async function portOf(start: () => Promise<unknown>): Promise<number> {
  const listen = vi.spyOn(Server.prototype, "listen");
  await start();
  const addresses = listen.mock.contexts.map((server) => (server as Server).address());
  listen.mockRestore();
  return (addresses.find((each) => typeof each === "object") as AddressInfo).port;
}

async function closeLater(started: Promise<{ close(): unknown }>): Promise<void> {
  const server = await started;
  onTestFinished(() => void server.close());
}

async function open(port: number, isTls = false): Promise<Socket> {
  const socket = isTls ? connectTls({ host: HOST, port, ca: authority.cert }) : connect(port, HOST);
  onTestFinished(() => void socket.destroy());
  await once(
    socket.on("error", () => undefined),
    isTls ? "secureConnect" : "connect",
  );
  return socket;
}

async function get(socket: Socket, path: string, user?: string): Promise<string> {
  socket.write(`GET ${path} HTTP/1.1\r\nHost: ${HOST}\r\n${user ? `Authorization: ${user}\r\n` : ""}\r\n`);
  const [bytes] = await once(socket.resume(), "data");
  socket.pause();
  return String(bytes);
}

const closed = (socket: Socket) => new Promise((resolve) => socket.resume().once("close", resolve));

/** Returns a function that lets the deadlines of the connections pass, once the server has accepted that many. */
function captureDeadlines(): (count: number) => Promise<void> {
  const [set, clear] = [vi.spyOn(globalThis, "setTimeout"), vi.spyOn(globalThis, "clearTimeout")];
  onTestFinished(() => void vi.restoreAllMocks());
  return async (count) => {
    await vi.waitUntil(() => Object.values(connections.usage().open).reduce((a, b) => a + b) === count, POLL);
    const cleared = new Set(clear.mock.calls.flat());
    for (const [i, [action, delayMs]] of set.mock.calls.entries())
      if (delayMs === FIRST_REQUEST_TIMEOUT_MS && !cleared.has(set.mock.results[i]?.value)) action();
  };
}

/** The Authorization header is `admin`, or the name of a member's namespace. */
async function startServices(options: Partial<ApiServerOptions> = {}) {
  const server = new ApiServer({
    routes: [],
    stream: {
      framework: "",
      path: "/events",
      openCount: () => 0,
      handler: () => async () => ({ status: 204 }),
    },
    leader: () => ({ isLeader: true }),
    authorizer: async ({ authorization: name }) => {
      if (name === undefined) return { status: 401, isAllowed: false, reason: "" };
      const memberships = [{ namespace: name, role: "developer" } as const];
      return {
        status: 200,
        isAllowed: true,
        reason: "",
        name,
        role: name === "admin" ? name : "member",
        memberships,
      };
    },
    tls: createTlsPort({ files, logger, allowsPlain: () => true }),
    clock: nodeClock,
    logger,
    ...options,
  });
  onTestFinished(() => server.close());
  return { server, ...(await server.listen(HOST, 0)) };
}

async function startAgent(): Promise<void> {
  const agent = await new Rig().startAgent();
  await closeLater(startAgentHttp({ agent, version: "", logger, host: HOST, port: 0, workDirectory: "" }));
}

const startRaft = (network: Network) =>
  closeLater(network.listen(`${HOST}:0`, () => ({ onFrame: vi.fn(), onClose: vi.fn() })));

test.each<[string, () => Promise<unknown>]>([
  ["master", startApi],
  ["agent", startAgent],
  ["services", startServices],
  ["Docker", createCluster],
  ["Raft", () => startRaft(tcpNetwork)],
  ["Raft with TLS", () => startRaft(createTlsNetwork(files, logger))],
  ["DNS", () => closeLater(startDnsListener([HOST], 0, () => null, vi.fn()))],
])("%s: silent connections have a share and a deadline", async (_, start) => {
  const port = await portOf(start);
  const share = (limitOpenFiles() * 3) / 4;
  const before = connections.usage().closed;
  const passDeadlines = captureDeadlines();
  const ends = [];
  for (let i = 0; i <= share; i++) ends.push(closed(await open(port)));
  await ends[0];
  await passDeadlines(share);
  await Promise.all(ends);
  expect(connections.usage().closed).toEqual({
    ...before,
    share: before.share + 1,
    timeout: before.timeout + share,
  });
});

test("the deadline covers the TLS handshake and the headers, and ends with the first request", async () => {
  const { port } = await startServices();
  const passDeadlines = captureDeadlines();
  const [handshake, headers, used] = [await open(port), await open(port, true), await open(port, true)];
  handshake.write(Buffer.of(0x16, 3));
  headers.write("GET /pi");
  await get(used, "/ping");
  const ends = Promise.all([text(headers), closed(handshake)]);
  await passDeadlines(3);
  expect((await ends)[0]).toMatch(/408 .*\(FIRST_REQUEST_TIMEOUT_MS\)/s);
  expect(await get(used, "/ping")).toContain("200 OK");
});

test.each<[string, () => Promise<unknown>]>([
  ["/api/v1/scheduler", startApi],
  ["/api/v1/executor", startAgent],
])("a client of %s keeps its unused second connection", async (path, start) => {
  const port = await portOf(start);
  const passDeadlines = captureDeadlines();
  const [first, second] = [await open(port), await open(port)];
  await get(first, path);
  await passDeadlines(2);
  expect(await get(second, "/health")).toContain("200 OK");
});

test.each([
  ["unauthenticated clients", "/ping", undefined],
  ["namespace shop", "/events", "shop"],
])("idle connections of %s displace only each other", async (owner, path, user) => {
  const { port } = await startServices();
  const count = limitOpenFiles();
  const [admin, bank, oldest] = [await open(port, true), await open(port, true), await open(port, true)];
  await Promise.all([get(admin, "/events", "admin"), get(bank, "/events", "bank"), get(oldest, path, user)]);
  const farewell = text(oldest);
  for (let i = 0; i < count; i++) await get(await open(port), path, user);
  expect(await farewell).toMatch(new RegExp(`503 .*Too many connections of ${owner}`, "s"));
  for (const socket of [admin, bank, await open(port, true)])
    expect(await get(socket, "/ping")).toContain("200 OK");
});

test("a standby keeps the admin's connection", async () => {
  const address = `${HOST}:${(await startServices()).port}`;
  const { port } = await startServices({ leader: () => ({ isLeader: false, address }) });
  const admin = await open(port);
  await get(admin, "/events", "admin");
  for (let left = limitOpenFiles(); left > 0; left--) await get(await open(port), "/ping");
  expect(await get(admin, "/events", "admin")).toContain("204");
});

test("unfinished requests keep out only clients without a credential", async () => {
  const { port, server } = await startServices();
  for (let i = 0; i < SERVICES_REQUESTS_MAX; i++) server.traffic.enter();
  expect(await get(await open(port), "/events")).toContain("HTTP/1.1 503");
  for (const user of ["admin", "bank"])
    expect(await get(await open(port), "/events", user)).toContain("HTTP/1.1 204");
});

test("a published port has no deadline, and takes no room from another namespace's port or from the API", async () => {
  const publish = (namespace: string) =>
    portOf(() =>
      closeLater(
        listenAndProxy(
          { host: HOST, port: 0 },
          async () => new PassThrough(),
          () => namespace,
        ),
      ),
    );
  const [shop, bank, api] = [await publish("shop"), await publish("bank"), await startServices()];
  const count = limitOpenFiles() / 2;
  const passDeadlines = captureDeadlines();
  const customer = await open(bank);
  const evicted = closed(await open(shop));
  for (let i = 1; i < count; i++) await open(shop);
  await evicted;
  await passDeadlines(count);
  expect(await get(await open(api.port), "/events", "admin")).toContain("HTTP/1.1 204");
  expect(await get(customer, "/echo")).toContain("/echo");
});
