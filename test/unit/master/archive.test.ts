// Masters with small segments and an archive. The offline log verifier can replay compacted history.
// Guards: data.
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import zlib from "node:zlib";
import { afterEach, expect, test } from "vitest";
import { type VerifyResult, verifyLog } from "../../../src/host/log-tools/verify.ts";
import type { Compressor } from "../../../src/log/index.ts";
import { MasterCluster, type Member } from "./cluster.ts";
import { subscribe } from "./leader/pipeline-rig.ts";

/** Synchronous, so that virtual time does not advance during compression. */
const gzip: Compressor = {
  suffix: ".gz",
  compress: async (chunk) => new Uint8Array(zlib.gzipSync(chunk)),
  decompress: async (compressed) => new Uint8Array(zlib.gunzipSync(compressed)),
};
const tuning = {
  snapshotIntervalEntries: 20,
  raft: { trailingEntriesMax: 4 },
  log: {
    segmentBytesMax: 24 * 1024,
    batchBytesMax: 16 * 1024,
    entryBytesMax: 8 * 1024,
    preallocateBytes: 4096,
  },
};
const dirs: string[] = [];

afterEach(async () => {
  for (const dir of dirs.splice(0)) await rm(dir, { recursive: true });
});

async function startCluster(bytesMax: number, laggardBytesMax = 0): Promise<MasterCluster> {
  const raft = { ...tuning.raft, laggardBytesMax };
  const cluster = new MasterCluster(3, { ...tuning, raft }, { bytesMax, ageMsMax: 1e12, compressor: gzip });
  await cluster.start();
  return cluster;
}

async function submitSubscriptions(cluster: MasterCluster, name: string, count: number): Promise<void> {
  for (let i = 0; i < count; i++)
    expect((await cluster.submit(subscribe(`${name}${i}`, 1000))).kind).toBe("done");
}

function archived(member: Member): string[] {
  return member.disk.paths().filter((path) => path.includes("/archive/"));
}

/** Verifies and replays everything on the member's disk. */
async function verifyMemberLog({ disk }: Member): Promise<VerifyResult> {
  const dir = await mkdtemp(join(tmpdir(), "archive-"));
  dirs.push(dir);
  for (const path of disk.paths()) {
    await mkdir(dirname(join(dir, path)), { recursive: true });
    await writeFile(join(dir, path), disk.bytesOf(path) ?? new Uint8Array(0));
  }
  return verifyLog(dir);
}

test("every member can replay all committed entries, whichever member was down", async () => {
  const cluster = await startCluster(1e9, 1e9);
  await submitSubscriptions(cluster, "first", 60);
  const [down] = cluster.followers();
  if (down === undefined) throw new Error("no follower");
  cluster.kill(down);
  await submitSubscriptions(cluster, "down", 50);
  await cluster.restart(down);
  await submitSubscriptions(cluster, "again", 60);
  cluster.kill(cluster.leader());
  await cluster.clock.until(() => cluster.members.some(({ up, master }) => up && master.status().ready));
  await submitSubscriptions(cluster, "other", 60);
  await cluster.waitUntilApplied();
  await cluster.clock.advance(1000);
  const alive = cluster.members.filter(({ up }) => up);
  const last = cluster.leader().master.status().lastIndex;
  for (const member of alive) {
    const found = await verifyMemberLog(member);
    expect(found.problems).toEqual([]);
    expect([found.firstIndex, found.lastIndex]).toEqual([1, last]);
    expect(found.statesCompared).toBeGreaterThan(2);
    expect(archived(member).length).toBeGreaterThan(4);
    expect(archived(member).filter((path) => !path.endsWith(".gz"))).toEqual([]);
  }
});

test("a failing archive appears in the master's status, does not affect the log, and recovers", async () => {
  const cluster = await startCluster(1e9);
  const leader = cluster.leader();
  for (let i = 0; i < 10_000; i++) leader.disk.failNext("write", "/archive/");
  await submitSubscriptions(cluster, "s", 100);
  expect(leader.master.status().archive).toMatchObject({
    kind: "failing",
    why: expect.stringContaining("EIO"),
  });
  expect(cluster.followers().map(({ master }) => master.status().archive)).toEqual([
    { kind: "working" },
    { kind: "working" },
  ]);
  leader.disk.clearFailures();
  await cluster.clock.advance(300_000);
  expect(leader.master.status().archive).toEqual({ kind: "working" });
  const found = await verifyMemberLog(leader);
  expect(found.problems).toEqual([]);
  expect([found.firstIndex, found.lastIndex]).toEqual([1, leader.master.status().lastIndex]);
  expect(archived(leader).filter((path) => !path.endsWith(".gz"))).toEqual([]);
});

test("an archive without its oldest segments can be replayed from an archived snapshot", async () => {
  const bytesMax = 24 * 1024;
  const cluster = await startCluster(bytesMax);
  await submitSubscriptions(cluster, "s", 300);
  await cluster.waitUntilApplied();
  await cluster.clock.advance(1000);
  const last = cluster.leader().master.status().lastIndex;
  for (const member of cluster.members) {
    const found = await verifyMemberLog(member);
    expect(found.problems).toEqual([]);
    expect(found.firstIndex).toBeGreaterThan(1);
    expect(found.lastIndex).toBe(last);
    expect(found.statesCompared).toBeGreaterThan(0);
    const bytes = archived(member).reduce((sum, path) => sum + (member.disk.bytesOf(path)?.length ?? 0), 0);
    expect(bytes).toBeGreaterThan(0);
    expect(bytes).toBeLessThanOrEqual(bytesMax);
  }
});

test("a member that caught up by snapshot can replay its history on both sides of the gap", async () => {
  const cluster = await startCluster(1e9);
  await submitSubscriptions(cluster, "first", 60);
  const [down] = cluster.followers();
  if (down === undefined) throw new Error("no follower");
  cluster.kill(down);
  await submitSubscriptions(cluster, "down", 100);
  await cluster.restart(down);
  await submitSubscriptions(cluster, "again", 60);
  await cluster.waitUntilApplied();
  await cluster.clock.advance(1000);
  const found = await verifyMemberLog(down);
  expect(found.problems).toEqual([]);
  expect(found.firstIndex).toBe(1);
  expect(found.entries).toBeLessThan(found.lastIndex);
  expect(found.statesCompared).toBeGreaterThan(2);
  expect(found.lastIndex).toBe(cluster.leader().master.status().lastIndex);
  expect(cluster.members.flatMap(({ fatal }) => fatal)).toEqual([]);
});
