// `npm run bench -- simulator`: the simulator's speed on the workload of `npm run sim -- --bench`, with all checkers.

import { parseOptions, report } from "../../bench/suite/benchmark.ts";
import { type Figure, rate, reference } from "../../bench/suite/table.ts";
import { BENCH_TICKS, type BenchKind, benchOptions } from "../worlds/cluster/bench.ts";
import { TICK_MS } from "../worlds/cluster/options.ts";
import { World } from "../worlds/cluster/world.ts";

const TICKS_PER_MINUTE = 60_000 / TICK_MS;
const SPEED_TARGET = 1_000;

const { minutes } = parseOptions("Measures how much faster than real time the simulator runs a cluster.", {
  minutes: [BENCH_TICKS / TICKS_PER_MINUTE, "virtual time of each workload"],
});

type Cells = readonly [tasks: Figure, events: Figure, byWallClock: Figure, byCpuTime: Figure];

async function measure(kind: BenchKind): Promise<Cells> {
  const world = new World(benchOptions(Math.ceil(minutes * TICKS_PER_MINUTE), kind));
  const startedMs = performance.now();
  const startedCpu = process.threadCpuUsage();
  const { failure, tick, events, counts, hash } = await world.run();
  const { user, system } = process.threadCpuUsage(startedCpu);
  const elapsedMs = performance.now() - startedMs;
  if (failure !== null) throw failure;
  console.error(`simulated ${tick} ticks, trace ${hash}`);
  const speed = (ms: number): Figure => rate((tick * TICK_MS) / ms, "×");
  return [
    reference(counts.launched ?? 0),
    reference(events),
    speed(elapsedMs),
    speed((user + system) / 1_000),
  ];
}

// The workload with the target runs first, so that its figure includes the JIT compiler's warm-up.
const faults = await measure({ idle: false, calm: false });
const calm = await measure({ idle: false, calm: true });
const idle = await measure({ idle: true, calm: true });

report({
  id: "simulator",
  columns: ["Workload", "Tasks", "Simulator events", "Speed by wall clock", "Speed by CPU time"],
  rows: [
    ["Tasks and faults", ...faults],
    ["Tasks, no faults", ...calm],
    ["Almost idle, no faults", ...idle],
  ],
  targets: [
    {
      name: "Simulation with work and faults, relative to real time",
      figure: faults[3],
      bound: SPEED_TARGET,
    },
  ],
});
