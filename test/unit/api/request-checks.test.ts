// The checks that run before a call reaches the master: leadership, recovery and invalid bodies.
import { describe, expect, it } from "vitest";
import { asMillis } from "../../../src/kernel/ids.ts";
import { call, sendRequest, subscribe } from "./support/client.ts";
import { type Fixture, startApi } from "./support/fixture.ts";
import { OTHER } from "./support/local-master.ts";

const SCHEDULER = "/api/v1/scheduler";
const JSON_HEADERS = { "Content-Type": "application/json" };
const PROTOBUF_HEADERS = { "Content-Type": "application/x-protobuf" };
const PATHS = [SCHEDULER, "/api/v1", "/state", "/master/state"];

describe("a follower", () => {
  it.each(PATHS)("redirects %s to the leader, whatever the method and body", async (path) => {
    const { master, port } = await startApi();
    master.loseLeadership(OTHER);
    for (const method of ["GET", "POST", "PUT"]) {
      const response = await sendRequest(port, { method, path: `${path}?a=b`, body: "x" });
      expect([response.status, response.headers.location]).toEqual([307, `//127.0.0.2:5050${path}?a=b`]);
      expect(response.headerNames).toEqual(["Date", "Location", "Content-Length"]);
    }
  });

  it.each([...PATHS, "/redirect"])("responds to %s with 503 while there is no leader", async (path) => {
    const { master, port } = await startApi();
    master.loseLeadership(null);
    const response = await sendRequest(port, { method: "POST", path, body: "x" });
    expect([response.status, response.text]).toEqual([503, "No leader elected"]);
  });

  it("serves /redirect, /health, /version and its status itself", async () => {
    const { master, port } = await startApi();
    master.loseLeadership(OTHER);
    expect((await sendRequest(port, { path: "/redirect" })).headers.location).toBe("//127.0.0.2:5050");
    expect((await sendRequest(port, { path: "/health" })).status).toBe(200);
    expect((await sendRequest(port, { path: "/master/version" })).status).toBe(200);
    const status = JSON.parse((await sendRequest(port, { path: "/tepui/v1/status" })).text);
    expect(status).toMatchObject({
      self: "m1",
      ready: false,
      leader: { id: "m2", apiAddress: "127.0.0.2:5050" },
    });
    expect(status.members).toHaveLength(2);
  });
});

describe("a master", () => {
  it("responds with 503 while it is elected but still recovering", async () => {
    const { master, port } = await startApi();
    master.recover();
    master.status = () => ({ ...Object.getPrototypeOf(master).status.call(master), role: "leader" });
    const response = await call(port, SCHEDULER, { type: "REVIVE" });
    expect([response.status, response.text]).toEqual([503, "Master has not finished recovery"]);
  });

  it("reports an unknown outcome if it loses leadership before the commit", async () => {
    const fixture = await startApi();
    const { stream, sendCall } = await framework(fixture);
    fixture.master.nextOutcome = { kind: "unknown" };
    const response = await sendCall({ type: "REVIVE" });
    expect(response.status).toBe(503);
    expect(response.text).toContain("may or may not take effect");
    fixture.master.nextOutcome = { kind: "overloaded" };
    expect((await sendCall({ type: "REVIVE" })).status).toBe(503);
    fixture.master.nextOutcome = { kind: "not-leader", leader: OTHER };
    expect((await sendCall({ type: "REVIVE" })).headers.location).toBe(`//127.0.0.2:5050${SCHEDULER}`);
    stream.close();
  });

  it("responds to a failed SUBSCRIBE without opening a stream", async () => {
    const { master, port } = await startApi();
    master.nextOutcome = { kind: "not-leader", leader: OTHER };
    const info = { user: "root", name: "x" };
    const stream = await subscribe(port, info);
    expect([stream.head.status, stream.head.headers.location]).toEqual([307, `//127.0.0.2:5050${SCHEDULER}`]);
    master.nextOutcome = {
      kind: "rejected",
      rejection: { code: "framework-removed", message: "Framework has been removed" },
    };
    const rejected = await subscribe(port, info);
    expect(rejected.head.status).toBe(200);
    expect(await rejected.next()).toEqual({
      type: "ERROR",
      error: { message: "Framework has been removed" },
    });
    expect(await rejected.untilEnd()).toBe("clean");
  });

  it("reports a framework as disconnected if its client left before the commit", async () => {
    const { master, port } = await startApi();
    let release: () => void = () => undefined;
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    const submit = master.submit.bind(master);
    master.submit = async (command) => {
      if (command.kind === "subscribe") await held;
      return submit(command);
    };
    const opening = subscribe(port, { user: "root", name: "x", failover_timeout: 9 });
    opening.catch(() => undefined);
    const socket = await import("node:net").then(({ connect }) => connect(port, "127.0.0.1"));
    const body = JSON.stringify({
      type: "SUBSCRIBE",
      subscribe: { framework_info: { user: "root", name: "gone", failover_timeout: 9 } },
    });
    socket.write(
      `POST ${SCHEDULER} HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
    );
    await new Promise((resolve) => setTimeout(resolve, 50));
    socket.destroy();
    await new Promise((resolve) => setTimeout(resolve, 50));
    release();
    (await opening).close();
    await expect.poll(() => master.commands.map(({ kind }) => kind)).toContain("disconnect-framework");
    const gone = [...master.state().frameworks.values()].find(({ spec }) => spec.name === "gone");
    expect(gone?.connection.kind).toBe("disconnected");
  });
});

describe("an invalid body changes nothing", () => {
  const long = "x".repeat(10 * 1024 * 1024);
  const cases: readonly [string, Readonly<Record<string, string>>, string | Uint8Array, number][] = [
    ["an empty body", JSON_HEADERS, "", 400],
    ["text", JSON_HEADERS, "{not json", 400],
    ["a number for the type", JSON_HEADERS, '{"type":5}', 400],
    ["an unknown call", JSON_HEADERS, '{"type":"NOPE","framework_id":{"value":"x"}}', 400],
    [
      "the type UNKNOWN, which crashes Mesos",
      JSON_HEADERS,
      '{"type":"UNKNOWN","framework_id":{"value":"x"}}',
      400,
    ],
    ["too deeply nested JSON", JSON_HEADERS, `${"[".repeat(100_000)}`, 400],
    ["invalid protobuf bytes", PROTOBUF_HEADERS, Uint8Array.from([255, 255, 255]), 400],
    ["a truncated message", PROTOBUF_HEADERS, Uint8Array.from([8, 1, 26, 40, 10, 4]), 400],
    ["JSON labeled as protobuf", PROTOBUF_HEADERS, '{"type":"REVIVE"}', 400],
    ["another content type", { "Content-Type": "text/plain" }, "{}", 415],
    ["no content type", {}, "{}", 400],
    ["a string of 10 MB", JSON_HEADERS, JSON.stringify({ type: long }), 413],
    ["10 MB of protobuf", PROTOBUF_HEADERS, new Uint8Array(10 * 1024 * 1024), 413],
  ];

  it.each(cases)("%s", async (_, headers, body, status) => {
    const { master, port } = await startApi();
    for (const path of [SCHEDULER, "/api/v1"]) {
      const response = await sendRequest(port, { method: "POST", path, headers, body });
      expect(response.status).toBe(status);
      expect(response.headers["content-type"]).toBe("text/plain; charset=utf-8");
    }
    expect(master.commands).toEqual([]);
  });

  it("a name that is too large for the log, however compact the request", async () => {
    const { master, port } = await startApi();
    const stream = await subscribe(port, { user: "root", name: "x".repeat(3 * 1024 * 1024) });
    expect(stream.head.status).toBe(413);
    expect(master.commands).toEqual([]);
  });

  it("an endless body without Content-Length", async () => {
    const { master, port } = await startApi({ requestBodyBytesMax: 1_000 });
    const { request } = await import("node:http");
    const status = await new Promise((resolve, reject) => {
      const sent = request({
        host: "127.0.0.1",
        port,
        method: "POST",
        path: SCHEDULER,
        headers: JSON_HEADERS,
      });
      sent.on("response", (response) => resolve(response.statusCode));
      sent.on("error", reject);
      sent.write("x".repeat(2_000));
    });
    expect(status).toBe(413);
    expect(master.commands).toEqual([]);
  });
});

describe("a stream id", () => {
  it.each([
    ["missing", {}, "All non-subscribe calls should include the 'Mesos-Stream-Id' header"],
    ["wrong", { "Mesos-Stream-Id": "zzz" }, "The stream ID 'zzz' included"],
  ])("that is %s gets a 400 and submits no command", async (_, headers, text) => {
    const fixture = await startApi();
    const { stream, id } = await framework(fixture);
    const before = fixture.master.commands.length;
    const response = await call(
      fixture.port,
      SCHEDULER,
      { type: "REVIVE", framework_id: { value: id } },
      headers,
    );
    expect(response.status).toBe(400);
    expect(response.text).toContain(text);
    expect(fixture.master.commands.length).toBe(before);
    stream.close();
  });

  it("of a disconnected framework gets a 403", async () => {
    const fixture = await startApi();
    const { stream, id, sendCall } = await framework(fixture);
    const known = fixture.master.state().frameworks.get(id as never);
    if (known !== undefined) {
      known.connection = { kind: "disconnected", since: asMillis(0), deadline: asMillis(1) };
    }
    expect((await sendCall({ type: "REVIVE" })).status).toBe(403);
    stream.close();
  });
});

async function framework(fixture: Fixture) {
  const stream = await subscribe(fixture.port, { user: "root", name: "x", failover_timeout: 9 });
  const id: string = (await stream.nextOf("SUBSCRIBED")).subscribed.framework_id.value;
  const headers = { "Mesos-Stream-Id": stream.streamId() };
  const sendCall = (body: object) =>
    call(fixture.port, SCHEDULER, { framework_id: { value: id }, ...body }, headers);
  return { stream, id, sendCall };
}
