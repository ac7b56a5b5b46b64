// The executor API over real sockets, compared with exchanges recorded from Mesos.
import { readdirSync, readFileSync } from "node:fs";
import { Agent as HttpAgent, type IncomingMessage, request } from "node:http";
import { afterEach, describe, expect, test } from "vitest";
import type { Agent } from "../../../../src/agents/agent-types.ts";
import { type AgentHttp, startAgentHttp } from "../../../../src/agents/http/server.ts";
import { REQUEST_BYTES_MAX } from "../../../../src/agents/limits.ts";
import { decodeJson, decodeProtobuf } from "../../../../src/contract/codec/codec.ts";
import { RecordDecoder } from "../../../../src/contract/codec/record-io.ts";
import { messageTypes } from "../../../../src/contract/message-types.ts";
import type { ExecutorEvent } from "../../../../src/contract/types.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { executorInfo, FRAMEWORK, Rig, runInExecutor } from "../rig/rig.ts";

const dir = new URL("../../../recorded/executor/", import.meta.url);

interface Exchange {
  readonly request: RecordedRequest;
  readonly response: {
    readonly status: number;
    readonly headers: Record<string, string>;
    readonly body_text: string;
  };
  readonly sequence: readonly Step[];
}

interface RecordedRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Record<string, string>;
  readonly body?: unknown;
  readonly body_text?: string;
  readonly body_base64?: string;
}

interface Step {
  readonly env?: Record<string, string>;
  readonly call?: RecordedRequest;
  readonly response?: { readonly status: string; readonly headers: Record<string, string> };
  readonly event?: unknown;
  readonly event_base64?: string;
}

function recorded(name: string): Exchange {
  return JSON.parse(readFileSync(new URL(name, dir), "utf8")) as Exchange;
}

function recordingNames(prefix: string): readonly string[] {
  return readdirSync(dir).filter((name) => name.startsWith(prefix));
}

const open: AgentHttp[] = [];
/** Uses keep-alive connections, as executors do. */
const connections = new HttpAgent({ keepAlive: true });
afterEach(async () => {
  for (const http of open.splice(0)) await http.close();
});

async function serve(rig: Rig): Promise<{ agent: Agent; port: number }> {
  const agent = await rig.startAgent();
  const options = { agent, version: "0.1.0", logger: silentLogger, host: "127.0.0.1", port: 0 };
  const http = await startAgentHttp({ ...options, workDirectory: "/nonexistent" });
  open.push(http);
  return { agent, port: http.port };
}

function bodyOf(call: RecordedRequest): Buffer {
  if (call.body_base64 !== undefined) return Buffer.from(call.body_base64, "base64");
  if (call.body_text !== undefined) return Buffer.from(call.body_text);
  return Buffer.from(call.body === undefined ? "" : JSON.stringify(call.body));
}

function send(port: number, call: RecordedRequest, body = bodyOf(call)): Promise<IncomingMessage> {
  const { Host: _host, "Content-Length": _length, ...headers } = call.headers;
  return new Promise((resolve, reject) => {
    const { method, path } = call;
    const outgoing = request({ host: "127.0.0.1", port, method, path, headers, agent: connections }, resolve);
    outgoing.on("error", reject);
    outgoing.end(body);
  });
}

async function readText(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of response) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks).toString();
}

function call(body: unknown): RecordedRequest {
  const headers = { "Content-Type": "application/json", Accept: "application/json" };
  return { method: "POST", path: "/api/v1/executor", headers, body };
}

describe("responds to an invalid call as Mesos does", () => {
  test.each(recordingNames("error-"))("%s", async (name) => {
    const { port } = await serve(new Rig());
    const exchange = recorded(name);
    const response = await send(port, exchange.request);
    expect(response.statusCode).toBe(exchange.response.status);
    const { Date: _date, ...headers } = exchange.response.headers;
    const lowerCase = Object.entries(headers).map(([key, value]) => [key.toLowerCase(), value]);
    expect(await readText(response)).toBe(exchange.response.body_text);
    expect(response.headers).toMatchObject(Object.fromEntries(lowerCase));
  });
});

test("rejects cross-origin browser requests on every path", async () => {
  const { port } = await serve(new Rig());
  const foreign = { Origin: "http://evil.example", "Content-Type": "text/plain" };
  for (const path of ["/api/v1/executor", "/slave(1)/api/v1", "/files/read?path=x", "/health"]) {
    const response = await send(port, { method: "POST", path, headers: foreign, body: {} });
    expect([response.statusCode, await readText(response)], path).toEqual([
      403,
      expect.stringContaining("--allowed-hosts evil.example"),
    ]);
  }
});

test("ignores an HTTP/2 upgrade and does not announce that the connection will close", async () => {
  const { port } = await serve(new Rig());
  const headers = {
    Connection: "Upgrade, HTTP2-Settings",
    "HTTP2-Settings": "AAEAAEAAAAIAAAAB",
    Upgrade: "h2c",
  };
  const response = await send(port, { method: "GET", path: "/version", headers });
  expect([response.statusCode, await readText(response)]).toEqual([200, '{"version":"1.11.0"}']);
  const next = await send(port, { method: "GET", path: "/health", headers: {} });
  expect([next.statusCode, next.headers["keep-alive"]]).toEqual([200, undefined]);
});

/** Reads the events of one subscription. */
class Events {
  readonly #chunks: AsyncIterator<Buffer>;
  readonly #decoder = new RecordDecoder();
  readonly #ready: Uint8Array[] = [];

  constructor(response: IncomingMessage) {
    this.#chunks = response[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  }

  async next(): Promise<Uint8Array> {
    for (;;) {
      const event = this.#ready.shift();
      if (event !== undefined) return event;
      const chunk = await this.#chunks.next();
      if (chunk.done === true) throw new Error("the stream has ended");
      const records = this.#decoder.push(chunk.value);
      if (!records.ok) throw new Error(records.error);
      this.#ready.push(...records.value);
    }
  }
}

describe("replays a whole exchange as recorded from Mesos", () => {
  function decoded(step: Step): ExecutorEvent | null {
    if (step.event !== undefined)
      return unwrap(decodeJson(messageTypes.ExecutorEvent, JSON.stringify(step.event)));
    if (step.event_base64 === undefined) return null;
    return unwrap(decodeProtobuf(messageTypes.ExecutorEvent, Buffer.from(step.event_base64, "base64")));
  }

  function unwrap<Value>(result: { ok: true; value: Value } | { ok: false; error: string }): Value {
    return result.ok ? result.value : expect.fail(result.error);
  }

  /** Sends the master frame that makes the agent emit this event to the executor. */
  function triggerEvent(rig: Rig, event: ExecutorEvent, subscribed: ExecutorEvent): void {
    const info = subscribed.subscribed ?? expect.fail("the exchange must start with SUBSCRIBED");
    const frameworkId = info.framework_info.id?.value ?? "";
    const executorId = info.executor_info.executor_id.value;
    const { launch, kill, message } = event;
    if (launch !== undefined)
      rig.master.send({ kind: "run", framework: info.framework_info, task: launch.task });
    if (message !== undefined) {
      rig.master.send({ kind: "framework-message", frameworkId, executorId, data: message.data });
    }
    if (kill !== undefined) {
      const policy = kill.kill_policy === undefined ? {} : { killPolicy: kill.kill_policy };
      rig.master.send({ kind: "kill", frameworkId, taskId: kill.task_id.value, ...policy });
    }
    if (event.type === "SHUTDOWN") rig.master.send({ kind: "shutdown-executor", frameworkId, executorId });
  }

  /** Strips the container id, which differs from the recording's. */
  function withoutContainer(event: ExecutorEvent): ExecutorEvent {
    if (event.subscribed === undefined) return event;
    const { container_id, ...rest } = event.subscribed;
    expect(container_id?.value).toMatch(/^[0-9a-f-]{36}$/);
    return { ...event, subscribed: rest };
  }

  async function rigFor(subscribed: ExecutorEvent): Promise<Rig> {
    const { id, ...info } = subscribed.subscribed?.agent_info ?? expect.fail();
    const rig = new Rig({ settings: { info, ip: "127.0.0.1", port: info.port ?? 5051 } });
    rig.master.agentId = id?.value ?? "";
    return rig;
  }

  // The task group exchange (LAUNCH_GROUP) is not replayed here.
  test.each(recordingNames("exchange-").filter((name) => !name.includes("-grp")))("%s", async (name) => {
    const steps = recorded(name).sequence;
    const events = steps.flatMap((step) => decoded(step) ?? []);
    const subscribed = events[0] ?? expect.fail();
    const rig = await rigFor(subscribed);
    const { port } = await serve(rig);
    const firstLaunch = events.find(({ type }) => type === "LAUNCH") ?? expect.fail();
    triggerEvent(rig, firstLaunch, subscribed);
    await rig.clock.advance(20);
    let stream: Events | null = null;
    for (const step of steps) {
      if (step.env !== undefined) compareEnvironment(rig.machine.launched[0]?.environment ?? {}, step.env);
      const event = decoded(step);
      if (event !== null) {
        // The first launch was sent before the loop. The agent would ignore a duplicate anyway.
        if (event !== firstLaunch) triggerEvent(rig, event, subscribed);
        await rig.clock.advance(20);
        const bytes = (await stream?.next()) ?? expect.fail("an event before the subscription");
        const received = unwrap(
          step.event === undefined
            ? decodeProtobuf(messageTypes.ExecutorEvent, bytes)
            : decodeJson(messageTypes.ExecutorEvent, Buffer.from(bytes).toString()),
        );
        expect(withoutContainer(received)).toEqual(withoutContainer(event));
        if (step.event !== undefined && event.subscribed === undefined) {
          expect(JSON.parse(Buffer.from(bytes).toString())).toEqual(step.event);
        }
      }
      if (step.call !== undefined) {
        const response = await send(port, step.call);
        expect(`HTTP/1.1 ${response.statusCode} ${response.statusMessage}`).toBe(step.response?.status);
        expect(response.headers["content-type"]).toBe(step.response?.headers["Content-Type"]);
        if (response.statusCode === 200) stream = new Events(response);
        else expect(await readText(response)).toBe("");
        await rig.clock.advance(20);
      }
    }
  });

  function compareEnvironment(
    actual: Readonly<Record<string, string>>,
    expected: Record<string, string>,
  ): void {
    const runs = /[0-9a-f-]{36}$/;
    for (const [key, value] of Object.entries(expected)) {
      const own = (actual[key] ?? `(no ${key})`)
        .replace("/var/lib/agent/", "/var/lib/mesos/agent/")
        .replace(runs, "");
      expect(`${key}=${own}`).toBe(`${key}=${value.replace(runs, "")}`);
    }
  }
});

describe("cases that the recordings do not cover", () => {
  const ids = { framework_id: { value: FRAMEWORK }, executor_id: { value: "e" } };

  test("accepts a heartbeat without looking up the executor", async () => {
    const { port } = await serve(new Rig());
    expect((await send(port, call({ ...ids, type: "HEARTBEAT" }))).statusCode).toBe(202);
  });

  test("responds with 403 to a call before the subscription", async () => {
    const rig = new Rig();
    const { port } = await serve(rig);
    await rig.run(runInExecutor("t", executorInfo("e")));
    const response = await send(port, call({ ...ids, type: "MESSAGE", message: { data: "" } }));
    expect([response.statusCode, await readText(response)]).toEqual([403, "Executor is not subscribed"]);
  });

  test.each([
    [
      { state: "TASK_STAGING", source: "SOURCE_EXECUTOR" },
      /TASK_STAGING from executor e of framework .* not allowed$/,
    ],
    [{ state: "TASK_RUNNING", source: "SOURCE_AGENT" }, /invalid source, expecting 'SOURCE_EXECUTOR'$/],
    [
      { state: "TASK_RUNNING", source: "SOURCE_EXECUTOR", executor_id: { value: "x" } },
      /ExecutorID in Call: e does not match ExecutorID in TaskStatus: x$/,
    ],
  ])("responds with 400 to an update with %j", async (fields, text) => {
    const { port } = await serve(new Rig());
    const status = { task_id: { value: "t" }, uuid: "foRD7CJoQ2W992/drdrfXg==", ...fields };
    const response = await send(port, call({ ...ids, type: "UPDATE", update: { status } }));
    expect(response.statusCode).toBe(400);
    expect(await readText(response)).toMatch(text);
  });

  test("responds with 413 and the limit's name to an oversized body, and keeps the connection usable", async () => {
    const { port } = await serve(new Rig());
    const response = await send(port, call({}), Buffer.alloc(REQUEST_BYTES_MAX + 1, " "));
    expect([response.statusCode, await readText(response)]).toEqual([
      413,
      expect.stringContaining("(REQUEST_BYTES_MAX)"),
    ]);
    expect(response.headers.connection).toBe("keep-alive");
  });

  test("marks the executor as disconnected when its stream closes", async () => {
    const rig = new Rig();
    const { agent, port } = await serve(rig);
    await rig.run(runInExecutor("t", executorInfo("e")));
    const response = await send(port, call({ ...ids, type: "SUBSCRIBE", subscribe: {} }));
    expect(agent.status().executors[0]?.connected).toBe(true);
    response.destroy();
    await expect.poll(() => agent.status().executors[0]?.connected).toBe(false);
  });

  test("serves health, version and state", async () => {
    const { port } = await serve(new Rig());
    const get = (path: string) => send(port, { method: "GET", path, headers: {} });
    const health = await get("/health");
    expect([health.statusCode, health.headers.connection]).toEqual([200, "keep-alive"]);
    health.resume();
    expect((await get("/slave(1)/health")).statusCode).toBe(200);
    expect(JSON.parse(await readText(await get("/version")))).toEqual({ version: "1.11.0" });
    const state: unknown = JSON.parse(await readText(await get("/tepui/v1/agent/state")));
    expect(state).toMatchObject({ agentId: "cluster-S0", link: { registered: true }, tasks: [] });
    expect((await get("/nonexistent")).statusCode).toBe(404);
  });

  test.each([
    [{ type: "GET_HEALTH" }, 200, { type: "GET_HEALTH", get_health: { healthy: true } }],
    [
      { type: "GET_VERSION" },
      200,
      { type: "GET_VERSION", get_version: { version_info: { version: "1.11.0", git_tag: "tepui-0.1.0" } } },
    ],
  ])("operator call %j", async (body, status, expected) => {
    const { port } = await serve(new Rig());
    const response = await send(port, { ...call(body), path: "/api/v1" });
    expect(response.statusCode).toBe(status);
    expect(JSON.parse(await readText(response))).toEqual(expected);
  });
});
