// `npm run sim:soak`: runs seeds on all cores until a time limit, a seed count or Ctrl-C. Failing seeds are saved in
// simulations/seeds, and the run continues.
import { execFileSync } from "node:child_process";
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import {
  countOf,
  loadProgress,
  newProgress,
  type Progress,
  recordFinished,
  saveProgress,
} from "./progress.ts";
import type { Report, Task } from "./run.ts";
import { saveSeed } from "./seed-files.ts";
import { runWorkerPool } from "./worker-pool.ts";

const HELP = `Usage: npm run sim:soak -- [options]
  --minutes N   stop after N minutes of real time (default: run until Ctrl-C)
  --seeds N     run exactly N different seeds
  --from S      first seed, an integer; the others are consecutive (default: random)
  --ticks N     length of each run's fault phase (default: derived from the seed)
  --threads N   number of worker threads (default: one per core)
  --resume F    save progress in this file, and resume from it if it exists
  --help        show this help`;

/** Interval for printing progress and saving the --resume file. */
const REPORT_EVERY_MS = 10_000;
/** The default seed count; effectively unlimited. */
const DRAWN_SEEDS_MAX = 2 ** 40;

interface Arguments {
  readonly minutes: number;
  readonly seeds: number;
  readonly from: bigint;
  readonly ticks: number | null;
  readonly threads: number;
  readonly resume: string | null;
}

class Soak {
  readonly #args: Arguments;
  readonly #progress: Progress;
  readonly #startedMs = performance.now();
  readonly #realMsBefore: number;
  /** The next seed offset to assign. */
  #next: number;
  #stopped = false;
  #reportedMs = performance.now();

  constructor(args: Arguments) {
    this.#args = args;
    const found = args.resume === null ? null : loadProgress(args.resume);
    this.#progress = found ?? newProgress(commitHash(), args.from, args.seeds);
    this.#realMsBefore = this.#progress.realMs;
    this.#next = this.#progress.done;
  }

  async run(): Promise<number> {
    const { threads, minutes } = this.#args;
    const { from, commit } = this.#progress;
    console.log(`seeds from ${from} on ${threads} threads, commit ${commit}; press Ctrl-C to stop`);
    const stop = (): void => {
      if (this.#stopped) process.exit(130);
      this.#stopped = true;
      console.log("finishing the running seeds; press Ctrl-C again to exit immediately");
    };
    process.on("SIGINT", stop);
    process.on("SIGTERM", stop);
    const timer = Number.isFinite(minutes) ? setTimeout(stop, minutes * 60_000) : null;
    await runWorkerPool({ threads, nextTask: () => this.#nextTask(), done: (report) => this.#done(report) });
    if (timer !== null) clearTimeout(timer);
    this.#save();
    console.log(this.#summary());
    return this.#progress.failed.length === 0 ? 0 : 1;
  }

  #nextTask(): Task | null {
    const { ahead, seeds, from } = this.#progress;
    while (ahead.has(this.#next)) this.#next += 1;
    if (this.#stopped || this.#next >= seeds) return null;
    const seed = String(BigInt(from) + BigInt(this.#next++));
    return { seed, ticks: this.#args.ticks };
  }

  #done(report: Report): void {
    const { from, commit } = this.#progress;
    recordFinished(this.#progress, Number(BigInt(report.seed) - BigInt(from)), report);
    if (report.failure !== null) {
      const { checker, message, tick } = report.failure;
      console.log(`FAILED seed ${report.seed}: ${checker}: ${message}, tick ${tick}`);
      console.log(`  saved in ${saveSeed(report, commit)}`);
      console.log(`  npm run sim -- --seed ${report.seed} --ticks ${report.ticks}`);
    }
    if (performance.now() - this.#reportedMs < REPORT_EVERY_MS) return;
    this.#reportedMs = performance.now();
    this.#save();
    console.log(this.#summary());
  }

  #save(): void {
    this.#progress.realMs = this.#realMsBefore + performance.now() - this.#startedMs;
    if (this.#args.resume !== null) saveProgress(this.#args.resume, this.#progress);
  }

  #summary(): string {
    const { virtualMs, realMs, failed, seeds, from } = this.#progress;
    const count = countOf(this.#progress);
    const hours = (virtualMs / 3_600_000).toFixed(2);
    const rate = Math.round(virtualMs / Math.max(1, realMs));
    const left = seeds < DRAWN_SEEDS_MAX && count < seeds ? ` of ${seeds}` : "";
    const failures = failed.length === 0 ? "none failed" : `${failed.length} failed: ${failed.join(" ")}`;
    return `${count}${left} seeds from ${from}, ${hours} h of virtual time in ${(realMs / 60_000).toFixed(1)} min (${rate} times real time), ${failures}`;
  }
}

function readArguments(): Arguments | null {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    options: {
      minutes: text,
      seeds: text,
      from: text,
      ticks: text,
      threads: text,
      resume: text,
      help: { type: "boolean", default: false },
    },
  });
  const numbers = {
    minutes: Number(values.minutes ?? Number.POSITIVE_INFINITY),
    seeds: Number(values.seeds ?? DRAWN_SEEDS_MAX),
    ticks: values.ticks === undefined ? null : Number(values.ticks),
    threads: Number(values.threads ?? availableParallelism()),
  };
  const from = values.from ?? String(Math.floor(Math.random() * 0x1_0000_0000));
  const areValid = Object.values(numbers).every((value) => value === null || value > 0) && /^\d+$/.test(from);
  if (values.help || !areValid) {
    console.log(HELP);
    return null;
  }
  return { ...numbers, from: BigInt(from), resume: values.resume ?? null };
}

function commitHash(): string {
  try {
    return execFileSync("git", ["rev-parse", "--short", "HEAD"], { encoding: "utf8" }).trim();
  } catch {
    return "unknown";
  }
}

const args = readArguments();
process.exitCode = args === null ? 2 : await new Soak(args).run();
