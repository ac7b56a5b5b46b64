// Routing, versions, bodies and hijacking of the Engine API's server.
import { once } from "node:events";
import { stat, writeFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { listenOnSocket } from "../../../../../src/frameworks/docker/hosting/listeners.ts";
import { DOCKER_JSON_BYTES_MAX } from "../../../../../src/frameworks/docker/http/limits.ts";
import { call, createCluster, readResponse, requestText } from "./harness.ts";

const UPGRADE = ["Connection: Upgrade", "Upgrade: tcp"];

function failure(status: number, part: string) {
  return { status, body: { message: expect.stringContaining(part) } };
}

test("routes match with and without a version, and literal paths win", async () => {
  const { local } = (await createCluster()).leader;
  expect(await call(local(), "GET /things/json")).toEqual({ status: 200, body: "list" });
  expect((await call(local(), "GET /v1.40/things/a/b%3Ac?x=1%202")).body).toMatchObject({
    params: { name: "a/b:c" },
    version: 40,
    query: { x: "1 2" },
    namespace: "",
    principal: null,
    address: null,
  });
  expect((await call(local(), "POST /things//web")).body).toMatchObject({
    params: { id: "web" },
    version: 45,
  });
  expect(await call(local(), "GET /v1.46/things/json")).toEqual(
    failure(400, "Maximum supported API version is 1.45"),
  );
  expect(await call(local(), "GET /v1.39/things/json")).toEqual(
    failure(400, "Minimum supported API version is 1.40"),
  );
  expect(await call(local(), "GET /things/%ff")).toEqual(failure(400, "percent-encoding"));
  expect(await call(local(), "DELETE /things/a")).toEqual(failure(404, "page not found"));
  expect(await call(local(), "GET /bug")).toEqual(failure(500, "a bug"));
});

test.each(["POST /things/a", "POST /exec/a/start"])(
  "%s rejects malformed and oversized bodies",
  async (line) => {
    const { local } = (await createCluster()).leader;
    for (const body of ["{", "[]", "1", "{}{}"])
      expect(await call(local(), line, body)).toEqual(failure(400, "invalid JSON"));
    expect(await call(local(), line, "{}", ["Content-Type: text/plain"])).toEqual(
      failure(400, "Content-Type"),
    );
    const largest = "{}".padEnd(DOCKER_JSON_BYTES_MAX);
    const accepted = local();
    accepted.write(requestText(line, largest));
    expect(String((await once(accepted, "data"))[0])).toMatch(/^HTTP\/1.1 200/);
    expect(await call(local(), line, `${largest} `)).toEqual(failure(413, "DOCKER_JSON_BYTES_MAX"));
  },
);

test.each([
  ["an upgrade", requestText("POST /v1.45/exec/a/start", '{"a":1}', UPGRADE), 101],
  ["no Upgrade header", requestText("POST /exec/a/start?x=1", '{"a":1}'), 200],
  [
    "a chunked body",
    `${requestText("POST /exec/a/start", "", [...UPGRADE, "Content-Type: application/json", "Transfer-Encoding: chunked"])}2\r\n{"\r\n5\r\na":1}\r\n0\r\n\r\n`,
    101,
  ],
])(
  "a hijacked connection with %s keeps the body out of stdin and survives a half-close",
  async (_, request, status) => {
    const { leader, startProcess, certificateFor } = await createCluster();
    const standby = await startProcess("standby", `127.0.0.1:${leader.servicesPort}`);
    const { open } = await certificateFor({ authorization: "kim" });
    const sockets: readonly Socket[] = [leader.local(), open(), standby.local(), open(standby.port)];
    const responses = sockets.map((socket) => readResponse(socket.end(`${request}GET / is stdin`)));
    for (const response of await Promise.all(responses))
      expect(response).toMatchObject({ status, body: '{"a":1}GET / is stdin!' });
  },
);

test("a request to hijack that fails gets an ordinary response, and another path is not upgraded", async () => {
  const { local } = (await createCluster()).leader;
  expect(await call(local(), "POST /exec/missing/start", "{}", UPGRADE)).toEqual(
    failure(404, "No such container"),
  );
  expect(await call(local(), "POST /other", "", ["Connection: Upgrade", "Upgrade: h2c"])).toEqual(
    failure(404, "not found"),
  );
});

test("connections close when the term ends", async () => {
  const { local, term } = (await createCluster()).leader;
  const socket = local();
  socket.write(requestText("POST /exec/a/start", "", UPGRADE));
  await once(socket, "readable");
  term.abort();
  expect(await text(socket)).toMatch(/\r\n\r\n\{\}$/);
});

test("a request that ends the term gets a response before its connection closes", async () => {
  const { local } = (await createCluster()).leader;
  expect(await call(local(), "POST /end-term")).toEqual(failure(500, "the framework failed"));
});

test("the socket is private, and replaces no live socket and no other file", async () => {
  const { leader, directory } = await createCluster();
  expect((await stat(leader.socketPath)).mode & 0o777).toBe(0o600);
  const listen = (path: string) => listenOnSocket(path, () => undefined);
  await expect(listen(leader.socketPath)).rejects.toThrow("is in use");
  await writeFile(join(directory, "file"), "");
  await expect(listen(join(directory, "file"))).rejects.toThrow("is not a socket");
  await expect(listen(join(directory, "a".repeat(100)))).rejects.toThrow("too long");
});
