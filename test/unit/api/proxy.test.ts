// The web UI's proxy, against upstream servers that the test runs itself.
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, describe, expect, it, vi } from "vitest";
import { ALLOW_ALL_GATE, type Gate } from "../../../src/api/auth/gate.ts";
import {
  DOWNLOADS_WAITING_PER_PRINCIPAL_MAX,
  SUCCESSOR_POLL_MS,
  SUCCESSOR_WAIT_MS,
} from "../../../src/api/proxy/limits.ts";
import {
  ERROR_CODE_HEADER,
  NO_LEADER,
  OUTCOME_UNKNOWN,
} from "../../../src/contract/calls/election-errors.ts";
import { asId } from "../../../src/kernel/ids.ts";
import { ok } from "../../../src/kernel/result.ts";
import { sendRequest, subscribe, type TestResponse } from "./support/client.ts";
import { AGENT_INFO, FakeAgent } from "./support/fake-agent.ts";
import { startApi } from "./support/fixture.ts";

const servers: Server[] = [];

afterEach(() => {
  for (const server of servers.splice(0)) {
    server.closeAllConnections();
    server.close();
  }
});

type Handle = (request: IncomingMessage, response: ServerResponse, body: string) => void;

const echo: Handle = ({ method, url, headers }, response, body) => {
  response.writeHead(200, { "Content-Type": "text/html", "Set-Cookie": "a=b" });
  response.end(JSON.stringify({ method, url, headers, body }));
};

async function startUpstream(
  handle: Handle = echo,
): Promise<{ readonly port: number; readonly requests: string[] }> {
  const requests: string[] = [];
  const server = createServer(async (request, response) => {
    requests.push(`${request.method} ${request.url}`);
    // Terminal input is a stream that does not end by itself.
    const isStream = request.headers["content-type"] === "application/recordio";
    handle(request, response, isStream ? "" : Buffer.concat(await request.toArray()).toString());
  });
  servers.push(server.listen(0, "127.0.0.1"));
  await once(server, "listening");
  return { port: (server.address() as AddressInfo).port, requests };
}

/** Starts a master whose leader and only agent are both the upstream server. */
async function startProxy(upstream: { readonly port: number }, gate: Gate = ALLOW_ALL_GATE) {
  const { port, master } = await startApi({}, undefined, {
    memberApiAddress: () => `127.0.0.1:${upstream.port}`,
    gate,
  });
  const agent = new FakeAgent(port);
  agent.register(undefined, { ...AGENT_INFO, port: upstream.port });
  const { agentId } = await agent.nextOf("registered");
  return {
    port,
    master,
    agentId,
    pass: (path: string, overrides = {}) =>
      sendRequest(port, { path: `/tepui/v1/pass/${path}`, ...overrides }),
  };
}

function parseBody({ text }: TestResponse) {
  return JSON.parse(text) as { method: string; url: string; headers: Record<string, string>; body: string };
}

it("forwards a request to an agent and sandboxes the response", async () => {
  const { pass, agentId, port } = await startProxy(await startUpstream());
  const body = '{"type":"READ_FILE","read_file":{"path":"/x","offset":0}}';
  const headers = {
    Authorization: "Basic a2ltOng=",
    "Content-Type": "application/json",
    Origin: `http://127.0.0.1:${port}`,
    Cookie: "c=d",
  };
  const response = await pass(`agents/${agentId}/api/v1`, { method: "POST", headers, body });
  const { headers: sent, ...rest } = parseBody(response);
  expect(rest).toEqual({ method: "POST", url: "/api/v1", body });
  expect(sent).toMatchObject({ authorization: "Basic a2ltOng=", "content-type": "application/json" });
  expect([sent.origin, sent.cookie]).toEqual([undefined, undefined]);
  expect(response.headers["content-security-policy"]).toContain("sandbox");
  expect(response.headers["set-cookie"]).toBeUndefined();
  expect(parseBody(await pass(`agents/${agentId}/files/download?path=%2Fa%20b`)).url).toBe(
    "/files/download?path=%2Fa+b",
  );
});

it("holds a download until the browser collects it, once, and bounds those that wait", async () => {
  const { pass, agentId, port } = await startProxy(await startUpstream());
  const start = () => pass(`agents/${agentId}/downloads?path=%2Fa`, { method: "POST", body: "" });
  const path = `/tepui/v1/downloads/${JSON.parse((await start()).text).download}`;
  const file = await sendRequest(port, { path });
  expect(parseBody(file)).toMatchObject({ method: "GET", url: "/files/download?path=%2Fa" });
  expect(file.headers["content-security-policy"]).toContain("sandbox");
  expect((await sendRequest(port, { path })).status).toBe(404);
  for (let i = 0; i < DOWNLOADS_WAITING_PER_PRINCIPAL_MAX; i++) expect((await start()).status).toBe(200);
  expect((await start()).status).toBe(429);
});

it("sends an agent a ticket from the leader instead of the client's credential", async () => {
  const upstream = await startUpstream((request, response, body) => {
    if (request.url !== "/tepui/v1/tickets") echo(request, response, body);
    else response.end(JSON.stringify({ token: `for ${body}, of ${request.headers.authorization}` }));
  });
  const gate = { ...ALLOW_ALL_GATE, authenticate: () => ok({ name: "kim" }) };
  const { pass, agentId } = await startProxy(upstream, gate);
  const headers = { Authorization: "Basic a2ltOng=" };
  for (const path of ["a", "b"]) {
    const { headers: sent } = parseBody(
      await pass(`agents/${agentId}/files/download?path=${path}`, { headers }),
    );
    const agent = JSON.stringify({ agent: `127.0.0.1:${upstream.port}` });
    expect(sent.authorization).toBe(`Bearer for ${agent}, of Basic a2ltOng=`);
  }
  expect(upstream.requests.filter((each) => each.startsWith("POST"))).toEqual(["POST /tepui/v1/tickets"]);
});

it("requests a new ticket after the leader crashed while issuing one", async () => {
  let ticketRequests = 0;
  const upstream = await startUpstream((request, response, body) => {
    if (request.url !== "/tepui/v1/tickets") return echo(request, response, body);
    if (++ticketRequests > 1) return void response.end('{"token":"whole"}');
    response.writeHead(200, { "Content-Length": 100 });
    response.write('{"tok', () => response.destroy());
  });
  const { pass, agentId } = await startProxy(upstream, {
    ...ALLOW_ALL_GATE,
    authenticate: () => ok({ name: "kim" }),
  });
  const send = () =>
    pass(`agents/${agentId}/files/download`, { headers: { Authorization: "Basic a2ltOng=" } });
  expect((await send()).status).toBe(503);
  expect(parseBody(await send()).headers.authorization).toBe("Bearer whole");
});

it("does not forward credentials to a framework that only claims the services' name", async () => {
  const upstream = await startUpstream();
  let principal = "kim";
  const gate = { ...ALLOW_ALL_GATE, authenticate: () => ok({ name: principal }) };
  const { pass, port } = await startProxy(upstream, gate);
  const send = () => pass("services/v2/apps", { headers: { Authorization: "Basic a2ltOng=" } });
  const info = { name: "marathon", user: "root", webui_url: `http://127.0.0.1:${upstream.port}` };
  await subscribe(port, { ...info, principal: "kim" });
  expect((await send()).status).toBe(404);
  expect(upstream.requests).toEqual([]);
  principal = "services";
  await subscribe(port, { ...info, principal: "services" });
  expect(parseBody(await send()).headers.authorization).toBe("Basic a2ltOng=");
});

it("issues a token for a certificate-authenticated client while it is the leader", async () => {
  const upstream = await startUpstream((request, response, body) => {
    if (request.url !== "/tepui/v1/tickets") echo(request, response, body);
    else response.end(JSON.stringify({ token: `for ${request.headers.authorization}` }));
  });
  const gate = { ...ALLOW_ALL_GATE, authenticate: () => ok({ name: "kim", role: "operator" as const }) };
  const { pass, agentId, master } = await startProxy(upstream, gate);
  const paths = ["leader/tasks", "leader/tasks?limit=1"];
  const [one, other] = await Promise.all(paths.map(async (path) => parseBody(await pass(path)).headers));
  expect(one?.authorization).toMatch(/^Bearer ./);
  expect(other?.authorization).toBe(one?.authorization);
  const [token] = [...master.state().tokens.values()];
  expect([master.state().tokens.size, token?.principal, token?.role]).toEqual([1, "kim", "operator"]);
  expect(token?.expiry).not.toBeNull();
  expect(master.state().orders).toEqual([]);
  const { headers } = parseBody(await pass(`agents/${agentId}/files/download`));
  expect(headers.authorization).toBe(`Bearer for ${one?.authorization}`);
  master.loseLeadership(asId("m2"));
  expect(await pass("leader/tasks")).toMatchObject({
    status: 403,
    text: expect.stringContaining("only the leader"),
  });
});

it("proxies only allowlisted requests, and only to upstreams that the cluster knows", async () => {
  const upstream = await startUpstream();
  const { pass, agentId } = await startProxy(upstream);
  const call = (type: string) => ({ method: "POST", body: JSON.stringify({ type }) });
  const rejected = [
    pass(`agents/${agentId}/api/v1`, call("PRUNE_IMAGES")),
    pass(`agents/${agentId}/api/v1`, { method: "POST", body: "{" }),
    pass(`agents/${agentId}/sessions`, call("REMOVE_CONTAINER")),
    pass(`agents/${agentId}/state`),
    pass(`agents/${agentId}/files/download/../../flags`),
    pass("agents/127.0.0.1/api/v1", call("READ_FILE")),
    pass("leader/api/v1", call("MARK_AGENT_GONE")),
    pass("leader/tepui/v1/certificates"),
    pass("services/v2/apps"),
    pass("elsewhere/x"),
    pass(""),
  ];
  for (const response of await Promise.all(rejected))
    expect([response.status, response.text]).toEqual([404, expect.anything()]);
  expect(upstream.requests).toEqual([]);
});

describe("a failover", () => {
  const silent: Handle = () => undefined;
  const call = (type: string) => ({ method: "POST", body: JSON.stringify({ type }) });

  /** Starts a follower of the master `old`, with an agent that is the upstream `next`. */
  async function startFollower(ofOld: Handle, ofNext: Handle = echo, gate: Gate = ALLOW_ALL_GATE) {
    const [old, next] = [await startUpstream(ofOld), await startUpstream(ofNext)];
    const { port, master, clock } = await startApi({}, undefined, {
      memberApiAddress: (id) => `127.0.0.1:${(id === "old" ? old : next).port}`,
      gate,
    });
    const agent = new FakeAgent(port);
    agent.register(undefined, { ...AGENT_INFO, port: next.port });
    const { agentId } = await agent.nextOf("registered");
    const send = (path: string, overrides = {}) =>
      sendRequest(port, { path: `/tepui/v1/${path}`, ...overrides });
    /** Lets time pass until there is a response. */
    const finish = async (response: Promise<TestResponse>) => {
      const ticks = setInterval(() => clock.advance(SUCCESSOR_POLL_MS), 5);
      return await response.finally(() => clearInterval(ticks));
    };
    const elect = (id: string | null) => master.loseLeadership(id === null ? null : asId(id));
    const arrival = () => vi.waitUntil(() => old.requests.length > 0, { timeout: 10_000, interval: 5 });
    return { old, next, port, clock, agentId, send, finish, elect, arrival };
  }

  it.each([
    ["pass/leader/tasks", {}, "GET /tasks"],
    ["pass/leader/api/v1", call("GET_MAINTENANCE_STATUS"), "POST /api/v1"],
    ["pass/leader/tepui/v1/can-i", { method: "POST", body: "{}" }, "POST /tepui/v1/can-i"],
    ["usage", {}, "GET /tepui/v1/usage"],
  ])("repeats the read %s at the successor of a silent leader", async (path, overrides, sent) => {
    const { next, clock, send, finish, elect, arrival } = await startFollower(silent, (_, response) =>
      response.writeHead(418).end(),
    );
    elect("old");
    const response = send(path, overrides);
    await arrival();
    elect(null);
    clock.advance(SUCCESSOR_WAIT_MS / 2);
    elect("next");
    expect([(await finish(response)).status, next.requests]).toEqual([418, [sent]]);
  });

  it("gets an agent's ticket from the successor", async () => {
    const { agentId, send, finish, elect, arrival } = await startFollower(
      silent,
      (request, response, body) =>
        request.url === "/tepui/v1/tickets" ? response.end('{"token":"new"}') : echo(request, response, body),
      { ...ALLOW_ALL_GATE, authenticate: () => ok({ name: "kim" }) },
    );
    elect("old");
    const response = send(`pass/agents/${agentId}/files/download`, {
      headers: { Authorization: "Bearer t" },
    });
    await arrival();
    elect("next");
    expect(parseBody(await finish(response)).headers.authorization).toBe("Bearer new");
  });

  it.each<[string, Handle, string | null]>([
    ["is replaced", silent, "next"],
    ["has no successor", silent, null],
    ["crashes", (request) => request.socket.destroy(), "next"],
  ])("reports a change as of unknown outcome if the leader %s", async (_, handle, successor) => {
    const { old, next, send, finish, elect, arrival } = await startFollower(handle);
    elect("old");
    const response = send("pass/leader/api/v1", call("DRAIN_AGENT"));
    await arrival();
    elect(successor);
    expect(await finish(response)).toMatchObject({
      status: 503,
      headers: { [ERROR_CODE_HEADER]: OUTCOME_UNKNOWN },
      text: expect.stringContaining("may or may not take effect"),
    });
    expect([old.requests.length, next.requests.length]).toEqual([1, 0]);
  });

  it.each<[string, Handle]>([
    ["redirects it", (_, response) => response.writeHead(307, { Location: "//127.0.0.1" }).end()],
    ["is not ready", (_, response) => response.writeHead(503, { [ERROR_CODE_HEADER]: NO_LEADER }).end()],
  ])("repeats a change if the leader %s", async (_, handle) => {
    const { next, send, finish, elect, arrival } = await startFollower(handle);
    elect("old");
    const response = send("pass/leader/api/v1", call("DRAIN_AGENT"));
    await arrival();
    elect("next");
    expect([(await finish(response)).status, next.requests.length]).toEqual([200, 1]);
  });

  it("repeats a change that could not be sent", async () => {
    const { next, clock, send, finish, elect } = await startFollower(silent);
    servers[0]?.close();
    elect("old");
    const after = vi.spyOn(clock, "after");
    const response = send("pass/leader/api/v1", call("DRAIN_AGENT"));
    await vi.waitUntil(() => after.mock.calls.some(([ms]) => ms === SUCCESSOR_POLL_MS), 10_000);
    elect("next");
    expect([(await finish(response)).status, next.requests.length]).toEqual([200, 1]);
  });

  it("keeps waiting for a leader that is only busy", async () => {
    const held: ServerResponse[] = [];
    const { old, clock, send, elect, arrival } = await startFollower((_, response) => held.push(response));
    elect("old");
    const response = send("pass/leader/api/v1", call("DRAIN_AGENT"));
    await arrival();
    clock.advance(2 * SUCCESSOR_WAIT_MS);
    await vi.waitUntil(() => held[0]?.end("late"), 10_000);
    expect([(await response).text, old.requests.length]).toEqual(["late", 1]);
  });

  it("gives up if no leader is elected", async () => {
    const { send, finish, elect } = await startFollower(silent);
    elect(null);
    expect(await finish(send("pass/leader/tasks"))).toMatchObject({ status: 503, text: "No leader elected" });
  });

  it("leaves a services process that has been replaced", async () => {
    const { old, next, port, send, finish } = await startFollower(silent);
    const info = { name: "marathon", user: "root", failover_timeout: 60 };
    const stream = await subscribe(port, { ...info, webui_url: `http://127.0.0.1:${old.port}` });
    const { subscribed } = (await stream.next()) as { subscribed: { framework_id: object } };
    const id = subscribed.framework_id;
    const [read, change] = [
      send("pass/services/v2/apps"),
      send("pass/services/v2/apps/a", { method: "DELETE" }),
    ];
    await vi.waitUntil(() => old.requests.length === 2, 10_000);
    await subscribe(port, { ...info, id, webui_url: `http://127.0.0.1:${next.port}` }, { framework_id: id });
    expect([(await finish(read)).status, (await finish(change)).headers[ERROR_CODE_HEADER]]).toEqual([
      200,
      OUTCOME_UNKNOWN,
    ]);
    expect(next.requests).toEqual(["GET /v2/apps"]);
  });
});

it("names an unreachable upstream in the error", async () => {
  const upstream = await startUpstream((request) => void request.socket.destroy());
  const { pass, agentId } = await startProxy(upstream);
  const { status, text } = await pass(`agents/${agentId}/files/download`);
  expect([status, text]).toEqual([502, expect.stringContaining(`127.0.0.1:${upstream.port}`)]);
});

it.each([
  ["a command that it launched", "LAUNCH_NESTED_CONTAINER_SESSION"],
  ["a task's own terminal", "ATTACH_CONTAINER_OUTPUT"],
])("connects a browser to %s until either side closes", async (_, type) => {
  const outputs: ServerResponse[] = [];
  const typed: Buffer[] = [];
  const upstream = await startUpstream((request, response, body) => {
    if (body.includes(type)) outputs.push(response.writeHead(200));
    response.write("prompt");
    request.on("data", (bytes: Buffer) => {
      typed.push(bytes);
      outputs[0]?.write(bytes);
    });
  });
  const { pass, agentId, port } = await startProxy(upstream);
  const launch = { method: "POST", body: JSON.stringify({ type }) };
  const open = async (): Promise<WebSocket> => {
    const { session } = JSON.parse((await pass(`agents/${agentId}/sessions`, launch)).text);
    return new WebSocket(`ws://127.0.0.1:${port}/tepui/v1/pass/sessions/${session}`);
  };
  const webSocket = await open();
  webSocket.binaryType = "arraybuffer";
  let seen = "";
  const all = new Promise<void>((resolve) => {
    webSocket.addEventListener("message", ({ data }) => {
      seen += Buffer.from(data as ArrayBuffer).toString();
      if (seen === "promptls") resolve();
    });
  });
  await once(webSocket, "open");
  webSocket.send("ls");
  await all;
  const [output] = outputs;
  webSocket.close();
  if (output !== undefined && !output.destroyed) await once(output, "close");
  expect(Buffer.concat(typed).toString()).toBe("ls");

  const other = await open();
  await once(other, "open");
  outputs[1]?.end();
  await once(other, "close");
});

it("rejects a join with an unknown session id", async () => {
  const { port } = await startProxy(await startUpstream());
  const webSocket = new WebSocket(`ws://127.0.0.1:${port}/tepui/v1/pass/sessions/x`);
  await once(webSocket, "error");
});
