// The read replica serves long lists, with the same results as the main thread.
import { afterEach, expect, it, vi } from "vitest";
import { parseAcls } from "../../../../src/access/acls.ts";
import { authorize } from "../../../../src/access/authorizer.ts";
import { ALLOW_ALL_GATE, type Gate, type Identity } from "../../../../src/api/auth/gate.ts";
import { text } from "../../../../src/api/http/reply.ts";
import { HEARTBEAT_INTERVAL_MS } from "../../../../src/api/limits.ts";
import { PageReceiver, PageSender } from "../../../../src/api/lists/page-transfer.ts";
import { err, ok } from "../../../../src/kernel/result.ts";
import { call, sendRequest, subscribe, subscribeOperator } from "../support/client.ts";
import { FakeAgent } from "../support/fake-agent.ts";
import { type Fixture, startApi } from "../support/fixture.ts";
import { OTHER } from "../support/local-master.ts";
import { ManualClock } from "../support/manual-clock.ts";
import { createReadReplica, type TestReadReplica } from "../support/read-replica.ts";

const PATHS = [
  "/state",
  "/state-summary",
  "/slaves",
  "/slaves?details=false",
  "/frameworks",
  "/tasks",
  "/roles",
  "/slaves?slave_id=no",
];
const CALLS = ["GET_STATE", "GET_AGENTS", "GET_FRAMEWORKS", "GET_EXECUTORS", "GET_TASKS", "GET_ROLES"];
const toClose: { close(): void }[] = [];

afterEach(() => {
  for (const each of toClose.splice(0)) each.close();
});

async function start(
  objectsMin: number,
  gate: Gate = ALLOW_ALL_GATE,
): Promise<Fixture & { readonly reader: TestReadReplica }> {
  const clock = new ManualClock();
  const reader = createReadReplica(() => fixture.master, clock);
  const fixture = await startApi({ readReplicaObjectsMin: objectsMin }, clock, { lists: reader, gate });
  const agent = new FakeAgent(fixture.port);
  agent.register();
  await agent.nextOf("registered");
  const framework = await subscribe(fixture.port, { user: "root", name: "one" });
  await framework.nextOf("OFFERS");
  toClose.push(agent, framework);
  return { ...fixture, reader };
}

async function responses({ port }: Fixture): Promise<readonly string[]> {
  const bodies: string[] = [];
  for (const path of PATHS) bodies.push((await sendRequest(port, { path })).text);
  for (const type of CALLS) {
    for (const Accept of ["application/json", "application/x-protobuf"])
      bodies.push((await call(port, "/api/v1", { type }, { Accept })).body.toString("latin1"));
  }
  return bodies;
}

it("each list is byte-identical from either thread and includes everything committed", async () => {
  const fixture = await start(1);
  const { reader, master } = fixture;
  const fromReplica = await responses(fixture);
  expect(reader.queries.length).toBe(PATHS.length + 2 * CALLS.length);
  expect(reader.queries.every(([, asOf]) => asOf === master.status().commitIndex)).toBe(true);
  reader.isAvailable = false;
  expect(await responses(fixture)).toEqual(fromReplica);
});

it("the totals of a few agents need no replica, however many tasks they run", async () => {
  const { port, master, reader } = await start(100);
  for (const { tasks } of master.state().frameworks.values())
    vi.spyOn(tasks, "size", "get").mockReturnValue(100);
  const totals = await sendRequest(port, { path: "/slaves?details=false" });
  expect(reader.queries).toHaveLength(0);
  const full = await sendRequest(port, { path: "/slaves" });
  expect(reader.queries).toHaveLength(1);
  expect(full.text).toContain("used_resources_full");
  expect(JSON.parse(totals.text)).toEqual(
    JSON.parse(full.text, (key, value) => (key.endsWith("_full") ? undefined : value)),
  );
});

it("a filtered list is the same from either thread", async () => {
  const acls = parseAcls({
    view_frameworks: [{ principals: "ANY", users: "NONE" }],
    view_roles: [{ principals: "ANY", roles: ["*"] }],
    view_flags: [{ principals: "ANY", flags: "NONE" }],
  });
  if (!acls.ok) throw new Error(acls.error);
  const fixture = await start(1, {
    ...ALLOW_ALL_GATE,
    acls: () => acls.value,
    canView: (_principal, { permission, object }) =>
      authorize(acls.value, null, permission, object).isAllowed,
    canViewAll: () => false,
  });
  const fromReplica = await responses(fixture);
  const [state = ""] = fromReplica;
  expect(JSON.parse(state)).toMatchObject({ frameworks: [], slaves: [{ hostname: "127.0.0.1" }] });
  expect(JSON.parse(state)).not.toHaveProperty("flags");
  fixture.reader.isAvailable = false;
  expect(await responses(fixture)).toEqual(fromReplica);
});

it("a small cluster does not use the replica", async () => {
  const fixture = await start(3);
  await responses(fixture);
  expect(fixture.reader.queries).toEqual([]);
});

it("a follower does not query the replica by default", async () => {
  const { master, port, reader } = await start(1);
  master.loseLeadership(OTHER);
  expect((await sendRequest(port, { path: "/state" })).status).toBe(307);
  expect(reader.queries).toEqual([]);
});

it("operator events come only from the replica, or from the main thread if the replica is unavailable", async () => {
  const { port, reader } = await start(1);
  const replicaStream = await subscribeOperator(port);
  reader.isAvailable = false;
  const sent = await subscribeOperator(port);
  const framework = await subscribe(port, { user: "root", name: "two" });
  toClose.push(replicaStream, sent, framework);
  const added = await sent.nextOf("FRAMEWORK_ADDED");
  expect(reader.feeds).toHaveLength(1);
  reader.feeds[0]?.end();
  await replicaStream.untilEnd();
  expect(replicaStream.records.slice(2).map((record) => JSON.parse(`${record}`))).toEqual([added]);
});

it("the replica filters events for a restricted subscriber", async () => {
  const acls = parseAcls({ view_frameworks: [{ principals: "ANY", users: ["web"] }], permissive: false });
  if (!acls.ok) throw new Error(acls.error);
  const { port } = await start(1, { ...ALLOW_ALL_GATE, acls: () => acls.value, canViewAll: () => false });
  const stream = await subscribeOperator(port);
  for (const user of ["root", "web"]) {
    const framework = await subscribe(port, { user, name: user });
    await framework.nextOf("SUBSCRIBED");
    toClose.push(framework);
  }
  const { framework_added } = await stream.nextOf("FRAMEWORK_ADDED");
  expect(framework_added.framework.framework_info.name).toBe("web");
});

it("a stream ends when leadership is lost, unless it uses from=here", async () => {
  const { port, master, reader } = await start(1);
  const leaderStream = await subscribeOperator(port);
  toClose.push(await subscribeOperator(port, "?from=here"));
  master.loseLeadership(OTHER);
  await leaderStream.untilEnd();
  expect(reader.feeds.map(({ signal }) => signal.aborted)).toEqual([true, false]);
});

it("a stream that the replica filters by outdated ACLs ends", async () => {
  let acls = parseAcls({});
  const gate = { ...ALLOW_ALL_GATE, acls: () => (acls.ok ? acls.value : null), canViewAll: () => false };
  const { port, clock } = await start(1, gate);
  const stream = await subscribeOperator(port);
  const nextHeartbeat = async () => {
    await stream.nextOf("HEARTBEAT");
    clock.advance(HEARTBEAT_INTERVAL_MS);
  };
  for (let i = 0; i < 3; i++) await nextHeartbeat();
  await stream.nextOf("HEARTBEAT");
  acls = parseAcls({ view_frameworks: [{ principals: "ANY", users: "NONE" }] });
  clock.advance(HEARTBEAT_INTERVAL_MS);
  await nextHeartbeat();
  expect(await stream.nextRecord()).toBeNull();
});

it("an unfiltered stream ends when its principal becomes restricted", async () => {
  let canViewAll = true;
  const { port, clock } = await start(1, { ...ALLOW_ALL_GATE, canViewAll: () => canViewAll });
  const stream = await subscribeOperator(port, "?from=here");
  for (const value of [true, true, true, false, false]) {
    await stream.nextOf("HEARTBEAT");
    canViewAll = value;
    clock.advance(HEARTBEAT_INTERVAL_MS);
  }
  expect(await stream.nextRecord()).toBeNull();
});

it("a from=here stream ends when its credential is no longer valid", async () => {
  let identity: Identity = ok(null);
  const { port, clock } = await start(1, { ...ALLOW_ALL_GATE, authenticate: () => identity });
  const stream = await subscribeOperator(port, "?from=here");
  for (const status of [429, 429, 429, 401, 401]) {
    await stream.nextOf("HEARTBEAT");
    identity = err(text(status, "no"));
    clock.advance(HEARTBEAT_INTERVAL_MS);
  }
  expect(await stream.nextRecord()).toBeNull();
});

it("a page from the previous response is transferred once and reuses the same buffer", () => {
  const [sender, receiver] = [new PageSender(), new PageReceiver()];
  const [a, b, c] = ["a", "b", "c"].map((text) => Buffer.alloc(10_000, text));
  if (a === undefined || b === undefined || c === undefined) throw new Error("missing test buffer");
  const transfer = (series: string | null, ...pieces: readonly Uint8Array[]) => {
    const packed = structuredClone(sender.pack(series, pieces));
    return { sent: packed.pages.size, received: receiver.unpack(series, packed) };
  };
  const head = Buffer.from("head");
  const first = transfer("one", head, a.subarray(1), b);
  const second = transfer("one", head, head, a.subarray(1), c, b, head);
  expect([first.sent, second.sent]).toEqual([2, 1]);
  expect(Buffer.concat(second.received)).toEqual(Buffer.concat([head, head, a.subarray(1), c, b, head]));
  expect(second.received[1]).toBe(first.received[1]);
  expect(transfer("other", a).sent).toBe(1);
  expect(transfer("one", a, b).sent, "a different range of the same buffer").toBe(1);
  sender.forget("one");
  receiver.forget("one");
  expect(transfer("one", a, b).sent).toBe(2);
  expect([transfer(null, a).sent, transfer(null, a).sent]).toEqual([1, 1]);
});
