// Streams end with the password or token that opened them, but the end of a subscription kills no tasks.
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import type { PrincipalRole } from "../../../../src/access/principal.ts";
import { authenticate, watchClient } from "../../../../src/agents/http/auth.ts";
import { createAccessGate } from "../../../../src/api/index.ts";
import { SAFE_FAILOVER_TIMEOUT_MS } from "../../../../src/api/limits.ts";
import { ACCESS_CACHE_MS, REVOCATION_CHECK_MS } from "../../../../src/contract/auth/limits.ts";
import { digest } from "../../../../src/host/auth/access-files.ts";
import { openAgentAccess } from "../../../../src/host/auth/agent-access.ts";
import { newJwtKey, signJwt } from "../../../../src/host/auth/jwt.ts";
import { createMasterAuthenticator } from "../../../../src/host/auth/master-access.ts";
import { OpenResponses } from "../../../../src/http/open-responses.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { call, RecordStream, subscribe } from "../support/client.ts";
import { AGENT_INFO, FakeAgent } from "../support/fake-agent.ts";
import { startApi } from "../support/fixture.ts";

type Headers = Record<string, string>;
type Cluster = Awaited<ReturnType<typeof startSecured>>;

const basic = (name: string) => ({ Authorization: `Basic ${btoa(`${name}:secret`)}` });
const bearer = (token: string) => ({ Authorization: `Bearer ${token}` });
const entry = (role: PrincipalRole, secret = "secret") => ({ role, hash: digest(secret) });

async function startSecured() {
  const passwords = new Map([
    ["kim", entry("admin")],
    ["root", entry("admin")],
  ]);
  const key = newJwtKey();
  const files = { credentials: () => passwords, jwtKey: () => key };
  const lateBound = { state: () => master.state(), now: () => master.now(), status: () => master.status() };
  const authenticator = createMasterAuthenticator(
    files as never,
    lateBound as never,
    undefined,
    silentLogger,
  );
  const requiresAuthentication = { readonly: true, readwrite: true, frameworks: true, agents: false };
  const gate = createAccessGate({ authenticator, acls: () => null, requiresAuthentication });
  const { master, clock, port } = await startApi({}, undefined, { gate });
  onTestFinished(() => void vi.restoreAllMocks());
  const issue = async (path: string, headers: Headers, body = {}) => {
    const { id, token } = JSON.parse((await call(port, `/tepui/v1/${path}`, body, headers)).text);
    return { headers: bearer(token), revoke: () => master.submit({ kind: "revoke-token", tokenId: id }) };
  };
  const watches = vi.spyOn(OpenResponses.prototype, "watch");
  /** Expires the caches and runs a round of checks. Repeating the checks here waits for their results. */
  const check = async () => {
    const later = performance.now() + ACCESS_CACHE_MS + 1;
    vi.spyOn(performance, "now").mockReturnValue(later);
    clock.advance(REVOCATION_CHECK_MS);
    await Promise.all(
      watches.mock.calls.map(([response, isRevoked]) => response.writableEnded || isRevoked()),
    );
    await call(port, "/api/v1", { type: "GET_HEALTH" }, basic("root"));
  };
  return { master, clock, port, passwords, key, issue, check };
}

/** An agent's authentication in front of an endless response. */
async function startAgent({ port, clock }: Cluster) {
  const dir = await mkdtemp(join(tmpdir(), "tepui-open-streams-"));
  const credential = join(dir, "credential");
  await writeFile(credential, "root secret\n");
  const { access, tokenOf, stop } = await openAgentAccess(
    { paths: {}, credential, requiresAuthentication: { readonly: true, readwrite: true, executor: true } },
    { addresses: [`127.0.0.1:${port}`], leader: () => null, agentId: () => "a1", trust: () => null },
    dir,
    silentLogger,
  );
  const open = new OpenResponses(clock, silentLogger);
  const serve = async (response: ServerResponse) => {
    const client = access && (await authenticate(access, response.req, "readwrite", false, () => false));
    if (!access || !client?.ok || client.value.principal === null) return void response.writeHead(401).end();
    watchClient(access, open, response, client.value.principal, () => false);
    response.flushHeaders();
  };
  const server = createServer((_request, response) => void serve(response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(async () => {
    stop();
    server.close().closeAllConnections();
    await rm(dir, { recursive: true });
  });
  return { port: (server.address() as AddressInfo).port, tokenOf };
}

function openStream(port: number, headers: Headers): Promise<RecordStream> {
  return RecordStream.open(port, {
    method: "POST",
    path: "/api/v1",
    headers: { "Content-Type": "application/json", ...headers },
    body: '{"type":"SUBSCRIBE"}',
  });
}

function letAnHourPass(): void {
  vi.setSystemTime(Date.now() + 3_600_000);
  onTestFinished(() => void vi.useRealTimers());
}

test.each<[string, string, (cluster: Cluster) => unknown]>([
  ["password", "is removed", ({ passwords }) => passwords.delete("kim")],
  ["password", "changes", ({ passwords }) => passwords.set("kim", entry("admin", "other"))],
  ["password", "gets a lower role", ({ passwords }) => passwords.set("kim", entry("viewer"))],
  ["JWT", "expires", letAnHourPass],
])("streams on masters and agents end when their %s %s, and others stay", async (kind, _change, change) => {
  const cluster = await startSecured();
  const agent = await startAgent(cluster);
  const jwt = await signJwt({ sub: "kim", role: "admin", exp: Date.now() / 1_000 + 600 }, cluster.key);
  const openAll = async (headers: Headers) => {
    const ticket = await cluster.issue("tickets", headers);
    const streams = [
      await openStream(cluster.port, headers),
      await openStream(agent.port, headers),
      await openStream(agent.port, ticket.headers),
    ];
    // An expired ticket leaves the state in the same way.
    await ticket.revoke();
    return streams;
  };
  const kims = await openAll(kind === "JWT" ? bearer(jwt) : basic("kim"));
  const executor = await agent.tokenOf({ frameworkId: "f", executorId: "e", containerId: "c" } as never);
  const others = [...(await openAll(basic("root"))), await openStream(agent.port, bearer(executor))];
  await cluster.check();
  expect(kims.map(({ ended }) => ended)).toEqual([null, null, null]);
  change(cluster);
  await cluster.check();
  await vi.waitFor(() => expect(kims.map(({ ended }) => ended)).toEqual(["broken", "broken", "broken"]));
  expect(others.map(({ ended }) => ended)).toEqual([null, null, null, null]);
});

/** The framework has a task, and holds an offer of a second agent. */
async function startFramework(failover_timeout: number) {
  const cluster = await startSecured();
  const { port, master } = cluster;
  const newToken = (role = "framework", principal = "web") =>
    cluster.issue("tokens", basic("root"), { principal, role });
  const token = await newToken();
  const [agent, spare] = [new FakeAgent(port), new FakeAgent(port)];
  agent.register();
  const stream = await subscribe(port, { user: "nobody", name: "web", failover_timeout }, {}, token.headers);
  const { framework_id } = (await stream.nextOf("SUBSCRIBED")).subscribed;
  const send = (headers: Headers, body: object = { type: "REQUEST", request: {} }) =>
    call(
      port,
      "/api/v1/scheduler",
      { framework_id, ...body },
      { ...headers, "Mesos-Stream-Id": stream.streamId() },
    );
  const [{ id, agent_id, resources }] = (await stream.nextOf("OFFERS")).offers.offers;
  const task_infos = [
    { name: "t", task_id: { value: "t" }, agent_id, resources, command: { value: "true" } },
  ];
  await send(token.headers, {
    type: "ACCEPT",
    accept: { offer_ids: [id], operations: [{ type: "LAUNCH", launch: { task_infos } }] },
  });
  await agent.nextOf("run");
  spare.register(undefined, { ...AGENT_INFO, port: 5052 });
  const [held] = (await stream.nextOf("OFFERS")).offers.offers;
  const framework = () => master.state().frameworks.get(framework_id.value);
  const report = async (state: "TASK_RUNNING" | "TASK_FINISHED") => {
    agent.status(framework_id.value, "t", agent_id.value, state, randomBytes(16));
    await vi.waitFor(() => expect(framework()?.tasks.get("t" as never)?.state).toBe(state));
  };
  const revoke = () => token.revoke().then(cluster.check);
  return { ...cluster, newToken, stream, send, held, framework, report, revoke };
}

test("a subscription follows a rotated token and ends with it, and the tasks await the failover", async () => {
  const { newToken, stream, send, framework, revoke, check } = await startFramework(
    SAFE_FAILOVER_TIMEOUT_MS / 1_000,
  );
  const rotated = await newToken();
  await send(rotated.headers);
  await revoke();
  expect([stream.ended, framework()?.offers.size]).toEqual([null, 1]);
  await rotated.revoke().then(check);
  await vi.waitFor(() => expect(framework()?.connection.kind).toBe("disconnected"));
  expect(framework()?.tasks.size).toBe(1);
});

test("without a failover timeout, a subscription is suspended until a call has a valid token", async () => {
  const { newToken, stream, send, held, framework, report, revoke, check } = await startFramework(0);
  const received = stream.records.length;
  await revoke();
  await report("TASK_RUNNING");
  await send((await newToken("viewer")).headers);
  await send((await newToken("framework", "other")).headers);
  await check();
  expect([stream.ended, stream.records.length, framework()?.offers.size]).toEqual([null, received, 0]);

  await send((await newToken()).headers);
  expect((await stream.nextOf("UPDATE")).update.status.state).toBe("TASK_RUNNING");
  expect((await stream.nextOf("RESCIND")).rescind.offer_id).toEqual(held.id);
  await stream.nextOf("OFFERS");
});

test("a suspended subscription ends with its last task", async () => {
  const { framework, report, revoke, check } = await startFramework(0);
  await revoke();
  await report("TASK_FINISHED");
  await check();
  await vi.waitFor(() => expect(framework()).toBeUndefined());
});
