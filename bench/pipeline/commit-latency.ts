// Measures commit latency under a typical load of agent status updates, while another workload runs.
import { loadavg } from "node:os";
import type { BenchCluster } from "./cluster.ts";
import { quantile } from "./results.ts";
import { measureRounds, type Round } from "./rounds.ts";
import { type Fixture, statusLoop } from "./workloads.ts";

const IN_FLIGHT = 16;
const WARM_UP_SECONDS = 1;

export async function measureCommits(
  cluster: BenchCluster,
  fixture: Fixture,
  seconds: number,
): Promise<Round> {
  const options = { cluster, rounds: 1, seconds, warmUpSeconds: WARM_UP_SECONDS };
  const [round] = await measureRounds(options, (tally) => statusLoop(fixture, IN_FLIGHT, tally));
  if (round === undefined) throw new Error("no round was measured");
  return round;
}

/** Formats one line of results. @param label describes the concurrent workload */
export function formatCommits(label: string, { latencies, commands, seconds, cpu }: Round): string {
  const busy = Math.round(cpu.leader / seconds / 10_000);
  const rate = Math.round(commands / seconds);
  return `${label.padEnd(18)} ${rate} commits/s, ${formatLatencies(latencies)}; leader ${busy} % of a core`;
}

/** @param times milliseconds, in any order */
export function formatLatencies(times: readonly number[]): string {
  const ascending = times.toSorted((a, b) => a - b);
  const [p50, p99, longest] = [0.5, 0.99, 1].map((part) => quantile(ascending, part).toFixed(1));
  return `ms: p50 ${p50}, p99 ${p99}, longest ${longest}; load ${(loadavg()[0] ?? 0).toFixed(1)}`;
}
