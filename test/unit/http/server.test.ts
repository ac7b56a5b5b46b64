// The HTTP server's handling of idle connections and slow requests.
import { once } from "node:events";
import type { Server } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { afterEach, expect, test } from "vitest";
import { createHttpServer } from "../../../src/http/server.ts";

const GET = "GET / HTTP/1.1\r\nHost: here\r\n\r\n";
const servers: Server[] = [];
const sockets: Socket[] = [];

afterEach(() => {
  for (const socket of sockets.splice(0)) socket.destroy();
  for (const server of servers.splice(0)) server.close().closeAllConnections();
});

async function startServer(): Promise<() => Promise<Socket>> {
  const server = createHttpServer({ timeoutMs: 100 }, (request, response) => {
    request.resume().once("end", () => response.end("served"));
  });
  servers.push(server.listen(0, "127.0.0.1"));
  await once(server, "listening");
  return async () => {
    const socket = connect((server.address() as AddressInfo).port, "127.0.0.1").setEncoding("utf8");
    sockets.push(socket);
    await once(socket, "connect");
    return socket;
  };
}

async function responseTo(socket: Socket, text: string): Promise<string> {
  socket.write(text);
  return String((await once(socket, "data"))[0]);
}

test("keeps idle connections open before and after requests, and times out incomplete requests", async () => {
  const open = await startServer();
  const unused = await open();
  const used = await open();
  expect(await responseTo(used, GET)).not.toMatch(/^keep-alive:/im);
  // Each of these ends after the connections above have been idle for longer than the request timeout.
  for (const partial of ["GET / HT", "POST / HTTP/1.1\r\nHost: here\r\nContent-Length: 9\r\n\r\nhalf"]) {
    expect(await responseTo(await open(), partial)).toContain("408 Request Timeout");
  }
  expect(await responseTo(unused, GET)).toContain("served");
  expect(await responseTo(used, GET)).toContain("served");
  expect(await responseTo(unused, "GET /"), "the timeout applies once a request has started").toContain(
    "408 Request Timeout",
  );
});

test("rejects malformed requests", async () => {
  const open = await startServer();
  expect(await responseTo(await open(), "hello\r\n\r\n")).toContain("400 Bad Request");
});

test("names the exceeded limit in the error response", async () => {
  const open = await startServer();
  const long = `GET / HTTP/1.1\r\nX-Fill: ${"x".repeat(33_000)}\r\n\r\n`;
  expect(await responseTo(await open(), long)).toMatch(/431 .* 32768 bytes \(REQUEST_HEAD_BYTES_MAX\)$/s);
  expect(await responseTo(await open(), "GET /")).toMatch(/408 .*\(REQUEST_HEAD_TIMEOUT_MS\)/s);
});

test.each([
  ["Content-Length: 4", "bodystdin"],
  ["Content-Length: 9", "half"],
  ["Transfer-Encoding: chunked", "4\r\nhalf\r\n"],
])("an upgrade with %s gets the socket itself, and all bytes after the headers", async (header, rest) => {
  const open = await startServer();
  servers[0]?.on("upgrade", (request, socket, head) => socket.end(`${socket === request.socket} ${head}`));
  const request = `POST / HTTP/1.1\r\nHost: here\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n${header}\r\n\r\n${rest}`;
  expect(await responseTo(await open(), request)).toBe(`true ${rest}`);
});

test("sends each write as its own chunk, as the clients of Mesos expect", async () => {
  const open = await startServer();
  servers[0]?.removeAllListeners("request").on("request", (_, response) => {
    for (const record of ["one", "two"]) response.write(record);
  });
  expect(await responseTo(await open(), GET)).toMatch(/\r\n3\r\none\r\n3\r\ntwo\r\n$/);
});
