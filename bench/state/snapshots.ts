// Measures restart time (read, restore, replay) and the event-loop delay of a checkpoint under steady load, with
// 1,000,000 tasks, 10,000 agents and 100 frameworks. Uses the real log on disk and no network.
import { execFileSync } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { cp, mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { nodeClock } from "../../src/host/node/clock.ts";
import { createNodeDisk } from "../../src/host/node/disk.ts";
import { nodeHash } from "../../src/host/node/hash.ts";
import { asId, asIndex, asTerm } from "../../src/kernel/ids.ts";
import { openLog } from "../../src/log/index.ts";
import { Checkpoints } from "../../src/master/checkpoints/checkpoints.ts";
import { restoreState } from "../../src/master/checkpoints/restore.ts";
import { createReplica, type Replica } from "../../src/master/replica.ts";
import { LogStorage } from "../../src/master/storage/log-storage.ts";
import type { Entry } from "../../src/raft/index.ts";
import { votersOnly } from "../../src/raft/membership/membership.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { type Cell, cost, rate } from "../suite/table.ts";

const options = parseOptions("Measures loading a large state, replaying its log and taking snapshots.", {
  tasks: [1_000_000, "running tasks, 100 per agent"],
  entry: [100, "events per log entry"],
  rate: [5_000, "events per second during a snapshot"],
  checkpoints: [1, "snapshots to take"],
  dir: ["", "a directory that caches the snapshot and the log between runs"],
});
const READ_BYTES = 1 << 20;
/** A large young generation shortens the setup. */
const WRITER_FLAGS = ["--max-old-space-size=12000", "--min-semi-space-size=128"];

function seconds(since: number): number {
  return (performance.now() - since) / 1_000;
}

/** Returns this thread's CPU time in milliseconds, including its garbage collection. */
function threadMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

/** Returns the longest CPU time of this thread between two firings of a timer, which machine load does not inflate. */
async function longestPauseMs(work: () => Promise<void>): Promise<number> {
  let [before, longest] = [threadMs(), 0];
  const probe = setInterval(() => {
    const now = threadMs();
    longest = Math.max(longest, now - before);
    before = now;
  }, 1);
  await work().finally(() => clearInterval(probe));
  return longest;
}

async function* bytesOf(storage: LogStorage): AsyncGenerator<Uint8Array> {
  const meta = storage.snapshot();
  for (let offset = 0; meta !== undefined;) {
    const bytes = (await storage.readSnapshotChunk(meta, offset, READ_BYTES)) ?? new Uint8Array(0);
    yield bytes;
    offset += bytes.length;
    if (bytes.length < READ_BYTES) return;
  }
}

function apply(replica: Replica, entries: readonly Entry[]): number {
  const before = replica.state().eventCount;
  for (const { index, payload } of entries) replica.applyEntry(index, payload);
  return replica.state().eventCount - before;
}

/** Applies entries at a steady rate until `until` returns true, idling if they run out. */
async function paced(replica: Replica, entries: readonly Entry[], until: () => boolean): Promise<number> {
  const started = performance.now();
  let at = 0;
  while (!until()) {
    const due = Math.floor((seconds(started) * options.rate) / options.entry);
    for (; at < due && at < entries.length; at++) apply(replica, entries.slice(at, at + 1));
    await sleep(1);
  }
  return at;
}

/** Returns the number of entries applied during the checkpoint. */
async function checkpoint(replica: Replica, storage: LogStorage, entries: readonly Entry[]): Promise<number> {
  let isDone = false;
  let saved: Promise<void> = Promise.resolve();
  const checkpoints = new Checkpoints(
    {
      replica,
      clock: nodeClock,
      async save(index, chunks) {
        const meta = { index, term: asTerm(1), membership: votersOnly([asId("m1")]) };
        saved = storage.writeSnapshot(meta, chunks);
        await saved;
      },
      onDigest: () => {
        isDone = true;
      },
      onFailure: (error) => {
        throw error;
      },
    },
    asIndex(0),
  );
  checkpoints.onDue(true);
  checkpoints.onCommitted(replica.index());
  const applied = await paced(replica, entries, () => isDone);
  await saved;
  return applied;
}

/** Works on a copy of the cache, because opening the log and taking a snapshot modify the directory. */
async function prepare(dir: string): Promise<void> {
  const cacheDir = options.dir || dir;
  if (!existsSync(join(cacheDir, "log"))) {
    console.error("Writing the snapshot and the log");
    const script = join(import.meta.dirname, "write-log.ts");
    const args = [script, cacheDir, String(options.tasks), String(options.entry)];
    execFileSync(process.execPath, [...WRITER_FLAGS, ...args], { stdio: "inherit" });
  }
  if (cacheDir !== dir) await cp(cacheDir, dir, { recursive: true });
}

async function measure(dir: string): Promise<readonly (readonly Cell[])[]> {
  let started = performance.now();
  const opened = await openLog({ disk: createNodeDisk(dir), directory: "log" });
  const storage = await LogStorage.open(opened);
  const state = await restoreState(bytesOf(storage), nodeClock);
  const startupSeconds = seconds(started);
  const replica = createReplica(
    nodeClock,
    (index) => {
      throw new Error(`diverged at ${index}`);
    },
    { intervalEntries: Number.MAX_SAFE_INTEGER, newHash: nodeHash },
  );
  replica.reset(asIndex(1), state);
  const { heapUsed, rss } = process.memoryUsage();
  const entries = storage.recovered.entries.slice(1);
  let applied = Math.floor(entries.length / 2);
  started = performance.now();
  const replayRate = apply(replica, entries.slice(0, applied)) / seconds(started);
  started = performance.now();
  const pauseMs = await longestPauseMs(async () => {
    for (let i = 0; i < options.checkpoints; i++)
      applied += await checkpoint(replica, storage, entries.slice(applied));
  });
  const snapshotSeconds = seconds(started) / options.checkpoints;
  await storage.close();
  return [
    ["snapshot size", cost((opened.snapshot?.bytes ?? 0) / 1e6, "MB")],
    ["startup from the snapshot", cost(startupSeconds, "s")],
    ["heap", cost(heapUsed / 1e6, "MB")],
    ["resident memory", cost(rss / 1e6, "MB")],
    ["log replay", rate(replayRate, "events/s")],
    ["taking a snapshot under load", cost(snapshotSeconds, "s")],
    ["longest main-thread pause during a snapshot", cost(pauseMs, "ms")],
  ];
}

const directory = await mkdtemp(join(tmpdir(), "tepui-bench-state-"));
process.on("exit", () => rmSync(directory, { recursive: true, force: true }));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
await prepare(directory);
report({ id: "snapshots", columns: ["Measurement", "Result"], rows: await measure(directory) });
