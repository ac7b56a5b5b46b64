// Measures how long it takes to load the state at random points of a log, and whether that depends on the log's length:
// it uses one log with a tenth of the events and one with all of them. Removes its files afterwards.
// Usage: node scripts/node24.mjs bench/history/main.ts [--events 10000000] [--agents 1000] [--tasks-per-agent 10]
import { spawnSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { type OfflineHistory, openOfflineHistory } from "../../src/host/log-tools/offline-history.ts";
import { seededRandom } from "../../src/kernel/random.ts";
import { quantile } from "../pipeline/results.ts";

const SEEKS = 50;
const STEPS = 20;

const { values } = parseArgs({
  options: {
    events: { type: "string", default: "10000000" },
    agents: { type: "string", default: "1000" },
    "tasks-per-agent": { type: "string", default: "10" },
  },
});

const dir = await mkdtemp(join(tmpdir(), "tepui-bench-history-"));
process.env.XDG_CACHE_HOME = join(dir, "cache");
try {
  for (const events of [Number(values.events) / 10, Number(values.events)]) await measure(events);
} finally {
  await rm(dir, { recursive: true, force: true });
}

async function measure(events: number): Promise<void> {
  const dataDir = join(dir, String(events));
  const writer = join(import.meta.dirname, "write-log.ts");
  const { status } = spawnSync(
    process.execPath,
    [writer, dataDir, String(events), values.agents, values["tasks-per-agent"]],
    { stdio: "inherit" },
  );
  if (status !== 0) throw new Error(`failed to write the log (exit status ${status})`);
  const firstOpen = await timed(() => open(dataDir));
  await firstOpen.value.close();
  const secondOpen = await timed(() => open(dataDir));
  const history = secondOpen.value;
  const { last } = history.log;
  const seek = (index: number) => history.log.readState(index, ({ eventCount }) => eventCount);
  const random = seededRandom("history");
  const randomSeeks = await measureSeries(SEEKS, () => seek(1 + (random.uint32() % last)));
  const middle = Math.floor(last / 2);
  const backwardSteps = await measureSeries(STEPS, (i) => seek(middle - i));
  await history.close();
  await rm(dataDir, { recursive: true });
  console.log(
    `${events} events, ${last} entries: indexed in ${formatSeconds(firstOpen.ms)}, reopened in ${formatSeconds(secondOpen.ms)}; ` +
      `random seek ${formatTimings(randomSeeks)}; step back ${formatTimings(backwardSteps)}`,
  );
}

function open(dataDir: string): Promise<OfflineHistory> {
  return openOfflineHistory(dataDir, { pause: () => Promise.resolve(), onProgress: () => undefined });
}

async function timed<Value>(
  work: () => Promise<Value>,
): Promise<{ readonly value: Value; readonly ms: number }> {
  const start = performance.now();
  return { value: await work(), ms: performance.now() - start };
}

/** Wall time and CPU time of each query. On a busy machine only the CPU time is meaningful. */
interface Timings {
  readonly ms: readonly number[];
  readonly cpuMs: readonly number[];
}

async function measureSeries(count: number, query: (i: number) => Promise<unknown>): Promise<Timings> {
  const timings: { readonly ms: number; readonly cpuMs: number }[] = [];
  for (let i = 0; i < count; i++) {
    const before = process.cpuUsage();
    const { ms } = await timed(() => query(i));
    const { user, system } = process.cpuUsage(before);
    timings.push({ ms, cpuMs: (user + system) / 1_000 });
  }
  const ascending = (values: readonly number[]): readonly number[] => values.toSorted((a, b) => a - b);
  return { ms: ascending(timings.map(({ ms }) => ms)), cpuMs: ascending(timings.map(({ cpuMs }) => cpuMs)) };
}

function formatTimings({ ms, cpuMs }: Timings): string {
  const formatQuantiles = (values: readonly number[]): string =>
    `${quantile(values, 0.5).toFixed(0)} (p90 ${quantile(values, 0.9).toFixed(0)})`;
  return `${formatQuantiles(ms)} ms, ${formatQuantiles(cpuMs)} ms of CPU`;
}

function formatSeconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
