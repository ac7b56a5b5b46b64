// A response that ends because no master confirms its client's access says so, and is logged.
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, connect } from "node:net";
import { text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import { hijack } from "../../../src/frameworks/docker/http/hijack.ts";
import { streamProgress } from "../../../src/frameworks/docker/images/progress.ts";
import { waitForContainer } from "../../../src/frameworks/docker/lifecycle/wait.ts";
import { HijackedClient } from "../../../src/frameworks/docker/streams/hijacked.ts";
import { createCa, issueCertificate } from "../../../src/http/ca.ts";
import { OpenResponses, onAccessUnconfirmed } from "../../../src/http/open-responses.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";

const REASON =
  "The server ended the response, because no master with a quorum has confirmed your access for 10 s";
const FIELDS = { client: "127.0.0.1", path: "/stream" };

type Handler = (response: ServerResponse) => unknown;

async function serveUntilClosed(
  handle: Handler,
  isRevoked = () => Promise.reject<boolean>(new Error("no quorum")),
) {
  const logger = { ...silentLogger, warn: vi.fn(), info: vi.fn() };
  const open = new OpenResponses({ after: (_delayMs, action) => setImmediate(action) }, logger);
  const server = createServer((_request, response) => {
    // An agent checks both the holder and the credential.
    open.watch(response, isRevoked);
    open.watch(response, isRevoked);
    handle(response);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  client.write("GET /stream?ticket=secret HTTP/1.1\r\nHost: a\r\n\r\n");
  return { received: await text(client), logger };
}

function dockerCall(response: ServerResponse): never {
  return {
    response,
    request: response.req,
    query: new URLSearchParams("condition=removed"),
    signal: new AbortController().signal,
    engine: { containers: { watch: () => () => undefined } },
    hijack: (type: string) => hijack(response.req, response, type),
  } as never;
}

test("before the headers, the client gets a 503, and the handler's late response does not throw", async () => {
  const handle = vi.fn<Handler>();
  const { received, logger } = await serveUntilClosed(handle);
  const [head, body] = received.split("\r\n\r\n");
  expect(head).toMatch(new RegExp(`^HTTP/1.1 503 .*Content-Length: ${body?.length}$`, "s"));
  expect(body).toBe(`${REASON}. The request may or may not take effect`);
  expect(logger.warn.mock.calls).toEqual([["closing a connection: no master confirms its access", FIELDS]]);
  expect(() => handle.mock.calls[0]?.[0].writeHead(200).end("late")).not.toThrow();
});

test.each<[string, Handler, string]>([
  ["a download gets no foreign bytes", (response) => response.write("data"), "\r\n4\r\ndata\r\n"],
  [
    "Docker's attach gets an error frame",
    (response) => new HijackedClient(dockerCall(response), false, false),
    `\r\n\r\n\x03\0\0\0\0\0\0${String.fromCharCode(REASON.length + 2)}${REASON}\r\n`,
  ],
  [
    "Docker's wait gets an error",
    (response) => waitForContainer(dockerCall(response), { id: "a" } as never),
    `{"Error":{"Message":"${REASON}"},"StatusCode":-1}\n\r\n`,
  ],
  [
    "Docker's progress gets an error",
    (response) => streamProgress(response, (report) => new Promise(() => report({ status: "Pulling" }))),
    `{"errorDetail":{"message":"${REASON}"},"error":"${REASON}"}\r\n\r\n`,
  ],
])("after the headers, %s and is cut off", async (_name, handle, end) => {
  const { received, logger } = await serveUntilClosed(handle);
  expect(received.slice(-end.length)).toBe(end);
  expect(logger.warn).toHaveBeenCalledOnce();
});

test("over TLS, the reason follows a write that is still in progress", async () => {
  const ca = await createCa("test", Date.now());
  const pair = await issueCertificate(ca, { name: "server", hosts: ["127.0.0.1"] }, Date.now());
  const server = createTlsServer(pair, (_request, response) => {
    // The timers of a heartbeat and of the check fire in the same turn of the event loop.
    const after = (_delayMs: number, action: () => void) => {
      setTimeout(() => response.write("heartbeat"), 5);
      setTimeout(action, 5);
    };
    onAccessUnconfirmed(response, (reason) => response.write(reason));
    new OpenResponses({ after }, silentLogger).watch(response, () => Promise.reject(new Error("no quorum")));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const client = connectTls({ port: (server.address() as AddressInfo).port, host: "127.0.0.1", ca: ca.cert });
  client.write("GET /stream HTTP/1.1\r\nHost: a\r\n\r\n");
  expect(await text(client)).toContain(REASON);
});

test("a client that does not read cannot keep its connection", async () => {
  const open = new OpenResponses({ after: (_delayMs, action) => setImmediate(action) }, silentLogger);
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  onTestFinished(() => void [client.destroy(), server.close()]);
  client.write("GET /stream HTTP/1.1\r\nHost: a\r\n\r\n");
  const [request, response] = await once(server, "request");
  response.write(Buffer.alloc(64 * 1024 * 1024));
  open.watch(response, () => Promise.reject(new Error("no quorum")));
  await expect.poll(() => request.socket.destroyed).toBe(true);
});

test("a stream ends even if writing the reason throws", async () => {
  const { received } = await serveUntilClosed((response) => {
    response.flushHeaders();
    onAccessUnconfirmed(response, () => {
      throw new Error("cannot encode");
    });
  });
  expect(received).toContain("200 OK");
});

test("a revocation is logged, and is not reported as an outage", async () => {
  const { received, logger } = await serveUntilClosed(vi.fn(), async () => true);
  expect([received, logger.warn.mock.calls]).toEqual(["", []]);
  expect(logger.info.mock.calls).toEqual([["closing a connection: access was revoked", FIELDS]]);
});
