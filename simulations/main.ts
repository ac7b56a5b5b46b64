// `npm run sim`: runs consecutive seeds until one fails, and prints how to reproduce the failure.
import { parseArgs } from "node:util";
import type { CheckFailure } from "./checkers/check.ts";
import { BENCH_TICKS, type BenchKind, benchOptions } from "./worlds/cluster/bench.ts";
import { formatOptions, TICK_MS } from "./worlds/cluster/options.ts";
import { type Printer, type RunResult, World } from "./worlds/cluster/world.ts";
import { type AnyWorld, WORLDS, type WorldName } from "./worlds/index.ts";

/** So many seeds of the workloads world must cover every situation. */
const COVERAGE_RUNS_MIN = 200;

const HELP = `Usage: npm run sim -- [options]
  --seed S      seed of the first run, any text; the same seed gives the same run (default: random)
  --ticks N     length of the fault phase, in ticks of ${TICK_MS} ms of virtual time (default: derived from the seed)
  --runs N      number of consecutive seeds: S, S+1, … (default: 1)
  --world W     cluster: a whole cluster; raft: Raft members with register clients; workloads: all
                frameworks on a full cluster, with features that each seed draws; services, preemption, queue,
                rollouts and mixed: that world with some features fixed; repairs: services through long outages of
                agents and of the leader's API; kubernetes: the Kubernetes framework with a model of
                Kubernetes; backups: backups, moves and restores of volumes, with a model of restic;
                members: changes of a service with numbered members, with a fault at each;
                writers: databases in services, Swarm and jobs, which must never have a second writer;
                ceph: a service with Ceph volumes, and faults at each step of their takeover;
                budgets: overlapping planned stops of replicated databases, with faults at each stop;
                pools: a pool on a misbehaving cloud, whose runner and leader die;
                placement: one change at a time, each compared with a plain ranking of all agents;
                years: three years of everyday use, without the idle time (default: cluster)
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

interface Totals {
  runs: number;
  virtualMs: number;
  events: number;
  readonly situations: Map<string, number>;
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
    situations: new Map(),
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
    current = await createWorld(seed, args);
    if (args.runs === 1) console.log(`SEED=${seed}\n${formatOptions(current.options)}`);
    const startCpuMs = cpuMs();
    const result = await current.run();
    count(totals, result);
    if (result.failure !== null) return report(args.world, current, result, result.failure);
    if (!result.interrupted) progress(seed, result, speed(result.tick * TICK_MS, startCpuMs));
  }
  summarize(totals);
  const missing = reportSituations(totals);
  if (interrupted) return 130;
  if (missing.length === 0 || args.world !== "workloads" || args.runs < COVERAGE_RUNS_MIN) return 0;
  console.log(`\nFAILED: these situations never arose: ${missing.join("; ")}`);
  return 1;
}

async function createWorld(seed: string, { ticks, bench, world, verbose }: Arguments): Promise<AnyWorld> {
  const printer = verbose ? print : null;
  if (world === "cluster" && bench !== null)
    return new World(benchOptions(ticks ?? BENCH_TICKS, bench), printer);
  return await WORLDS[world](seed, ticks, printer);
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
  const world = (Object.keys(WORLDS) as WorldName[]).find((name) => name === values.world);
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

function count(totals: Totals, { tick, events, situations = {} }: RunResult): void {
  for (const [name, times] of Object.entries(situations))
    totals.situations.set(name, (totals.situations.get(name) ?? 0) + times);
  totals.runs += 1;
  totals.virtualMs += tick * TICK_MS;
  totals.events += events;
}

function progress(seed: string, { tick, hash, counts }: RunResult, speedText: string): void {
  const { committed, terms, launched, written, preempted, stops } = counts;
  const victims = preempted === undefined ? "" : `, ${preempted} preempted`;
  const work =
    launched === undefined
      ? stops === undefined
        ? `${written} writes`
        : `${stops} stops`
      : `${launched} tasks${victims}`;
  console.log(
    `seed ${seed}: ${tick} ticks, ${work}, ${committed} entries, ${terms} terms, trace ${hash}, ${speedText}`,
  );
}

function report(world: WorldName, { options }: AnyWorld, result: RunResult, failure: CheckFailure): number {
  const flag = world === "cluster" ? "" : ` --world ${world}`;
  console.log(`\nFAILED: ${failure.message}`);
  console.log(`  checker ${failure.checker}, tick ${result.tick}, trace ${result.hash}`);
  for (const [name, value] of Object.entries(failure.details))
    console.log(`  ${name}: ${formatDetail(value)}`);
  console.log(`Parameters:\n${formatOptions(options)}`);
  console.log(`Counts: ${toJson(result.counts)}`);
  console.log(`Reproduce with: npm run sim --${flag} --seed ${options.seed} --ticks ${options.ticks}`);
  return 1;
}

/** @returns the situations that never arose */
function reportSituations({ situations }: Totals): readonly string[] {
  for (const [name, times] of situations) console.log(`${String(times).padStart(7)} ${name}`);
  return [...situations].filter(([, times]) => times === 0).map(([name]) => name);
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
