// Measures commit latency under a typical load of agent status updates, while another workload runs.
import { type Cell, cost, rate } from "../suite/table.ts";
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

export const COMMIT_COLUMNS = ["Commits/s", "Median latency", "p99"];

export function commitCells({ latencies, commands, seconds }: Round): readonly Cell[] {
  return [rate(commands / seconds), ...[0.5, 0.99].map((part) => cost(quantile(latencies, part), "ms"))];
}
