// Benchmarks an agent with containerd against baselines from the same run: launches against `ctr run`, pulls against
// `ctr images pull`, idle usage, recovery and shutdown with many containers, and starting and killing many plain
// processes.
// Usage: npm run bench:agent -- [--only ends|launches|pulls|idle|recovery] [--rounds N] [--containers N] [--running N]
//   [--processes N]
import { cpus, loadavg } from "node:os";
import { parseArgs } from "node:util";
import { measureIdle, measureRecovery } from "./agent-process.ts";
import { createFixture, type Fixture } from "./fixture.ts";
import { measureLaunches } from "./launches.ts";
import { measureAsTasks, measureFromShell, type Phase, type ProcessTimes } from "./processes.ts";
import { measurePulls } from "./pulls.ts";
import { Tasks } from "./tasks.ts";

const CONCURRENCY = [1, 8];
const IMAGE_MEGABYTES = 64;
const IDLE_SECONDS = 20;

const { values } = parseArgs({
  options: {
    only: { type: "string" },
    rounds: { type: "string", default: "3" },
    containers: { type: "string", default: "20" },
    running: { type: "string", default: "200" },
    processes: { type: "string", default: "1000" },
  },
});
const rounds = Number(values.rounds);
const isSelected = (part: string) => values.only === undefined || values.only === part;

async function main(): Promise<void> {
  console.log(`${cpus().length} × ${cpus()[0]?.model}, load average ${loads()}`);
  if (isSelected("ends")) {
    const processes = Number(values.processes);
    printProcessTimes(`${processes} processes from a shell`, await measureFromShell(processes));
    printProcessTimes(`${processes} processes as tasks`, await measureAsTasks(processes));
  }
  if (values.only !== "ends") await withFixture();
  console.log(`load average at the end ${loads()}`);
}

async function withFixture(): Promise<void> {
  const fixture = await createFixture();
  try {
    await measure(fixture);
  } finally {
    await fixture.close();
  }
}

async function measure(fixture: Fixture): Promise<void> {
  if (isSelected("idle")) {
    const { percent, megabytes } = await measureIdle(fixture, IDLE_SECONDS);
    console.log(`idle agent: ${percent.toFixed(2)} % of a core, ${megabytes.toFixed(0)} MB`);
  }
  if (isSelected("pulls")) {
    const { tepui, ctr } = await measurePulls(fixture, rounds, IMAGE_MEGABYTES);
    compare(`pull of ${IMAGE_MEGABYTES} MB, s`, tepui, ctr);
  }
  const tasks = new Tasks(fixture.cluster.apis, fixture.image.archive);
  await tasks.start();
  if (isSelected("launches")) {
    for (const concurrency of CONCURRENCY) {
      const plan = { rounds, containers: Number(values.containers), concurrency };
      const { tepui, ctr } = await measureLaunches(fixture, tasks, plan);
      compare(`containers per second, concurrency ${concurrency}`, tepui, ctr);
    }
  }
  if (isSelected("recovery")) await printRecovery(fixture, tasks);
  await tasks.stop();
}

async function printRecovery(fixture: Fixture, tasks: Tasks): Promise<void> {
  const without = await measureRecovery(fixture);
  const running = Number(values.running);
  await Promise.all(Array.from({ length: running }, () => tasks.run("sleep 3600", "TASK_RUNNING")));
  const times: number[] = [];
  for (let round = 0; round < rounds; round++) times.push(await measureRecovery(fixture));
  const text = times.map((ms) => Math.round(ms)).join(", ");
  console.log(`agent recovery with ${running} containers: ${text} ms; with none: ${Math.round(without)} ms`);
  const startedAt = performance.now();
  await tasks.killAll();
  console.log(`${running} containers killed in ${((performance.now() - startedAt) / 1_000).toFixed(1)} s`);
}

function printProcessTimes(label: string, { started, ended }: ProcessTimes): void {
  const textOf = ({ elapsed, agent }: Phase) =>
    `${elapsed.toFixed(1)} s${agent === undefined ? "" : ` (agent CPU time ${agent.toFixed(1)} s)`}`;
  console.log(`${label}: started in ${textOf(started)}, killed in ${textOf(ended)}`);
}

function compare(label: string, tepui: readonly number[], ctr: readonly number[]): void {
  const show = (samples: readonly number[]) => samples.map((figure) => figure.toFixed(2)).join(", ");
  const ratio = median(tepui) / median(ctr);
  console.log(`${label}: tepui ${show(tepui)}; ctr ${show(ctr)}; ratio of medians ${ratio.toFixed(2)}`);
}

function median(samples: readonly number[]): number {
  return [...samples].sort((a, b) => a - b)[Math.floor(samples.length / 2)] ?? Number.NaN;
}

function loads(): string {
  return loadavg()
    .map((load) => load.toFixed(1))
    .join(" ");
}

await main();
process.exit();
