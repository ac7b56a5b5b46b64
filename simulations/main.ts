// `npm run sim`: runs consecutive seeds until one fails, and prints how to reproduce the failure.
import { parseArgs } from "node:util";
import type { CheckFailure } from "./checkers/check.ts";
import { BACKUPS_TICKS, backupsSwarm } from "./worlds/backups/options.ts";
import { BackupsWorld } from "./worlds/backups/world.ts";
import { BENCH_TICKS, type BenchKind, benchOptions } from "./worlds/cluster/bench.ts";
import { formatOptions, swarmOptions, TICK_MS } from "./worlds/cluster/options.ts";
import { type Printer, type RunResult, World } from "./worlds/cluster/world.ts";
import { KUBERNETES_TICKS, kubernetesSwarm } from "./worlds/kubernetes/options.ts";
import { KubernetesWorld } from "./worlds/kubernetes/world.ts";
import { MIXED_TICKS, mixedSwarm } from "./worlds/mixed/options.ts";
import { MixedWorld } from "./worlds/mixed/world.ts";
import { PREEMPTION_TICKS, preemptionSwarm } from "./worlds/preemption/options.ts";
import { PreemptionWorld } from "./worlds/preemption/world.ts";
import { QUEUE_TICKS, queueSwarm } from "./worlds/queue/options.ts";
import { QueueWorld } from "./worlds/queue/world.ts";
import { DEFAULT_TICKS, raftSwarm } from "./worlds/raft/options.ts";
import { RaftWorld } from "./worlds/raft/world.ts";
import { REPAIRS_TICKS, RepairsWorld, repairsSwarm } from "./worlds/repairs/world.ts";
import { SERVICES_TICKS, servicesSwarm } from "./worlds/services/options.ts";
import { ServicesWorld } from "./worlds/services/world.ts";

const HELP = `Usage: npm run sim -- [options]
  --seed S      seed of the first run, any text; the same seed gives the same run (default: random)
  --ticks N     length of the fault phase, in ticks of ${TICK_MS} ms of virtual time (default: derived from the seed)
  --runs N      number of consecutive seeds: S, S+1, … (default: 1)
  --world W     cluster: a whole cluster; raft: Raft members with register clients; services: a cluster
                that runs the services framework; repairs: services through long outages of agents and of the
                leader's API; preemption: roles that compete for a full cluster;
                kubernetes: the Kubernetes framework with a model of Kubernetes; mixed: all four
                frameworks, with namespaces, volumes and a restore; backups: backups, moves and restores
                of volumes, with a model of restic; queue: teams, services and gangs that wait for a full
                cluster (default: cluster)
  --verbose     print every line of the trace
  --bench       run the fixed speed benchmark (default: ${BENCH_TICKS} ticks, one hour)
  --idle        with --bench: almost no load
  --calm        with --bench: no faults
  --help        show this help`;

interface Arguments {
  readonly seed: bigint | string;
  readonly ticks: number | null;
  readonly runs: number;
  readonly verbose: boolean;
  readonly bench: BenchKind | null;
  readonly world: WorldName;
}

const WORLDS = [
  "cluster",
  "raft",
  "services",
  "repairs",
  "preemption",
  "kubernetes",
  "mixed",
  "backups",
  "queue",
] as const;
type WorldName = (typeof WORLDS)[number];
type AnyWorld =
  | World
  | RaftWorld
  | ServicesWorld
  | RepairsWorld
  | PreemptionWorld
  | KubernetesWorld
  | MixedWorld
  | BackupsWorld
  | QueueWorld;

interface Totals {
  runs: number;
  virtualMs: number;
  events: number;
  readonly startedMs: number;
  readonly startedCpuMs: number;
}

async function main(): Promise<number> {
  const args = readArguments();
  if (args === null) return 2;
  const totals: Totals = {
    runs: 0,
    virtualMs: 0,
    events: 0,
    startedMs: performance.now(),
    startedCpuMs: cpuMs(),
  };
  let current: AnyWorld | null = null;
  let interrupted = false;
  process.once("SIGINT", () => {
    interrupted = true;
    current?.interrupt();
  });
  for (let i = 0; i < args.runs && !interrupted; i++) {
    const seed = seedAfter(args.seed, i);
    current = createWorld(seed, args);
    if (args.runs === 1) console.log(`SEED=${seed}\n${formatOptions(current.options)}`);
    const startCpuMs = cpuMs();
    const result = await current.run();
    count(totals, result);
    if (result.failure !== null) return report(seed, current, result, result.failure);
    if (!result.interrupted) progress(seed, result, speed(result.tick * TICK_MS, startCpuMs));
  }
  summarize(totals);
  return interrupted ? 130 : 0;
}

function createWorld(seed: string, { ticks, bench, world, verbose }: Arguments): AnyWorld {
  const printer = verbose ? print : null;
  if (world === "raft") return new RaftWorld(raftSwarm(seed, ticks ?? DEFAULT_TICKS), printer);
  if (world === "repairs") return new RepairsWorld(repairsSwarm(seed, ticks ?? REPAIRS_TICKS), printer);
  if (world === "services") return new ServicesWorld(servicesSwarm(seed, ticks ?? SERVICES_TICKS), printer);
  if (world === "preemption")
    return new PreemptionWorld(preemptionSwarm(seed, ticks ?? PREEMPTION_TICKS), printer);
  if (world === "kubernetes")
    return new KubernetesWorld(kubernetesSwarm(seed, ticks ?? KUBERNETES_TICKS), printer);
  if (world === "mixed") return new MixedWorld(mixedSwarm(seed, ticks ?? MIXED_TICKS), printer);
  if (world === "backups") return new BackupsWorld(backupsSwarm(seed, ticks ?? BACKUPS_TICKS), printer);
  if (world === "queue") return new QueueWorld(queueSwarm(seed, ticks ?? QUEUE_TICKS), printer);
  const options = bench === null ? swarmOptions(seed, ticks) : benchOptions(ticks ?? BENCH_TICKS, bench);
  return new World(options, printer);
}

function readArguments(): Arguments | null {
  const { values } = parseArgs({
    options: {
      seed: { type: "string" },
      ticks: { type: "string" },
      runs: { type: "string" },
      world: { type: "string", default: "cluster" },
      verbose: { type: "boolean", default: false },
      bench: { type: "boolean", default: false },
      idle: { type: "boolean", default: false },
      calm: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  });
  const ticks = values.ticks === undefined ? null : Number(values.ticks);
  const runs = Number(values.runs ?? 1);
  const isValid =
    (ticks === null || (Number.isSafeInteger(ticks) && ticks > 0)) && Number.isSafeInteger(runs) && runs > 0;
  const world = WORLDS.find((name) => name === values.world);
  if (values.help || !isValid || world === undefined) {
    console.log(HELP);
    return null;
  }
  const seed = values.seed ?? String(Math.floor(Math.random() * 0x1_0000_0000));
  return {
    seed: /^\d+$/.test(seed) ? BigInt(seed) : seed,
    ticks,
    runs,
    verbose: values.verbose,
    bench: values.bench ? { idle: values.idle, calm: values.calm } : null,
    world,
  };
}

function seedAfter(seed: bigint | string, i: number): string {
  if (typeof seed === "bigint") return String(seed + BigInt(i));
  return i === 0 ? seed : `${seed}-${i}`;
}

const print: Printer = (tick, source, message, fields) => {
  console.log(`${String(tick).padStart(7)} ${source.padEnd(8)} ${message} ${toJson(fields())}`);
};

function count(totals: Totals, { tick, events }: RunResult): void {
  totals.runs += 1;
  totals.virtualMs += tick * TICK_MS;
  totals.events += events;
}

function progress(seed: string, { tick, hash, counts }: RunResult, speedText: string): void {
  const { committed, terms, launched, written, preempted } = counts;
  const victims = preempted === undefined ? "" : `, ${preempted} preempted`;
  const work = launched === undefined ? `${written} writes` : `${launched} tasks${victims}`;
  console.log(
    `seed ${seed}: ${tick} ticks, ${work}, ${committed} entries, ${terms} terms, trace ${hash}, ${speedText}`,
  );
}

function report(seed: string, world: AnyWorld, result: RunResult, failure: CheckFailure): number {
  const { options } = world;
  console.log(`\nFAILED: ${failure.message}`);
  console.log(`  checker ${failure.checker}, tick ${result.tick}, trace ${result.hash}`);
  for (const [name, value] of Object.entries(failure.details))
    console.log(`  ${name}: ${formatDetail(value)}`);
  console.log(`Parameters:\n${formatOptions(options)}`);
  console.log(`Counts: ${toJson(result.counts)}`);
  console.log(`Reproduce with: npm run sim --${flagOf(world)} --seed ${seed} --ticks ${options.ticks}`);
  return 1;
}

function flagOf(world: AnyWorld): string {
  if (world instanceof World) return "";
  if (world instanceof PreemptionWorld) return " --world preemption";
  if (world instanceof KubernetesWorld) return " --world kubernetes";
  if (world instanceof BackupsWorld) return " --world backups";
  if (world instanceof QueueWorld) return " --world queue";
  if (world instanceof MixedWorld) return " --world mixed";
  if (world instanceof RepairsWorld) return " --world repairs";
  return world instanceof RaftWorld ? " --world raft" : " --world services";
}

function summarize(totals: Totals): void {
  const virtualS = Math.round(totals.virtualMs / 1_000);
  const realS = ((performance.now() - totals.startedMs) / 1_000).toFixed(1);
  console.log(
    `${totals.runs} seeds, ${virtualS} s of virtual time in ${realS} s: ${speed(totals.virtualMs, totals.startedCpuMs)}, ${totals.events} events`,
  );
}

/** Uses this thread's CPU time, so that other load on the host does not affect the result. */
function speed(virtualMs: number, sinceCpuMs: number): string {
  return `${Math.round(virtualMs / Math.max(1, cpuMs() - sinceCpuMs))} times real time`;
}

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

function formatDetail(value: unknown): string {
  return typeof value === "string" ? value : toJson(value);
}

function toJson(value: unknown): string {
  return JSON.stringify(value, (_key, part) => (typeof part === "bigint" ? String(part) : part)) ?? "";
}

process.exitCode = await main();
