// HTTP and TCP probes against local test servers.
import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { networkProbes } from "../../../../src/agents/checks/network-probes.ts";

const HOST = "127.0.0.1";
const neverAborted = new AbortController().signal;

async function listen(onConnection: (socket: Socket) => void): Promise<{ server: Server; port: number }> {
  const server = createServer(onConnection).listen(0, HOST);
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const address = server.address();
  return { server, port: typeof address === "object" ? (address?.port ?? 0) : 0 };
}

async function probe(
  response: string,
  path = "/",
  signal = neverAborted,
): Promise<{ status: number; line: string }> {
  let line = "";
  const { port } = await listen((socket) => {
    socket.once("data", (data) => {
      line = data.toString().split("\r\n")[0] ?? "";
      socket.end(response);
    });
  });
  const outcome = await networkProbes.probe({ kind: "http", scheme: "http", host: HOST, port, path }, signal);
  return { status: outcome.kind === "http" ? outcome.statusCode : 0, line };
}

test("HTTP: reports the status code, also for a redirect and a malformed response", async () => {
  expect(await probe("HTTP/1.1 503 No\r\nContent-Length: 2\r\n\r\nno")).toMatchObject({ status: 503 });
  const elsewhere = "HTTP/1.1 302 Found\r\nLocation: /else\r\nContent-Length: 0\r\n\r\n";
  expect(await probe(elsewhere)).toMatchObject({ status: 302 });
  expect(await probe("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\n")).toMatchObject({ status: 200 });
});

test("HTTP: sends any path to the task's own server", async () => {
  const { line } = await probe("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", "//else.where/ä b?c#d");
  expect(line).toBe("GET //else.where/%C3%A4%20b?c HTTP/1.1");
});

test("HTTP: fails on a missing or truncated response", async () => {
  await expect(probe("")).rejects.toThrow();
  await expect(probe("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nhalf")).rejects.toThrow();
});

test("TCP: reports whether the connection succeeds", async () => {
  const { server, port } = await listen((socket) => socket.resume());
  expect(await networkProbes.probe({ kind: "tcp", host: HOST, port }, neverAborted)).toMatchObject({
    succeeded: true,
  });
  server.close();
  await once(server, "close");
  expect(await networkProbes.probe({ kind: "tcp", host: HOST, port }, neverAborted)).toMatchObject({
    succeeded: false,
  });
});
