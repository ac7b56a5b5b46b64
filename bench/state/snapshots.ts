// Measures restart time (read, restore, replay) and the event-loop delay of a checkpoint under steady load, with
// 1,000,000 tasks, 10,000 agents and 100 frameworks. Uses the real log on disk and no network. Pass a master's V8 flags
// (see bin/tepui.mjs) to node. With --dir, the snapshot and log are cached there and each run works on a copy.
// Usage: node --max-old-space-size=14000 bench/state/snapshots.ts [--tasks N] [--entry EVENTS] [--rate EVENTS/S]
// [--checkpoints N] [--dir DIR]
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createHistogram, type Histogram, monitorEventLoopDelay, PerformanceObserver } from "node:perf_hooks";
import { parseArgs } from "node:util";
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

const { values } = parseArgs({
  options: {
    tasks: { type: "string", default: "1000000" },
    entry: { type: "string", default: "100" },
    rate: { type: "string", default: "5000" },
    dir: { type: "string" },
    checkpoints: { type: "string", default: "3" },
  },
});
const EVENTS_PER_ENTRY = Number(values.entry);
const READ_BYTES = 1 << 20;
/** Duration of the baseline measurement without a checkpoint. */
const QUIET_MS = 3_000;

function seconds(since: number): number {
  return (performance.now() - since) / 1_000;
}

function report(label: string, figure: string): void {
  console.log(`${label.padEnd(46)} ${figure}`);
}

function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(0)} MB`;
}

function delays(histogram: Histogram): string {
  const ms = (nanoseconds: number) => `${(nanoseconds / 1e6).toFixed(1)} ms`;
  return `p50 ${ms(histogram.percentile(50))}, p99 ${ms(histogram.percentile(99))}, longest ${ms(histogram.max)}`;
}

/** Returns this thread's CPU time in milliseconds, including its garbage collection. */
function threadMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

/**
 * Measures the event loop during the work: the wall-clock lateness of a 1 ms timer, and the thread's CPU time between
 * two firings, which does not depend on machine load.
 */
async function measureEventLoop<Value>(work: () => Promise<Value>): Promise<{ value: Value; delay: string }> {
  const clock = monitorEventLoopDelay({ resolution: 1 });
  const spent = createHistogram();
  const pauses = createHistogram();
  let before = threadMs();
  const probe = setInterval(() => {
    const now = threadMs();
    spent.record(Math.max(1, Math.round((now - before) * 1e6)));
    before = now;
  }, 1);
  clock.enable();
  await sleep(5);
  clock.reset();
  spent.reset();
  const collected = new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) pauses.record(Math.max(1, Math.round(duration * 1e6)));
  });
  collected.observe({ entryTypes: ["gc"] });
  const value = await work();
  await sleep(5);
  clock.disable();
  collected.disconnect();
  clearInterval(probe);
  const gc = `garbage collections: ${pauses.count}, longest ${(pauses.max / 1e6).toFixed(0)} ms wall time`;
  return { value, delay: `CPU time per tick ${delays(spent)}; timer delay ${delays(clock)}; ${gc}` };
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, ms));
}

async function* bytesOf(storage: LogStorage): AsyncGenerator<Uint8Array> {
  const meta = storage.snapshot();
  for (let offset = 0; meta !== undefined; ) {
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
    const due = Math.floor((seconds(started) * Number(values.rate)) / EVENTS_PER_ENTRY);
    for (; at < due && at < entries.length; at++) apply(replica, entries.slice(at, at + 1));
    await sleep(1);
  }
  return at;
}

/** Returns the number of entries applied during the checkpoint. */
async function checkpoint(replica: Replica, storage: LogStorage, entries: readonly Entry[]): Promise<number> {
  let bytes = 0;
  let ended: number | null = null;
  let saved: Promise<void> = Promise.resolve();
  const started = performance.now();
  let longestChunk = 0;
  async function* measured(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      bytes += chunk.length;
      longestChunk = Math.max(longestChunk, chunk.length);
      yield chunk;
    }
  }
  const slices = createHistogram();
  const checkpoints = new Checkpoints(
    {
      replica: timed(replica, slices),
      clock: nodeClock,
      async save(index, chunks) {
        const meta = { index, term: asTerm(1), membership: votersOnly([asId("m1")]) };
        saved = storage.writeSnapshot(meta, measured(chunks));
        await saved;
      },
      onDigest: () => {
        ended = seconds(started);
      },
      onFailure: (error) => {
        throw error;
      },
    },
    asIndex(0),
  );
  const { value: applied, delay } = await measureEventLoop(() => {
    const startCpu = threadMs();
    checkpoints.onDue(true);
    report("checkpoint started in", `${(threadMs() - startCpu).toFixed(1)} ms of CPU`);
    checkpoints.onCommitted(replica.index());
    return paced(replica, entries, () => ended !== null);
  });
  await saved;
  report(
    "checkpoint under load",
    `${(ended ?? Number.NaN).toFixed(1)} s, ${megabytes(bytes)}, ${applied} entries meanwhile`,
  );
  report("largest chunk", megabytes(longestChunk));
  report("checkpoint slices", `${slices.count}, CPU time ${delays(slices)}`);
  report("event loop during checkpoint", delay);
  return applied;
}

/** Wraps the replica to record the CPU time of each checkpoint slice. */
function timed(replica: Replica, slices: Histogram & { record(value: number): void }): Replica {
  return {
    ...replica,
    checkpoint() {
      const checkpoint = replica.checkpoint();
      return {
        ...checkpoint,
        next() {
          const before = threadMs();
          const chunk = checkpoint.next();
          slices.record(Math.max(1, Math.round((threadMs() - before) * 1e6)));
          return chunk;
        },
      };
    },
  };
}

/**
 * Returns a temporary data directory, because opening the log and taking a snapshot modify it. The caller removes it.
 */
async function dataDir(): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), "tepui-bench-state-"));
  const cacheDir = values.dir ?? dir;
  if (!existsSync(join(cacheDir, "log"))) {
    const script = new URL("write-log.ts", import.meta.url).pathname;
    const arguments_ = ["--max-old-space-size=12000", script, cacheDir, values.tasks, values.entry];
    execFileSync(process.execPath, arguments_, { stdio: "inherit" });
  }
  if (cacheDir !== dir) await cp(cacheDir, dir, { recursive: true });
  return dir;
}

async function main(): Promise<void> {
  report("V8 flags", process.execArgv.join(" "));
  const dir = await dataDir();
  let started = performance.now();
  let cpuStarted = threadMs();
  const opened = await openLog({ disk: createNodeDisk(dir), directory: "log" });
  const storage = await LogStorage.open(opened);
  const reading = seconds(started);
  const readingCpu = (threadMs() - cpuStarted) / 1_000;
  const { entries } = storage.recovered;
  report(
    "log opened and read",
    `${reading.toFixed(2)} s, ${entries.length} entries, snapshot ${megabytes(opened.snapshot?.bytes ?? 0)}`,
  );
  started = performance.now();
  cpuStarted = threadMs();
  const { value: state, delay } = await measureEventLoop(() => restoreState(bytesOf(storage), nodeClock));
  report(
    "state restored",
    `${seconds(started).toFixed(2)} s, ${((threadMs() - cpuStarted) / 1_000).toFixed(2)} s of CPU`,
  );
  report("event loop during restore", delay);
  const replica = createReplica(
    nodeClock,
    (index) => {
      throw new Error(`diverged at ${index}`);
    },
    { intervalEntries: Number.MAX_SAFE_INTEGER, newHash: nodeHash },
  );
  replica.reset(asIndex(1), state);
  report(
    "memory",
    `${megabytes(process.memoryUsage().heapUsed)} heap used, ${megabytes(process.memoryUsage().rss)} resident`,
  );
  const rest = entries.slice(1);
  const half = Math.floor(rest.length / 2);
  started = performance.now();
  cpuStarted = threadMs();
  const events = apply(replica, rest.slice(0, half));
  const replaying = seconds(started);
  const replayCpu = (threadMs() - cpuStarted) / 1_000;
  const share = half / rest.length;
  report(
    "replay (decode and evolve)",
    `${Math.round(events / replaying)} events/s (${events} in ${replaying.toFixed(2)} s); ${Math.round(events / replayCpu)} per CPU second`,
  );
  const whole = Math.round(events / (replaying + reading * share));
  const wholeCpu = Math.round(events / (replayCpu + readingCpu * share));
  report("including the time to open the log", `${whole} events/s; ${wholeCpu} per CPU second`);
  const quietEntries = Math.ceil((QUIET_MS / 1_000) * (Number(values.rate) / EVENTS_PER_ENTRY));
  const quiet = await measureEventLoop(() => {
    const end = performance.now() + QUIET_MS;
    return paced(replica, rest.slice(half, half + quietEntries), () => performance.now() > end);
  });
  report("event loop without a checkpoint", quiet.delay);
  let applied = half + quiet.value;
  for (let i = 0; i < Number(values.checkpoints); i++) {
    applied += await checkpoint(replica, storage, rest.slice(applied));
    report(
      "memory",
      `${megabytes(process.memoryUsage().heapUsed)} heap used, ${megabytes(process.memoryUsage().rss)} resident`,
    );
  }
  await storage.close();
  await rm(dir, { recursive: true });
}

await main();
