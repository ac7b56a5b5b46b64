// The agent's operator API: the call table, completed objects and streaming calls.
import { readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { request } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import { type AgentHttpOptions, createAgentApi } from "../../../../src/agents/http/api.ts";
import { type Endpoint, serveCall } from "../../../../src/agents/http/call-endpoint.ts";
import { operatorEndpoint } from "../../../../src/agents/http/operator-calls.ts";
import { type AgentHttp, startAgentHttp } from "../../../../src/agents/http/server.ts";
import {
  AGENT_COMPLETED_EXECUTORS_MAX,
  AGENT_COMPLETED_FRAMEWORKS_MAX,
} from "../../../../src/agents/limits.ts";
import { History } from "../../../../src/agents/views/history.ts";
import { AGENT_CALLS, type AgentCallName } from "../../../../src/contract/calls/agent-calls.ts";
import { decodeJson } from "../../../../src/contract/codec/codec.ts";
import { encodeRecord } from "../../../../src/contract/codec/record-io.ts";
import { messageTypes } from "../../../../src/contract/message-types.ts";
import {
  type AgentCall,
  type AgentCallType,
  type AgentResponse,
  enumNumbers,
} from "../../../../src/contract/types.ts";
import { createHttpServer } from "../../../../src/http/server.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { call, RecordStream, sendRequest } from "../../api/support/client.ts";
import {
  commandTask,
  executorInfo,
  FRAMEWORK,
  framework,
  Rig,
  runCommand,
  runInExecutor,
  seconds,
} from "../rig/rig.ts";

const cleanups: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of cleanups.splice(0)) await close();
});

async function serve(rig: Rig, overrides: Partial<AgentHttpOptions> = {}): Promise<AgentHttp> {
  const agent = await rig.startAgent();
  const options = { agent, version: "0.1.0", logger: silentLogger, host: "127.0.0.1", port: 0, ...overrides };
  const http = await startAgentHttp({ ...options, workDirectory: "/nonexistent" });
  cleanups.push(() => http.close());
  return http;
}

async function callAgent(port: number, type: AgentCallType): Promise<AgentResponse> {
  return JSON.parse((await call(port, "/api/v1", { type })).text) as AgentResponse;
}

// biome-ignore lint/suspicious/noExplicitAny: parsed JSON, looked into by tests.
function recordedBody(name: string): any {
  const file = new URL(`../../../recorded/agent/${name}.json`, import.meta.url);
  return JSON.parse(readFileSync(file, "utf8")).response.body;
}

test("lists every Mesos agent call in the table exactly once", () => {
  const all = Object.keys(enumNumbers.AgentCallType).filter((type) => type !== "UNKNOWN");
  expect(AGENT_CALLS.map(({ type }) => type).sort()).toEqual(all.sort());
});

test("returns a custom executor as its framework described it", async () => {
  const rig = new Rig();
  const { port } = await serve(rig);
  const [recorded] = recordedBody("get-executors-custom").get_executors.executors;
  const { framework_id, ...info } = recorded.executor_info;
  const decoded = decodeJson(messageTypes.ExecutorInfo, JSON.stringify(info));
  await rig.run(runInExecutor("t", decoded.ok ? decoded.value : expect.fail(decoded.error)));
  const [listed] = (await callAgent(port, "GET_EXECUTORS")).get_executors?.executors ?? [];
  expect(listed?.executor_info).toEqual({ ...info, framework_id: { value: FRAMEWORK } });
  expect(framework_id).toBeDefined();
});

test("reports a drain's start time and maximum grace period", async () => {
  const rig = new Rig();
  const { port } = await serve(rig);
  const { agent_info: _info, ...recorded } = recordedBody("get-agent-draining").get_agent;
  const since = BigInt(rig.clock.wallMs()) * 1_000_000n;
  rig.master.send({ kind: "drain", order: { maxGracePeriod: seconds(2.5), markGone: false } });
  await rig.clock.advance(20);
  rig.master.send({ kind: "drain", order: { maxGracePeriod: seconds(2.5), markGone: false } });
  await rig.clock.advance(20);
  const { agent_info: _agentInfo, ...drainFields } = (await callAgent(port, "GET_AGENT")).get_agent ?? {};
  const startTime = { nanoseconds: Number(since + 1_000_000n) };
  expect(drainFields).toEqual({ ...recorded, estimated_drain_start_time: startTime });
});

test("lists no resource providers and rejects adding one", async () => {
  const { port } = await serve(new Rig());
  const info = { type: "org.apache.mesos.rp.local.storage", name: "disks" };
  const responses: readonly (readonly [AgentCall, number, string])[] = [
    [
      { type: "GET_RESOURCE_PROVIDERS" },
      200,
      '{"type":"GET_RESOURCE_PROVIDERS","get_resource_providers":{}}',
    ],
    [{ type: "ADD_RESOURCE_PROVIDER_CONFIG", add_resource_provider_config: { info } }, 400, info.type],
    [{ type: "UPDATE_RESOURCE_PROVIDER_CONFIG", update_resource_provider_config: { info } }, 400, info.type],
    [{ type: "REMOVE_RESOURCE_PROVIDER_CONFIG", remove_resource_provider_config: info }, 200, ""],
    [
      {
        type: "MARK_RESOURCE_PROVIDER_GONE",
        mark_resource_provider_gone: { resource_provider_id: { value: "p" } },
      },
      200,
      "",
    ],
  ];
  for (const [body, status, expected] of responses) {
    const response = await call(port, "/api/v1", body);
    expect([body.type, response.status]).toEqual([body.type, status]);
    expect(response.text).toContain(expected);
  }
});

test("serves the agent's log file, if it has one, like a sandbox file", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-log-"));
  cleanups.push(() => rm(dir, { recursive: true }));
  const logFile = join(dir, "agent.log");
  const { port } = await serve(new Rig(), { logFile });
  const get = async (path: string) => (await sendRequest(port, { path })).text;
  const readFile = { type: "READ_FILE", read_file: { path: "/slave/log", offset: 6, length: 3 } };
  expect((await call(port, "/api/v1", readFile)).status).toBe(404);
  await writeFile(logFile, "first line");
  expect(JSON.parse((await call(port, "/api/v1", readFile)).text).read_file).toEqual({
    size: 10,
    data: Buffer.from("lin").toString("base64"),
  });
  expect(await get("/files/download?path=/slave/log")).toBe("first line");
  expect(JSON.parse(await get("/files/read?path=/slave/log&offset=-1"))).toEqual({ data: "", offset: 10 });
  expect(JSON.parse(await get("/files/debug"))).toEqual({ "/slave/log": logFile });
  const without = await serve(new Rig());
  expect((await sendRequest(without.port, { path: "/files/download?path=/slave/log" })).status).toBe(404);
});

test("neither reports containers nor rejects executors during recovery", async () => {
  const rig = new Rig();
  const agent = rig.newAgent();
  const options = { agent, version: "0.1.0", logger: silentLogger, host: "127.0.0.1", port: 0 };
  const http = await startAgentHttp({ ...options, workDirectory: "/nonexistent" });
  cleanups.push(() => http.close());
  const statuses = async () => {
    const responses = [
      call(http.port, "/api/v1", { type: "GET_TASKS" }),
      sendRequest(http.port, { path: "/state" }),
    ];
    return (await Promise.all(responses)).map(({ status }) => status);
  };
  expect(await statuses()).toEqual([503, 503]);
  const heartbeat = { type: "HEARTBEAT", framework_id: { value: "f" }, executor_id: { value: "e" } };
  expect((await call(http.port, "/api/v1/executor", heartbeat)).status).toBe(503);
  expect((await call(http.port, "/api/v1", { type: "GET_HEALTH" })).status).toBe(200);
  const started = agent.start();
  await rig.clock.advance(10);
  await started;
  expect(await statuses()).toEqual([200, 200]);
});

test("lists a pod's tasks under its executor, and their containers on request", async () => {
  const rig = new Rig();
  const { port } = await serve(rig);
  const tasks = [commandTask("a", "run"), commandTask("b", "exit:0:1000"), commandTask("c", "run")];
  const executor = { ...executorInfo("pod"), type: "DEFAULT", resources: [] } as const;
  const { command: _none, ...pod } = executor;
  rig.master.send({ kind: "run-group", framework, executor: pod, tasks });
  await rig.clock.advance(2_000);
  const { frameworks } = JSON.parse((await sendRequest(port, { path: "/state" })).text);
  const [listed] = frameworks[0].executors;
  const ids = (list: readonly { readonly id: string }[]) => list.map(({ id }) => id);
  expect([listed.id, ids(listed.tasks), ids(listed.completed_tasks)]).toEqual(["pod", ["a", "c"], ["b"]]);
  const containers = async (get_containers: object) => {
    const { text } = await call(port, "/api/v1", { type: "GET_CONTAINERS", get_containers });
    const { containers: all } = (JSON.parse(text) as AgentResponse).get_containers ?? {};
    return all?.map(({ executor_id, container_status, resource_statistics }) => [
      executor_id?.value,
      container_status?.container_id?.parent?.value,
      resource_statistics?.processes,
    ]);
  };
  expect(await containers({})).toEqual([["pod", undefined, 2]]);
  expect(await containers({ show_nested: true })).toEqual([
    ["pod", undefined, 2],
    [undefined, listed.container, 1],
    [undefined, listed.container, 1],
  ]);
});

describe("completed objects", () => {
  test("moves a task from queued to launched, and to completed when its terminal update is acknowledged", async () => {
    const rig = new Rig();
    const { port } = await serve(rig);
    const lists = async () => {
      const { get_tasks } = await callAgent(port, "GET_TASKS");
      return Object.entries(get_tasks ?? {}).flatMap(([list, tasks]) => (tasks.length > 0 ? [list] : []));
    };
    rig.master.acknowledges = false;
    await rig.run(runInExecutor("t", executorInfo("e")));
    expect(await lists()).toEqual(["queued_tasks"]);
    await rig.run(runCommand("c", "exit:0:1000"));
    expect(await lists()).toEqual(["queued_tasks", "launched_tasks"]);
    await rig.clock.advance(1_000);
    expect(await lists()).toEqual(["queued_tasks", "terminated_tasks"]);
    rig.master.acknowledges = true;
    await rig.clock.advance(60_000);
    const { get_state } = await callAgent(port, "GET_STATE");
    const [task] = get_state?.get_tasks?.completed_tasks ?? [];
    expect(task).toMatchObject({
      task_id: { value: "c" },
      state: "TASK_FINISHED",
      status_update_state: "TASK_FINISHED",
    });
    expect(task?.statuses?.map(({ state }) => state)).toEqual([
      "TASK_STARTING",
      "TASK_RUNNING",
      "TASK_FINISHED",
    ]);
  });

  test("lists a framework without tasks as completed, and keeps its history when it returns", async () => {
    const rig = new Rig();
    const { port } = await serve(rig);
    const frameworks = async () => {
      const { frameworks = [], completed_frameworks = [] } =
        (await callAgent(port, "GET_FRAMEWORKS")).get_frameworks ?? {};
      return [frameworks.length, completed_frameworks.length];
    };
    await rig.run(runCommand("one", "exit:0"));
    expect(await frameworks()).toEqual([0, 1]);
    await rig.run(runCommand("two", "run"));
    expect(await frameworks()).toEqual([1, 0]);
    const { executors, completed_executors } = (await callAgent(port, "GET_EXECUTORS")).get_executors ?? {};
    expect(executors?.map(({ executor_info }) => executor_info.executor_id.value)).toEqual(["two"]);
    expect(completed_executors?.map(({ executor_info }) => executor_info.executor_id.value)).toEqual(["one"]);
  });

  test("evicts the oldest entries at the limits", async () => {
    const rig = new Rig();
    const { state } = await rig.startAgent();
    await rig.run(runCommand("t", "run"));
    const [container = expect.fail()] = state.containers.values();
    const retained = new Set<string>();
    const history = new History((key, record) =>
      record === null ? expect(retained.delete(key)).toBe(true) : retained.add(key),
    );
    for (let i = 0; i <= AGENT_COMPLETED_EXECUTORS_MAX; i++)
      history.addExecutor({ ...container, executorId: `t${i}` });
    const names = history.executorsOf(FRAMEWORK).map(({ info }) => info.executor_id.value);
    expect([names.length, names[0]]).toEqual([AGENT_COMPLETED_EXECUTORS_MAX, "t1"]);
    history.addFramework(FRAMEWORK, framework);
    for (let i = 0; i < AGENT_COMPLETED_FRAMEWORKS_MAX; i++) history.addFramework(`other-${i}`, framework);
    expect(history.frameworks()).toHaveLength(AGENT_COMPLETED_FRAMEWORKS_MAX);
    expect(history.executorsOf(FRAMEWORK)).toEqual([]);
    expect(retained.size).toBe(AGENT_COMPLETED_FRAMEWORKS_MAX);
  });
});

test("completed objects survive an agent crash", async () => {
  const rig = new Rig();
  const before = await rig.startAgent();
  await rig.run(runCommand("t", "exit:0", { kill_policy: { grace_period: seconds(1) } }));
  await rig.run(runCommand("u", "exit:1"));
  const { history } = (await rig.startAgent()).state;
  expect(history.frameworks()).toEqual(before.state.history.frameworks());
  const [completed] = history.frameworks();
  expect(completed?.info.name).toBe(framework.name);
  expect(completed?.executors.map(({ tasks }) => tasks)).toMatchObject([
    [{ state: "TASK_FINISHED", kill_policy: { grace_period: seconds(1) } }],
    [{ state: "TASK_FAILED" }],
  ]);
});

describe("streaming calls", () => {
  /** Echoes the messages that it receives. */
  const echo: Endpoint<AgentCallName, AgentCall, AgentResponse> = {
    ...operatorEndpoint,
    handlers: {
      ...operatorEndpoint.handlers,
      ATTACH_CONTAINER_INPUT: async (_api, { call: first, following }) => {
        const ids = [first.attach_container_input?.container_id?.value];
        for await (const next of following) ids.push(next.attach_container_input?.container_id?.value);
        return { status: 200, text: ids.join() };
      },
      ATTACH_CONTAINER_OUTPUT: async (_api, { stream, closed }) => {
        const output = stream(messageTypes.AgentProcessIO);
        output.send({ type: "DATA" });
        await new Promise((resolve) => closed.addEventListener("abort", resolve));
        return null;
      },
    },
  };

  /** Uses a request timeout so short that any request subject to it fails. */
  async function echoPort(): Promise<number> {
    const longLived = new WeakSet<Socket>();
    const agent = await new Rig().startAgent();
    const options = { agent, version: "", logger: silentLogger, host: "", port: 0, workDirectory: "" };
    const api = createAgentApi(options, ({ socket }) => void longLived.add(socket));
    const server = createHttpServer(
      {
        timeoutMs: 100,
        isLongLived: (socket) => longLived.has(socket),
      },
      (incoming, response) => void serveCall(echo, api, incoming, response),
    );
    await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
    cleanups.push(async () => {
      server.closeAllConnections();
      server.close();
    });
    return (server.address() as AddressInfo).port;
  }

  function input(value: string): Uint8Array {
    const attach_container_input = { type: "CONTAINER_ID", container_id: { value } };
    return encodeRecord(
      Buffer.from(JSON.stringify({ type: "ATTACH_CONTAINER_INPUT", attach_container_input })),
    );
  }

  test("are exempt from the request timeout", async () => {
    const port = await echoPort();
    const headers = { "Content-Type": "application/recordio", "Message-Content-Type": "application/json" };
    const sent = request({ port, method: "POST", path: "/api/v1", headers });
    sent.write(input("a"));
    await new Promise((resolve) => setTimeout(resolve, 300));
    sent.write(input("b"));
    const responded = new Promise<string>((resolve, reject) => {
      sent.once("error", reject);
      sent.once("response", (response) => response.setEncoding("utf8").once("data", resolve));
    });
    sent.end();
    expect(await responded).toBe("a,b");
  });

  test("are not interchangeable with non-streaming calls", async () => {
    const port = await echoPort();
    const attach = { type: "ATTACH_CONTAINER_INPUT", attach_container_input: { type: "CONTAINER_ID" } };
    const alone = await call(port, "/api/v1", attach);
    expect([alone.status, alone.text]).toEqual([415, expect.stringContaining("application/recordio")]);
  });

  test("frame the response as RecordIO for every Accept header", async () => {
    const port = await echoPort();
    const body = {
      type: "ATTACH_CONTAINER_OUTPUT",
      attach_container_output: { container_id: { value: "c" } },
    };
    const headers = { "Content-Type": "application/json" };
    for (const [accept, type] of [
      ["application/json", "application/json"],
      ["application/recordio", "application/recordio"],
    ] as const) {
      const requestInputs = { ...headers, Accept: accept, "Message-Accept": "application/json" };
      const options = { method: "POST", path: "/api/v1", headers: requestInputs, body: JSON.stringify(body) };
      const output = await RecordStream.open(port, options);
      expect(output.head.headers["content-type"]).toBe(type);
      expect(await output.next()).toEqual({ type: "DATA" });
      output.close();
    }
  });
});

test("routes a path to the longest matching prefix, also under the agent's process name", async () => {
  const { port } = await serve(new Rig());
  for (const path of ["/health/x", "/slave(1)/health", "/slave%281%29/state/", "/slave(1)/flags/of?x=/no"]) {
    expect((await sendRequest(port, { path })).status, path).toBe(200);
  }
  expect((await call(port, "/slave(1)/api/v1/state", { type: "GET_HEALTH" })).text).toContain("GET_HEALTH");
  for (const path of ["/", "/healthy", "/slave(1)", "/state.json"])
    expect((await sendRequest(port, { path })).status).toBe(404);
});
