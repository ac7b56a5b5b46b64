// Measures throughput, latency and CPU usage at one concurrency level.
import { setTimeout as sleep } from "node:timers/promises";
import { cpuMicros } from "../pipeline/cluster.ts";
import { quantile } from "../pipeline/results.ts";
import type { Running, Tally } from "../pipeline/rounds.ts";

export interface Level {
  readonly writesPerSecond: number;
  /** Write latency in milliseconds. */
  readonly p50: number;
  readonly p99: number;
  /** CPU microseconds per write of all members together, and of this process. */
  readonly memberMicros: number;
  readonly clientMicros: number;
}

export interface LevelOptions {
  readonly pids: readonly number[];
  readonly seconds: number;
  readonly warmUpSeconds: number;
}

export async function measureLevel(
  { pids, seconds, warmUpSeconds }: LevelOptions,
  start: (tally: Tally) => Running,
): Promise<Level> {
  let latencies: number[] = [];
  const running = start({ count: (startedAt) => void latencies.push(performance.now() - startedAt) });
  await sleep(warmUpSeconds * 1000);
  latencies = [];
  const before = await sample(pids);
  await sleep(seconds * 1000);
  const writes = latencies.length;
  const after = await sample(pids);
  await running.stop();
  const ascending = Float64Array.from(latencies.slice(0, writes)).sort();
  return {
    writesPerSecond: writes / (after.at - before.at),
    p50: quantile(ascending, 0.5),
    p99: quantile(ascending, 0.99),
    memberMicros: (after.members - before.members) / writes,
    clientMicros: (after.client - before.client) / writes,
  };
}

/** CPU microseconds used so far, and seconds on the monotonic clock. */
async function sample(pids: readonly number[]) {
  const at = performance.now() / 1000;
  const members = await Promise.all(pids.map((pid) => cpuMicros({ pid: () => pid })));
  const { user, system } = process.cpuUsage();
  return { at, members: members.reduce((sum, each) => sum + each, 0), client: user + system };
}
