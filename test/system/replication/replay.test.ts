// Replaying any master's log must produce byte-identical state: after a failover, with snapshots, and after catching up
// from a snapshot.
// Guards: nothing beyond test/system/replication/failover.test.ts.
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { Framework, runTasks, type TaskRequest } from "../../../src/frameworks/sdk/index.ts";
import type { EventOf } from "../../../src/state/events.ts";
import { digestOf } from "../../../src/state/snapshot.ts";
import {
  eventually,
  getJson,
  startTestCluster,
  statusOf,
  type TestCluster,
  waitUntilCaughtUp,
} from "../../support/cluster.ts";
import {
  commonIndex,
  decodeEntries,
  type MemberLog,
  readMember,
  rebuild,
  stateAt,
} from "../../support/rebuild.ts";

const MASTERS = ["m1", "m2", "m3"];
const SNAPSHOT_INTERVAL = 40;
let cluster: TestCluster;

afterEach(() => cluster.destroy());

test("all logs replay to the same state after a leader failover", async () => {
  cluster = await startTestCluster({ masters: 3, agents: 2 });
  await cluster.ready();
  const framework = await subscribed();
  await Promise.all([runTasks(framework, batch("before", 10)), killLeader()]);
  await runTasks(framework, batch("after", 10));
  await eventually("the last acknowledgement", async () => (await completedTasks()) === 20);
  const logs = await stopAndRead();

  const index = commonIndex(logs);
  const [first, ...others] = logs.map((log) => rebuild(log, index));
  for (const bytes of others) expect(Buffer.compare(bytes, first ?? bytes)).toBe(0);
  for (const log of logs) {
    const state = stateAt(log, index);
    const [finished] = [...state.frameworks.values()];
    expect(log.snapshot).toBeUndefined();
    expect(state.eventCount).toBe(eventsOf(log, index));
    expect(finished?.completedTasks.length).toBe(20);
  }
});

test("recorded digests match the snapshots, and a master that lost its disk catches up from a snapshot", async () => {
  cluster = await startTestCluster({
    masters: 3,
    agents: 1,
    masterFlags: ["--snapshot-interval", String(SNAPSHOT_INTERVAL)],
  });
  const leader = await cluster.ready();
  const away = cluster.masters.find((master) => master !== leader) ?? leader;
  const framework = await subscribed();
  await runTasks(framework, batch("together", 3));
  await away.stop("SIGKILL");
  const missed = (await statusOf(leader)).commitIndex;
  await makeEntries(framework, 3 * SNAPSHOT_INTERVAL);
  // The leader retains recent entries for a lagging follower, so only an empty disk forces a snapshot.
  await rm(join(cluster.dataDirectory, away.name), { recursive: true });
  away.start();
  await waitUntilCaughtUp(cluster);
  await Promise.all([runTasks(framework, batch("killed", 10)), killLeader()]);
  // Ends well before the next snapshot, because one that is taken during the shutdown gets no digest in the log.
  const { commitIndex } = await statusOf(await cluster.leader());
  await makeEntries(framework, 2.25 * SNAPSHOT_INTERVAL - (commitIndex % SNAPSHOT_INTERVAL));
  const logs = await stopAndRead();

  const behind = logs.find(({ name }) => name === away.name);
  expect(
    Number(behind?.entries[0]?.index),
    "entries covered by the received snapshot are not in its log",
  ).toBeGreaterThan(missed + 1);
  const index = commonIndex(logs);
  const [first, ...others] = logs.map((log) => rebuild(log, index));
  for (const bytes of others) expect(Buffer.compare(bytes, first ?? bytes)).toBe(0);
  checkDigests(logs);
});

/** Checks that the state digests recorded in the log match every master's snapshot. */
function checkDigests(logs: readonly MemberLog[]): void {
  const recorded = new Map(logs.flatMap(digestsOf));
  expect(recorded.size).toBeGreaterThanOrEqual(2);
  for (const { name, snapshot } of logs) {
    const digest = snapshot && recorded.get(snapshot.index);
    expect(digest, `the digest of the latest snapshot of ${name} is recorded`).toBeDefined();
    expect(digestOf(snapshot?.content ?? new Uint8Array())).toBe(digest);
  }
  const [longest] = logs.toSorted((a, b) => b.entries.length - a.entries.length);
  // The whole log fits in one segment, so a master that kept its disk has every entry.
  const fromNothing = { name: "the longest log", snapshot: undefined, entries: longest?.entries ?? [] };
  for (const [index, digest] of recorded) expect(digestOf(rebuild(fromNothing, index))).toBe(digest);
}

function digestsOf(log: MemberLog): (readonly [number, string])[] {
  const events = [...decodeEntries(log.entries)].flatMap((entry) => entry.events);
  const isDigest = (event: { kind: string }): event is EventOf<"DigestRecorded"> =>
    event.kind === "DigestRecorded";
  return events.filter(isDigest).map(({ index, digest }) => [index, digest] as const);
}

function eventsOf(log: MemberLog, index: number): number {
  const entries = log.entries.filter((entry) => entry.index <= index);
  return [...decodeEntries(entries)].reduce((sum, { events }) => sum + events.length, 0);
}

async function subscribed(): Promise<Framework> {
  const framework = new Framework({ masters: cluster.apis, name: "replay", failoverTimeoutSeconds: 60 });
  await framework.start();
  return framework;
}

function batch(name: string, count: number): TaskRequest[] {
  return Array.from({ length: count }, (_, i) => ({
    id: `${name}-${i}`,
    cpus: 0.5,
    mem: 32,
    command: "sleep 0.2",
  }));
}

/** Appends at least `count` entries. Each SUPPRESS and REVIVE call is one entry. */
async function makeEntries(framework: Framework, count: number): Promise<void> {
  const until = (await statusOf(await cluster.leader())).commitIndex + count;
  await eventually(`entry ${until}`, async () => {
    await framework.suppress();
    await framework.revive();
    return (await statusOf(await cluster.leader())).commitIndex >= until;
  });
}

async function killLeader(): Promise<void> {
  const leader = await cluster.leader();
  await leader.stop("SIGKILL");
  await cluster.leader();
  leader.start();
}

async function completedTasks(): Promise<number> {
  const state = await getJson(`http://${(await cluster.leader()).api}/state`);
  return (
    (state as { frameworks: { completed_tasks: unknown[] }[] }).frameworks[0]?.completed_tasks.length ?? 0
  );
}

async function stopAndRead(): Promise<MemberLog[]> {
  await waitUntilCaughtUp(cluster);
  await cluster.stop({ keepTasks: false });
  return Promise.all(MASTERS.map((name) => readMember(cluster.dataDirectory, name)));
}
