// The read replica serves long lists, with the same results as the main thread.
import { afterEach, expect, it } from "vitest";
import { readAcls } from "../../../src/access/acls.ts";
import { verdictOn } from "../../../src/access/verdicts.ts";
import { HandingOver, TakingOver } from "../../../src/api/answers/handed-over.ts";
import { type Gate, type Identified, OPEN_GATE } from "../../../src/api/entrance.ts";
import { text } from "../../../src/api/http/reply.ts";
import { HEARTBEAT_INTERVAL_MS } from "../../../src/api/limits.ts";
import { err, ok } from "../../../src/kernel/result.ts";
import { ask, call, subscribe, subscribeOperator } from "./support/client.ts";
import { FakeAgent } from "./support/fake-agent.ts";
import { type Fixture, startApi } from "./support/fixture.ts";
import { listReader, type TestListReader } from "./support/list-reader.ts";
import { OTHER } from "./support/local-master.ts";
import { ManualClock } from "./support/manual-clock.ts";

const PATHS = [
  "/state",
  "/state-summary",
  "/slaves",
  "/frameworks",
  "/tasks",
  "/roles",
  "/slaves?slave_id=no",
];
const CALLS = ["GET_STATE", "GET_AGENTS", "GET_FRAMEWORKS", "GET_EXECUTORS", "GET_TASKS", "GET_ROLES"];
const closing: { close(): void }[] = [];

afterEach(() => {
  for (const each of closing.splice(0)) each.close();
});

async function started(
  objectsMin: number,
  gate: Gate = OPEN_GATE,
): Promise<Fixture & { readonly reader: TestListReader }> {
  const clock = new ManualClock();
  const reader = listReader(() => fixture.master, clock);
  const fixture = await startApi({ listsElsewhereObjectsMin: objectsMin }, clock, { lists: reader, gate });
  const agent = new FakeAgent(fixture.port);
  agent.register();
  await agent.nextOf("registered");
  const framework = await subscribe(fixture.port, { user: "root", name: "one" });
  await framework.nextOf("OFFERS");
  closing.push(agent, framework);
  return { ...fixture, reader };
}

async function answers({ port }: Fixture): Promise<readonly string[]> {
  const given: string[] = [];
  for (const path of PATHS) given.push((await ask(port, { path })).text);
  for (const type of CALLS) {
    for (const Accept of ["application/json", "application/x-protobuf"])
      given.push((await call(port, "/api/v1", { type }, { Accept })).body.toString("latin1"));
  }
  return given;
}

it("each list is byte-identical from either thread and includes everything committed", async () => {
  const fixture = await started(1);
  const { reader, master } = fixture;
  const elsewhere = await answers(fixture);
  expect(reader.asked.length).toBe(PATHS.length + 2 * CALLS.length);
  expect(reader.asked.every(([, asOf]) => asOf === master.status().commitIndex)).toBe(true);
  reader.isThere = false;
  expect(await answers(fixture)).toEqual(elsewhere);
});

it("a filtered list is the same from either thread", async () => {
  const acls = readAcls({
    view_frameworks: [{ principals: "ANY", users: "NONE" }],
    view_roles: [{ principals: "ANY", roles: ["*"] }],
    view_flags: [{ principals: "ANY", flags: "NONE" }],
  });
  if (!acls.ok) throw new Error(acls.error);
  const fixture = await started(1, {
    ...OPEN_GATE,
    acls: () => acls.value,
    sees: (_nobody, { permission, subject }) => verdictOn(acls.value, null, permission, subject).isAllowed,
    seesAll: () => false,
  });
  const elsewhere = await answers(fixture);
  const [state = ""] = elsewhere;
  expect(JSON.parse(state)).toMatchObject({ frameworks: [], slaves: [{ hostname: "127.0.0.1" }] });
  expect(JSON.parse(state)).not.toHaveProperty("flags");
  fixture.reader.isThere = false;
  expect(await answers(fixture)).toEqual(elsewhere);
});

it("a small cluster does not use the replica", async () => {
  const fixture = await started(3);
  await answers(fixture);
  expect(fixture.reader.asked).toEqual([]);
});

it("a follower does not query the replica by default", async () => {
  const { master, port, reader } = await started(1);
  master.lose(OTHER);
  expect((await ask(port, { path: "/state" })).status).toBe(307);
  expect(reader.asked).toEqual([]);
});

it("operator events come only from the replica, or from the main thread if the replica is unavailable", async () => {
  const { port, reader } = await started(1);
  const fed = await subscribeOperator(port);
  reader.isThere = false;
  const told = await subscribeOperator(port);
  const framework = await subscribe(port, { user: "root", name: "two" });
  closing.push(fed, told, framework);
  const added = await told.nextOf("FRAMEWORK_ADDED");
  expect(reader.feeds).toHaveLength(1);
  reader.feeds[0]?.end();
  await fed.untilEnd();
  expect(fed.records.slice(2).map((record) => JSON.parse(`${record}`))).toEqual([added]);
});

it("the replica filters events for a restricted subscriber", async () => {
  const acls = readAcls({ view_frameworks: [{ principals: "ANY", users: ["web"] }], permissive: false });
  if (!acls.ok) throw new Error(acls.error);
  const { port } = await started(1, { ...OPEN_GATE, acls: () => acls.value, seesAll: () => false });
  const stream = await subscribeOperator(port);
  for (const user of ["root", "web"]) {
    const framework = await subscribe(port, { user, name: user });
    await framework.nextOf("SUBSCRIBED");
    closing.push(framework);
  }
  const { framework_added } = await stream.nextOf("FRAMEWORK_ADDED");
  expect(framework_added.framework.framework_info.name).toBe("web");
});

it("a stream ends when leadership is lost, unless it uses from=here", async () => {
  const { port, master, reader } = await started(1);
  const leaders = await subscribeOperator(port);
  closing.push(await subscribeOperator(port, "?from=here"));
  master.lose(OTHER);
  await leaders.untilEnd();
  expect(reader.feeds.map(({ over }) => over.aborted)).toEqual([true, false]);
});

it("a stream that the replica filters by outdated ACLs ends", async () => {
  let acls = readAcls({});
  const gate = { ...OPEN_GATE, acls: () => (acls.ok ? acls.value : null), seesAll: () => false };
  const { port, clock } = await started(1, gate);
  const stream = await subscribeOperator(port);
  const beat = async () => {
    await stream.nextOf("HEARTBEAT");
    clock.advance(HEARTBEAT_INTERVAL_MS);
  };
  for (let i = 0; i < 3; i++) await beat();
  await stream.nextOf("HEARTBEAT");
  acls = readAcls({ view_frameworks: [{ principals: "ANY", users: "NONE" }] });
  clock.advance(HEARTBEAT_INTERVAL_MS);
  await beat();
  expect(await stream.nextRecord()).toBeNull();
});

it("an unfiltered stream ends when its principal becomes restricted", async () => {
  let seesAll = true;
  const { port, clock } = await started(1, { ...OPEN_GATE, seesAll: () => seesAll });
  const stream = await subscribeOperator(port, "?from=here");
  for (const sees of [true, true, true, false, false]) {
    await stream.nextOf("HEARTBEAT");
    seesAll = sees;
    clock.advance(HEARTBEAT_INTERVAL_MS);
  }
  expect(await stream.nextRecord()).toBeNull();
});

it("a from=here stream ends when its credential is no longer valid", async () => {
  let identified: Identified = ok(null);
  const { port, clock } = await started(1, { ...OPEN_GATE, identify: () => identified });
  const stream = await subscribeOperator(port, "?from=here");
  for (const status of [429, 429, 429, 401, 401]) {
    await stream.nextOf("HEARTBEAT");
    identified = err(text(status, "no"));
    clock.advance(HEARTBEAT_INTERVAL_MS);
  }
  expect(await stream.nextRecord()).toBeNull();
});

it("a page from the previous response is transferred once and reuses the same buffer", () => {
  const [handing, taking] = [new HandingOver(), new TakingOver()];
  const [a, b, c] = ["a", "b", "c"].map((text) => Buffer.alloc(10_000, text));
  if (a === undefined || b === undefined || c === undefined) throw new Error("there are three");
  const over = (series: string | null, ...pieces: readonly Uint8Array[]) => {
    const packed = structuredClone(handing.pack(series, pieces));
    return { sent: packed.pages.size, taken: taking.unpack(series, packed) };
  };
  const head = Buffer.from("head");
  const first = over("one", head, a.subarray(1), b);
  const second = over("one", head, head, a.subarray(1), c, b, head);
  expect([first.sent, second.sent]).toEqual([2, 1]);
  expect(Buffer.concat(second.taken)).toEqual(Buffer.concat([head, head, a.subarray(1), c, b, head]));
  expect(second.taken[1]).toBe(first.taken[1]);
  expect(over("other", a).sent).toBe(1);
  expect(over("one", a, b).sent, "another part of it").toBe(1);
  handing.forget("one");
  taking.forget("one");
  expect(over("one", a, b).sent).toBe(2);
  expect([over(null, a).sent, over(null, a).sent]).toEqual([1, 1]);
});
