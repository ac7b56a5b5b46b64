// The gateway on a services port without TLS, with real TLS clients and servers.
import { once } from "node:events";
import {
  type AddressInfo,
  connect as connectTcp,
  createServer as createTcpServer,
  type Server,
} from "node:net";
import { Duplex } from "node:stream";
import { text } from "node:stream/consumers";
import { setImmediate } from "node:timers/promises";
import { connect, createServer } from "node:tls";
import { afterAll, beforeAll, expect, it } from "vitest";
import { withGateway } from "../../../../../src/frameworks/kubernetes/hosting/gateway.ts";
import { createCa, issueCertificate } from "../../../../../src/http/ca.ts";
import { createHttpServer } from "../../../../../src/http/server.ts";

const API = "api.dev.kubernetes.tepui";
const ETCD = "etcd.dev.kubernetes.tepui";
const host = "127.0.0.1";
const ca = await createCa("ca", Date.now());
const pair = await issueCertificate(ca, { name: "test", hosts: [API, ETCD], days: 1 }, Date.now());
const apiServer = createServer(pair, (socket) => socket.end("api server"));
const etcd = createServer(pair, (socket) => socket.end("etcd"));
let apiServers: readonly string[] = [];
const tls = withGateway(undefined, {
  apiServersOf: (cluster) => (cluster === "dev" ? apiServers : []),
  accept: (_cluster, _endpoint, socket) => etcd.emit("connection", socket),
});
const gateway = createHttpServer({ tls }, (_, response) => response.end("services"));
let port: number;

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, host), "listening");
  return (server.address() as AddressInfo).port;
}

beforeAll(async () => {
  port = await listen(gateway);
  const stopped = createServer();
  apiServers = [`${host}:${await listen(stopped)}`, `${host}:${await listen(apiServer)}`];
  stopped.close();
});

afterAll(() => {
  gateway.close().closeAllConnections();
  apiServer.close();
});

const read = (servername: string) => text(connect({ host, port, servername, ca: ca.cert }));

it("still serves plain HTTP", async () => {
  expect(await (await fetch(`http://${host}:${port}/`)).text()).toBe("services");
});

it("passes connections through to the API server that is running", async () => {
  expect([await read(API), await read(API.toUpperCase())]).toEqual(["api server", "api server"]);
});

it("does not wait for an API server that accepts connections and hangs", async () => {
  const hung = createTcpServer((socket) => socket.resume());
  const running = apiServers;
  apiServers = [`${host}:${await listen(hung)}`, ...running.slice(1)];
  expect([await read(API), await read(API)]).toEqual(["api server", "api server"]);
  apiServers = running;
  // It closes only when the gateway has closed its connection.
  await once(hung.close(), "close");
});

it("hands over the other endpoints, and closes connections to unknown clusters", async () => {
  expect(await read(ETCD)).toBe("etcd");
  expect(await read("api.other.kubernetes.tepui").catch(() => "")).toBe("");
});

it("reads a ClientHello that arrives in pieces", async () => {
  const tcp = connectTcp({ host, port, noDelay: true });
  const socket = new Duplex({
    read: () => undefined,
    async write(chunk: Buffer, _encoding, done) {
      for (let at = 0; at < chunk.length && tcp.writable; at += 3) {
        tcp.write(chunk.subarray(at, at + 3));
        await setImmediate();
      }
      done();
    },
  });
  tcp
    .on("data", (chunk) => socket.push(chunk))
    .on("error", () => undefined)
    .on("close", () => socket.push(null));
  expect(await text(connect({ socket, servername: API, ca: ca.cert }))).toBe("api server");
});
