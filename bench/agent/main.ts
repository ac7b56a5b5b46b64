// Benchmarks an agent with containerd against baselines from the same run: launches against `ctr run`, pulls against
// `ctr images pull`, idle usage, recovery and shutdown with many containers, and starting and killing many plain
// processes.
// Usage: npm run bench:agent -- [--only ends|launches|pulls|idle|recovery] [--rounds N] [--containers N] [--running N]
//   [--processes N]
import { cpus, loadavg } from "node:os";
import { parseArgs } from "node:util";
import { measureIdle, measureRecovery } from "./agent-process.ts";
import { type Ends, endsAsTasks, endsByShell, type Phase } from "./ends.ts";
import { measureLaunches } from "./launches.ts";
import { measurePulls } from "./pulls.ts";
import { type Stage, setStage } from "./stage.ts";
import { Tasks } from "./tasks.ts";

const AT_ONCE = [1, 8];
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
const isWanted = (part: string) => values.only === undefined || values.only === part;

async function main(): Promise<void> {
  console.log(`${cpus().length} × ${cpus()[0]?.model}, load average ${loads()}`);
  if (isWanted("ends")) {
    const processes = Number(values.processes);
    showEnds(`${processes} processes from a shell`, await endsByShell(processes));
    showEnds(`${processes} processes as tasks`, await endsAsTasks(processes));
  }
  if (values.only !== "ends") await onStage();
  console.log(`load average at the end ${loads()}`);
}

async function onStage(): Promise<void> {
  const stage = await setStage();
  try {
    await measure(stage);
  } finally {
    await stage.close();
  }
}

async function measure(stage: Stage): Promise<void> {
  if (isWanted("idle")) {
    const { percent, megabytes } = await measureIdle(stage, IDLE_SECONDS);
    console.log(`idle agent: ${percent.toFixed(2)} % of a core, ${megabytes.toFixed(0)} MB`);
  }
  if (isWanted("pulls")) {
    const { tepui, ctr } = await measurePulls(stage, rounds, IMAGE_MEGABYTES);
    compare(`pull of ${IMAGE_MEGABYTES} MB, s`, tepui, ctr);
  }
  const tasks = new Tasks(stage.cluster.apis, stage.image.archive);
  await tasks.start();
  if (isWanted("launches")) {
    for (const atOnce of AT_ONCE) {
      const plan = { rounds, containers: Number(values.containers), atOnce };
      const { tepui, ctr } = await measureLaunches(stage, tasks, plan);
      compare(`containers per second, concurrency ${atOnce}`, tepui, ctr);
    }
  }
  if (isWanted("recovery")) await showRecovery(stage, tasks);
  await tasks.stop();
}

async function showRecovery(stage: Stage, tasks: Tasks): Promise<void> {
  const without = await measureRecovery(stage);
  const running = Number(values.running);
  await Promise.all(Array.from({ length: running }, () => tasks.run("sleep 3600", "TASK_RUNNING")));
  const times: number[] = [];
  for (let round = 0; round < rounds; round++) times.push(await measureRecovery(stage));
  const text = times.map((ms) => Math.round(ms)).join(", ");
  console.log(`agent recovery with ${running} containers: ${text} ms; with none: ${Math.round(without)} ms`);
  const begun = performance.now();
  await tasks.endAll();
  console.log(`${running} containers killed in ${((performance.now() - begun) / 1_000).toFixed(1)} s`);
}

function showEnds(what: string, { started, ended }: Ends): void {
  const textOf = ({ elapsed, agent }: Phase) =>
    `${elapsed.toFixed(1)} s${agent === undefined ? "" : ` (${agent.toFixed(1)} s of the agent's CPU time)`}`;
  console.log(`${what}: started in ${textOf(started)}, killed in ${textOf(ended)}`);
}

function compare(what: string, tepui: readonly number[], ctr: readonly number[]): void {
  const show = (figures: readonly number[]) => figures.map((figure) => figure.toFixed(2)).join(", ");
  const ratio = median(tepui) / median(ctr);
  console.log(`${what}: tepui ${show(tepui)}; ctr ${show(ctr)}; ratio of medians ${ratio.toFixed(2)}`);
}

function median(figures: readonly number[]): number {
  return [...figures].sort((a, b) => a - b)[Math.floor(figures.length / 2)] ?? Number.NaN;
}

function loads(): string {
  return loadavg()
    .map((load) => load.toFixed(1))
    .join(" ");
}

await main();
process.exit();
