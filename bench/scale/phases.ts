// Runs phases under a time limit, and prints the figures and the processes' costs of each as soon as it ends.
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { now, progress } from "../fleet/progress.ts";
import { cpuMicros } from "../pipeline/cluster.ts";
import type { ScaleCluster } from "./cluster.ts";
import { type Counts, mapCounts } from "./counts.ts";

const PROGRESS_MS = 15_000;
const POLL_MS = 250;
const CONTROL_PLANE = ["leader", "follower", "services"];

/** Of the followers and of the services processes, it has the highest figure. */
export type ByProcess = Record<string, number>;

export interface Costs {
  readonly seconds: number;
  readonly cpuSeconds: ByProcess;
  /** Since each process started. */
  readonly peakMb: ByProcess;
  /** Of all masters and services processes. The memory is what is resident at the end. */
  readonly controlPlane: { readonly cpuSeconds: number; readonly megabytes: number };
  /** Of all frames to the emulated agents, without TLS. */
  readonly sentBytes: number;
  readonly elections: number;
}

export class LastPhaseEnded extends Error {}

export class Phases {
  readonly costs = new Map<string, Costs>();
  readonly counts = new Map<string, Counts>();
  readonly #cluster: ScaleCluster;
  readonly #limitMs: number;
  readonly #phaseFile: string | null;
  readonly #last: string;
  #hasFailed = false;

  /** @param phaseFile the file that profiler-preload.ts follows */
  constructor(cluster: ScaleCluster, limitMs: number, phaseFile: string | null, last: string) {
    this.#last = last;
    this.#cluster = cluster;
    this.#limitMs = limitMs;
    this.#phaseFile = phaseFile;
  }

  async run<Figures>(name: string, action: () => Promise<Figures>): Promise<Figures> {
    const { fleet } = this.#cluster;
    if (this.costs.has(this.#last)) throw new LastPhaseEnded();
    this.#profile(name);
    const before = await this.#sample();
    const show = (status: unknown) => progress(`  ${name}: ${JSON.stringify(status)}`);
    const timer = setInterval(() => fleet.call("status").then(show, show), PROGRESS_MS);
    const timeout = sleep(this.#limitMs, null, { ref: false }).then(() =>
      Promise.reject(new Error(`the phase '${name}' timed out`)),
    );
    try {
      const figures = await Promise.race([action(), timeout]);
      this.costs.set(name, await this.#costsSince(before));
      progress(`${name}: ${rounded({ ...figures, ...this.costs.get(name) })}`);
      return figures;
    } catch (error) {
      this.#hasFailed = true;
      progress(`${name} failed: ${rounded(await this.#costsSince(before).catch(String))}`);
      throw error;
    } finally {
      clearInterval(timer);
      this.#profile(null);
    }
  }

  /** Like `run`, for a phase that has one leader. The scrapes are outside the measured time. */
  async runCounted<Figures>(name: string, action: () => Promise<Figures>): Promise<Figures> {
    const before = await this.#cluster.leaderCounts();
    const figures = await this.run(name, action);
    const after = await this.#cluster.leaderCounts();
    this.counts.set(
      name,
      mapCounts((count) => after[count] - before[count]),
    );
    progress(`${name}, counts: ${rounded(this.counts.get(name))}`);
    return figures;
  }

  /** Polls until the condition holds or the phase fails. */
  async until(condition: () => Promise<boolean>, pollMs = POLL_MS): Promise<void> {
    while (!(await condition())) {
      if (this.#hasFailed) throw new Error("the phase has failed");
      await sleep(pollMs);
    }
  }

  #profile(name: string | null): void {
    const file = this.#phaseFile;
    if (file === null) return;
    writeFileSync(`${file}.new`, name === null ? "" : join(dirname(file), name.replaceAll(" ", "-")));
    renameSync(`${file}.new`, file);
  }

  #processes(): readonly (readonly [string, number])[] {
    const { masters, realAgent, unit, fleet, clients } = this.#cluster;
    const leader = this.#cluster.leader();
    const all = [
      ...masters.map((each) => [each === leader ? "leader" : "follower", unit(each, "master")] as const),
      ...masters.map((each) => ["services", unit(each, "services")] as const),
      ...Object.entries({ "real agent": unit(realAgent, "agent"), "emulated agents": fleet, clients }),
    ];
    return all.map(([name, { pid }]) => [name, pid() ?? 0] as const).filter(([, pid]) => pid > 0);
  }

  async #sample(): Promise<Sample> {
    const micros = new Map<number, number>();
    for (const [, pid] of this.#processes()) micros.set(pid, await cpuMicros({ pid: () => pid }));
    const { bytes } = await this.#cluster.fleet.call("status");
    return { at: now(), micros, bytes, elections: this.#cluster.elections() };
  }

  async #costsSince(before: Sample): Promise<Costs> {
    const after = await this.#sample();
    const highest = (measure: (pid: number) => number): ByProcess => {
      const figures: ByProcess = {};
      for (const [name, pid] of this.#processes()) figures[name] = Math.max(figures[name] ?? 0, measure(pid));
      return figures;
    };
    const cpuSecondsOf = (pid: number) =>
      ((after.micros.get(pid) ?? 0) - (before.micros.get(pid) ?? 0)) / 1e6;
    const total = (measure: (pid: number) => number) =>
      this.#processes().reduce(
        (sum, [name, pid]) => sum + (CONTROL_PLANE.includes(name) ? measure(pid) : 0),
        0,
      );
    return {
      seconds: (after.at - before.at) / 1_000,
      cpuSeconds: highest(cpuSecondsOf),
      peakMb: highest((pid) => megabytesOf(pid, "VmHWM")),
      controlPlane: { cpuSeconds: total(cpuSecondsOf), megabytes: total((pid) => megabytesOf(pid, "VmRSS")) },
      sentBytes: after.bytes - before.bytes,
      elections: after.elections - before.elections,
    };
  }
}

interface Sample {
  readonly at: number;
  /** CPU time by process id. */
  readonly micros: ReadonlyMap<number, number>;
  readonly bytes: number;
  readonly elections: number;
}

function megabytesOf(pid: number, field: string): number {
  return (
    Number.parseInt(readFileSync(`/proc/${pid}/status`, "latin1").split(`${field}:`)[1] ?? "", 10) / 1_024
  );
}

function rounded(figures: unknown): string {
  return JSON.stringify(figures, (_, value) =>
    typeof value === "number" ? Number(value.toPrecision(3)) : value,
  );
}
