// Measures how long it takes to load the state at random points of a log, and whether that depends on the log's length:
// it uses one log with a tenth of the events and one with all of them. Removes its files afterwards.
// Usage: node scripts/node24.mjs bench/history/main.ts [--events 10000000] [--agents 1000] [--tasks-per-agent 10]
import { spawnSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { openRecorded, type RecordedHistory } from "../../src/host/recorded-history.ts";
import { seededRandom } from "../../src/kernel/random.ts";
import { quantile } from "../pipeline/figures.ts";

const QUESTIONS = 50;
const STEPS = 20;

const { values } = parseArgs({
  options: {
    events: { type: "string", default: "10000000" },
    agents: { type: "string", default: "1000" },
    "tasks-per-agent": { type: "string", default: "10" },
  },
});

const folder = await mkdtemp(join(tmpdir(), "tepui-bench-history-"));
process.env.XDG_CACHE_HOME = join(folder, "cache");
try {
  for (const events of [Number(values.events) / 10, Number(values.events)]) await measure(events);
} finally {
  await rm(folder, { recursive: true, force: true });
}

async function measure(events: number): Promise<void> {
  const data = join(folder, String(events));
  const writer = join(import.meta.dirname, "write-log.ts");
  const { status } = spawnSync(
    process.execPath,
    [writer, data, String(events), values.agents, values["tasks-per-agent"]],
    { stdio: "inherit" },
  );
  if (status !== 0) throw new Error(`failed to write the log (exit status ${status})`);
  const reading = await timed(() => open(data));
  await reading.value.close();
  const again = await timed(() => open(data));
  const history = again.value;
  const { last } = history.past;
  const look = (index: number) => history.past.look(index, ({ eventCount }) => eventCount);
  const random = seededRandom("history");
  const anywhere = await series(QUESTIONS, () => look(1 + (random.uint32() % last)));
  const middle = Math.floor(last / 2);
  const back = await series(STEPS, (i) => look(middle - i));
  await history.close();
  await rm(data, { recursive: true });
  console.log(
    `${events} events, ${last} entries: indexed in ${seconds(reading.ms)}, reopened in ${seconds(again.ms)}; ` +
      `random seek ${spread(anywhere)}; step back ${spread(back)}`,
  );
}

function open(data: string): Promise<RecordedHistory> {
  return openRecorded(data, { pause: () => Promise.resolve(), onProgress: () => undefined });
}

async function timed<Value>(
  work: () => Promise<Value>,
): Promise<{ readonly value: Value; readonly ms: number }> {
  const began = performance.now();
  return { value: await work(), ms: performance.now() - began };
}

/** Wall time and CPU time of each query. On a busy machine only the CPU time is meaningful. */
interface Took {
  readonly ms: readonly number[];
  readonly cpuMs: readonly number[];
}

async function series(count: number, ask: (i: number) => Promise<unknown>): Promise<Took> {
  const took: { readonly ms: number; readonly cpuMs: number }[] = [];
  for (let i = 0; i < count; i++) {
    const before = process.cpuUsage();
    const { ms } = await timed(() => ask(i));
    const { user, system } = process.cpuUsage(before);
    took.push({ ms, cpuMs: (user + system) / 1_000 });
  }
  const ascending = (values: readonly number[]): readonly number[] => values.toSorted((a, b) => a - b);
  return { ms: ascending(took.map(({ ms }) => ms)), cpuMs: ascending(took.map(({ cpuMs }) => cpuMs)) };
}

function spread({ ms, cpuMs }: Took): string {
  const both = (values: readonly number[]): string =>
    `${quantile(values, 0.5).toFixed(0)} (p90 ${quantile(values, 0.9).toFixed(0)})`;
  return `${both(ms)} ms, ${both(cpuMs)} ms of CPU`;
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
