// A master's history cache is built once, resumed by the next reader, and rebuilt if the log differs.
import { mkdtemp, readdir, rm, truncate } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { LogFollower } from "../../../../src/history/index.ts";
import { stateBefore } from "../../../../src/host/log-tools/log-dir.ts";
import { nodeClock } from "../../../../src/host/node/clock.ts";
import { compressors } from "../../../../src/host/node/compression.ts";
import { createNodeDisk } from "../../../../src/host/node/disk.ts";
import { LogHistory } from "../../../../src/host/read-replica/log-history.ts";
import { createReadReplica } from "../../../../src/host/read-replica/read-replica.ts";
import { asId, asIndex, asTerm } from "../../../../src/kernel/ids.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { openLog } from "../../../../src/log/index.ts";
import { encodeMembership } from "../../../../src/master/storage/membership-header.ts";
import { encodeEntry } from "../../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { digest, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { LocalMaster } from "../../api/support/local-master.ts";
import { smallLimits } from "../../log/fixture.ts";
import { Cluster } from "../../state/support/cluster.ts";
import { writeLog } from "./write-log.ts";

/** @returns the first index of each cached segment */
async function readPast(dir: string, last: number): Promise<readonly number[]> {
  const history = await LogHistory.open(dir, new LogFollower(await stateBefore(dir, last + 1), last));
  await history.readPast();
  for (const index of [1, last - 1]) {
    const seen = await history.reader.readState({ kind: "index", index }, ({ state }) => digest(state));
    expect(seen).toBe(digest(await stateBefore(dir, index + 1)));
  }
  const names = await readdir(join(dir, "history"));
  return names
    .filter((name) => !name.endsWith(".marks"))
    .map((name) => Number.parseInt(name, 16))
    .sort((a, b) => a - b);
}

test("resumes from the cache, unless it came from a different log", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-past-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const cluster = new Cluster();
  for (const name of ["a", "b", "c"]) cluster.subscribe({ name });
  const last = await writeLog(dir, cluster);
  expect(await readPast(dir, last)).toEqual([1]);
  for (const name of ["d", "e"]) cluster.subscribe({ name });
  expect(await readPast(dir, await writeLog(dir, cluster))).toEqual([1, last + 1]);

  await rm(join(dir, "log"), { recursive: true });
  const other = new Cluster();
  for (const name of ["v", "w", "x", "y", "z"]) other.subscribe({ name });
  expect(await readPast(dir, await writeLog(dir, other))).toEqual([1]);
});

const MEMBERSHIP = encodeMembership({ voters: [asId("m1")], outgoing: [], learners: [], contacts: {} });

/** Many short segments in the archive, with a snapshot at every tenth entry. */
async function writeArchive(dir: string, last: number): Promise<void> {
  const archive = { bytesMax: 1e9, ageMsMax: 1e12, compressor: compressors()[0], clock: nodeClock };
  const disk = createNodeDisk(dir);
  const { log } = await openLog({ disk, directory: "log", limits: smallLimits, archive });
  const cluster = new Cluster();
  for (let at = 1; at <= last; at++) {
    if (cluster.entries().length < at) cluster.subscribe();
    const entry = cluster.entries()[at - 1];
    if (entry === undefined) throw new Error("expected one entry per subscription");
    const point = { index: asIndex(at), term: asTerm(1) };
    await log.append({ entries: [{ ...point, payload: encodeEntry(entry, FORMAT_VERSION) }] });
    if (at % 10 !== 0) continue;
    await log.writeSnapshot(point, [MEMBERSHIP, encodeSnapshot(cluster.state)]);
    await log.compact(asIndex(at + 1));
  }
  await log.waitForArchive();
  await log.close();
}

test("restarts after corruption, at the next known state", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-past-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  await writeArchive(dir, 65);
  const archive = join(dir, "log", "archive");
  const segments = (await readdir(archive)).filter((name) => name.includes(".log")).sort();
  await truncate(join(archive, segments[Math.floor(segments.length / 2)] ?? ""), 1);
  const history = await LogHistory.open(dir, new LogFollower(await stateBefore(dir, 66), 65));
  await history.readPast();
  const { first } = history.reader.span().first;
  expect(first % 10).toBe(1);
  const seen = history.reader.readState({ kind: "index", index: first }, ({ state }) => digest(state));
  expect(await seen).toBe(digest(await stateBefore(dir, first + 1)));
});

test("the thread skips canceled queries about the current or a past state", async () => {
  const dataDirectory = await mkdtemp(join(tmpdir(), "tepui-past-"));
  onTestFinished(() => rm(dataDirectory, { recursive: true }));
  const cluster = new Cluster();
  cluster.subscribe();
  const commit = asIndex(await writeLog(dataDirectory, cluster));
  const master = Object.assign(new LocalMaster(nodeClock), {
    committedFrom: async () => ({ entries: [], commit }) as const,
  });
  const logging = { level: "silent", name: "test", pretty: false } as const;
  const reader = createReadReplica({ dataDirectory, logging }, master, silentLogger);
  onTestFinished(() => reader.stop());
  const controller = new AbortController();
  const responses = [{}, { at: "1" }].flatMap((query) => {
    const request = { path: "overview", query };
    return [reader.query(request, controller.signal), reader.query(request)];
  });
  controller.abort();
  expect((await Promise.all(responses)).map(({ status }) => status)).toEqual([503, 200, 503, 200]);
});
