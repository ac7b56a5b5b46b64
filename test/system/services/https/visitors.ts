// The load of the HTTPS test. It prints one line of JSON for each visit. Like a browser, a visitor tries the next address
// of a host if one does not accept the connection. It verifies every certificate.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { Client, credentials } from "@grpc/grpc-js";
import { WebSocket } from "ws";
import { asFreshSocket } from "../../../../src/http/connections/fresh-socket.ts";
import { TCP_PORT } from "./balancer.ts";
import { ECHO } from "./echo-service.ts";

export interface Visit {
  readonly kind: string;
  readonly startedAt: number;
  readonly endedAt: number;
  readonly error?: string;
}

const TIMEOUT_MS = 15_000;
const PAUSE_MS = 100;
/** The gRPC channel uses only the first. */
const addresses = process.argv.slice(2);
const ca = readFileSync("roots.pem");
let turn = 0;

async function open(servername: string): Promise<TLSSocket> {
  for (;;) {
    const socket = connect({ host: addresses[turn++ % addresses.length] ?? "", port: 443 });
    const isOpen = await once(socket, "connect", { signal: AbortSignal.timeout(300) }).catch(() => false);
    if (isOpen !== false) return asFreshSocket(connectTls({ socket, servername, ca }));
    socket.on("error", () => undefined).destroy();
  }
}

function openAtBalancer(servername: string): TLSSocket {
  return asFreshSocket(connectTls({ host: "127.0.0.1", port: TCP_PORT, servername, ca }));
}

async function fetchPage(host: string, body?: string, opened?: TLSSocket): Promise<void> {
  const socket = opened ?? (await open(host));
  const sent = request({ host, method: body === undefined ? "GET" : "POST", createConnection: () => socket });
  const [response] = (await once(sent.end(body), "response")) as [IncomingMessage];
  await text(response);
  if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
}

async function chatOverWebSocket(): Promise<void> {
  const socket = await open("api.example.com");
  const client = new WebSocket("wss://api.example.com/", { createConnection: () => socket });
  await once(client, "open");
  client.on("close", () => client.emit("error", new Error("closed"))).on("error", () => undefined);
  client.send("hello");
  const [message] = await once(client, "message");
  client.close();
  if (String(message) !== "hello") throw new Error(`echoed ${message}`);
}

const channel = new Client(`${addresses[0]}:443`, credentials.createSsl(ca), {
  "grpc.ssl_target_name_override": "grpc.example.com",
  "grpc.default_authority": "grpc.example.com",
});

async function chatOverGrpc(): Promise<void> {
  const call = channel.makeBidiStreamRequest(ECHO.path, ECHO.requestSerialize, ECHO.responseDeserialize);
  call.write(Buffer.from("hello"));
  // The response must arrive while the request is still open.
  // Until a stream has a response, Go's HTTP/2 client reports a broken connection only with the next message.
  const heartbeat = setInterval(() => call.write(Buffer.from("hello")), 500);
  const [message] = await once(call, "data").finally(() => clearInterval(heartbeat));
  const [{ code }] = await once(call.end(), "status");
  if (String(message) !== "hello" || code !== 0) throw new Error(`echoed ${message} with status ${code}`);
}

const VISITORS = {
  page: () => fetchPage("shop.example.com"),
  get: () => fetchPage("api.example.com"),
  post: () => fetchPage("api.example.com", randomUUID()),
  django: () => fetchPage("blog.example.com", undefined, openAtBalancer("blog.example.com")),
  websocket: chatOverWebSocket,
  grpc: chatOverGrpc,
};

// A visit does not wait for the previous one, so that one that hangs hides no other.
for (;;)
  for (const [kind, visit] of Object.entries(VISITORS)) {
    const startedAt = Date.now();
    void Promise.race([visit().catch(String), sleep(TIMEOUT_MS, "timeout")]).then((error) =>
      process.stdout.write(`${JSON.stringify({ kind, startedAt, endedAt: Date.now(), error })}\n`),
    );
    await sleep(PAUSE_MS / 3);
  }
