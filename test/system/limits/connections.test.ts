// Limits on streams and requests. The connections are in memory, to stay below the file descriptor limit.
// Guards: nothing.
import { once } from "node:events";
import { request } from "node:http";
import { Server } from "node:net";
import { type Duplex, duplexPair } from "node:stream";
import { afterEach, expect, test, vi } from "vitest";
import { OPERATOR_STREAMS_MAX, STORE_WATCHERS_MAX } from "../../../src/api/limits.ts";
import { createServicesApi } from "../../../src/frameworks/services/api/server.ts";
import { defaultSettings } from "../../../src/frameworks/services/definitions/index.ts";
import { EVENT_STREAMS_MAX, SERVICES_REQUESTS_MAX } from "../../../src/frameworks/shared/api/limits.ts";
import { nodeClock } from "../../../src/host/node/clock.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { startApi } from "../../unit/api/support/fixture.ts";
import { FakeLeadership, FakeServices, stateOf } from "../../unit/frameworks/services/api/fake-services.ts";

const HOST = "127.0.0.1";
const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

/** Returns the last server on which `start` calls `listen`. */
async function serverOf(start: () => Promise<unknown>): Promise<Server> {
  const listen = vi.spyOn(Server.prototype, "listen");
  await start();
  const server = listen.mock.contexts.at(-1) as Server;
  listen.mockRestore();
  return server;
}

async function startServices(): Promise<void> {
  const api = createServicesApi({
    leadership: new FakeLeadership({ services: new FakeServices(stateOf([], [])) }),
    settings: defaultSettings,
    serverInfo: { version: "0", masters: [] },
    clock: nodeClock,
    logger: silentLogger,
  });
  cleanups.push(() => api.close());
  await api.listen(HOST, 0);
}

function connectInMemory(server: Server): Duplex {
  const [near, far] = duplexPair();
  const ignore = () => far;
  server.emit(
    "connection",
    Object.assign(far, { setTimeout: ignore, setNoDelay: ignore, remoteAddress: HOST, localAddress: HOST }),
  );
  cleanups.unshift(() => far.destroy());
  return near;
}

function send(server: Server, path: string, method = "GET", accept = "*/*") {
  const headers = { Host: HOST, Accept: accept, "Content-Type": "application/json" };
  const ignore = () => undefined;
  return request({ path, method, headers, createConnection: () => connectInMemory(server) })
    .on("error", ignore)
    .on("response", (response) => response.on("error", ignore));
}

/** Opens `count` streams, which must succeed. @returns their responses */
async function openStreams(count: number, open: () => ReturnType<typeof send>) {
  const responses = await Promise.all(
    Array.from({ length: count }, async () => (await once(open(), "response"))[0]),
  );
  expect(new Set(responses.map(({ statusCode }) => statusCode))).toEqual(new Set([200]));
  return responses;
}

async function rejectionOf(sent: ReturnType<typeof send>): Promise<string> {
  const [response] = await once(sent, "response");
  return `${response.statusCode} ${(await once(response, "data"))[0]}`;
}

test("STORE_WATCHERS_MAX", async () => {
  const server = await serverOf(startApi);
  const watch = () => send(server, "/tepui/v1/stores/s?watch").end();
  await openStreams(STORE_WATCHERS_MAX, watch);
  expect(await rejectionOf(watch())).toMatch(/^503 .*\(STORE_WATCHERS_MAX\)/);
});

test("OPERATOR_STREAMS_MAX: exceeding the limit closes the oldest stream", async () => {
  const server = await serverOf(startApi);
  const subscribe = () => send(server, "/api/v1", "POST", "application/json").end('{"type":"SUBSCRIBE"}');
  const streams = [
    ...(await openStreams(1, subscribe)),
    ...(await openStreams(OPERATOR_STREAMS_MAX - 1, subscribe)),
  ];
  for (const stream of streams) stream.resume();
  const ended = once(streams[0], "end");
  await openStreams(1, subscribe);
  await ended;
  expect(streams.filter(({ complete }) => complete)).toHaveLength(1);
});

test("EVENT_STREAMS_MAX", async () => {
  const server = await serverOf(startServices);
  const listen = () => send(server, "/v2/events", "GET", "text/event-stream").end();
  await openStreams(EVENT_STREAMS_MAX, listen);
  expect(await rejectionOf(listen())).toMatch(/^503 .*\(EVENT_STREAMS_MAX\)/);
});

test("SERVICES_REQUESTS_MAX", async () => {
  const server = await serverOf(startServices);
  const leaveUnfinished = () => {
    send(server, "/v2/apps", "POST").write("{");
    return once(server, "request");
  };
  for (let i = 1; i < SERVICES_REQUESTS_MAX; i++) await leaveUnfinished();
  expect(await rejectionOf(send(server, "/v2/apps").end())).toMatch(/^200 /);
  await leaveUnfinished();
  expect(await rejectionOf(send(server, "/v2/apps").end())).toMatch(/^503 .*\(SERVICES_REQUESTS_MAX\)/);
});
