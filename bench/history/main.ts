// Measures how long it takes to load the state at random points of a log, and whether that depends on the log's length:
// it uses one log with a tenth of the events and one with all of them. Removes its files afterwards.
import { spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type OfflineHistory, openOfflineHistory } from "../../src/host/log-tools/offline-history.ts";
import { seededRandom } from "../../src/kernel/random.ts";
import { quantile } from "../pipeline/results.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { type Cell, cost } from "../suite/table.ts";

const SEEKS = 30;
const STEPS = 10;

const options = parseOptions("Measures how long it takes to restore past states.", {
  events: [500_000, "events in the longer log"],
  agents: [1_000, "agents"],
  tasksPerAgent: [10, "tasks on each agent"],
});

const dir = await mkdtemp(join(tmpdir(), "tepui-bench-history-"));
process.env.XDG_CACHE_HOME = join(dir, "cache");
process.on("exit", () => rmSync(dir, { recursive: true, force: true }));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
report({
  id: "history",
  columns: ["Events in the log", "Any position", "p90", "One step back", "Indexing, once", "Reopening"],
  rows: [await measure(options.events / 10), await measure(options.events)],
});

async function measure(events: number): Promise<readonly Cell[]> {
  const dataDir = join(dir, String(events));
  const writer = join(import.meta.dirname, "write-log.ts");
  const { status } = spawnSync(
    process.execPath,
    [writer, dataDir, String(events), String(options.agents), String(options.tasksPerAgent)],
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
  const seeks = [quantile(randomSeeks, 0.5), quantile(randomSeeks, 0.9), quantile(backwardSteps, 0.5)];
  const opens = [firstOpen, secondOpen].map(({ ms }) => cost(ms / 1_000, "s"));
  return [events.toLocaleString("en"), ...seeks.map((ms) => cost(ms, "ms")), ...opens];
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

/** Returns the milliseconds of each query, ascending. */
async function measureSeries(
  count: number,
  query: (i: number) => Promise<unknown>,
): Promise<readonly number[]> {
  const times: number[] = [];
  for (let i = 0; i < count; i++) times.push((await timed(() => query(i))).ms);
  return times.sort((a, b) => a - b);
}
