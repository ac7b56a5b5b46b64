// Benchmarks an agent against baselines from the same run: launches against `ctr run`, pulls against `ctr images pull`,
// and plain processes against a shell. Also measures idle usage and recovery. Needs root.
import { ensurePrograms } from "../../test/support/programs.ts";
import { SOURCES_VARIABLE } from "../pipeline/cluster.ts";
import { parseOptions, report, selectParts } from "../suite/benchmark.ts";
import { median } from "../suite/statistics.ts";
import { type Cell, cost, rate, reference } from "../suite/table.ts";
import { measureIdle, measureRecovery } from "./agent-process.ts";
import { createFixture, type Fixture } from "./fixture.ts";
import { measureLaunches } from "./launches.ts";
import { measureAsTasks, measureFromShell } from "./processes.ts";
import { measurePulls } from "./pulls.ts";
import { Tasks } from "./tasks.ts";

const PARTS = ["processes", "idle", "pulls", "launches", "recovery"] as const;
const CONCURRENCY = [1, 8];
const IMAGE_MEGABYTES = 64;

const options = parseOptions(
  "Measures an agent beside `ctr` on the same containerd, and beside a shell. Needs root.",
  {
    only: ["", `some of ${PARTS.join(", ")}, separated by commas`],
    rounds: [1, "rounds of pulls, launches and recovery"],
    containers: [16, "containers per round of launches"],
    running: [30, "running containers during recovery"],
    processes: [1_000, "plain processes to start and stop"],
    idleSeconds: [5, "length of the idle sample"],
  },
);
const parts = selectParts(options.only, PARTS);
const rows: Cell[][] = [];

async function measureProcesses(): Promise<void> {
  const shell = await measureFromShell(options.processes);
  const tasks = await measureAsTasks(options.processes);
  for (const [verb, phase] of [
    ["start", "started"],
    ["stop", "ended"],
  ] as const) {
    const title = `${verb} ${options.processes.toLocaleString("en")} plain processes`;
    rows.push([title, cost(tasks[phase].elapsed, "s"), reference(shell[phase].elapsed, "s")]);
    rows.push([`${title}, agent's CPU time`, cost(tasks[phase].agent ?? Number.NaN, "s"), ""]);
  }
}

async function measureContainers(fixture: Fixture): Promise<void> {
  if (parts.has("idle")) {
    const { percent, megabytes } = await measureIdle(fixture, options.idleSeconds);
    rows.push(["idle agent, share of a core", cost(percent, "%"), ""]);
    rows.push(["idle agent, memory", cost(megabytes, "MB"), ""]);
  }
  // Pulls always run this checkout's code.
  if (parts.has("pulls") && process.env[SOURCES_VARIABLE] === undefined) {
    const { tepui, ctr } = await measurePulls(fixture, options.rounds, IMAGE_MEGABYTES);
    const title = `pull and unpack a ${IMAGE_MEGABYTES} MB image`;
    rows.push([title, cost(median(tepui), "s"), reference(median(ctr), "s")]);
  }
  const tasks = new Tasks(fixture.cluster.apis, fixture.image.archive);
  await tasks.start();
  for (const concurrency of parts.has("launches") ? CONCURRENCY : []) {
    const { tepui, ctr } = await measureLaunches(fixture, tasks, { ...options, concurrency });
    rows.push([
      `containers per second, ${concurrency} at a time`,
      rate(median(tepui)),
      reference(median(ctr)),
    ]);
  }
  if (parts.has("recovery")) await measureRestarts(fixture, tasks);
  await tasks.stop();
}

async function measureRestarts(fixture: Fixture, tasks: Tasks): Promise<void> {
  await Promise.all(Array.from({ length: options.running }, () => tasks.run("sleep 3600", "TASK_RUNNING")));
  const times: number[] = [];
  for (let round = 0; round < options.rounds; round++) times.push(await measureRecovery(fixture));
  rows.push([`restart with ${options.running} containers, until reconnected`, cost(median(times), "ms"), ""]);
  await tasks.killAll();
}

await ensurePrograms(["containerd", "runc", "busybox", "docker-registry"]);
const fixture = await createFixture();
for (const signal of ["SIGINT", "SIGTERM"])
  process.once(signal, () => void fixture.close().finally(() => process.exit(1)));
try {
  // This part has its own cluster. Meanwhile, the fixture's agent finishes its startup and becomes idle.
  if (parts.has("processes")) await measureProcesses();
  await measureContainers(fixture);
} finally {
  await fixture.close();
}
report({ id: "agent", columns: ["Measurement", "Tepui", "`ctr` or shell"], rows });
process.exit();
