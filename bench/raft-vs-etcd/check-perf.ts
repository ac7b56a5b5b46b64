// Runs etcd's own benchmark, `etcdctl check perf`, which writes 1 KB values for a minute and reports the throughput.
import type { EtcdCluster } from "./etcd-cluster.ts";

export interface CheckPerf {
  readonly writesPerSecond: number;
  readonly slowestSeconds: number;
}

/**
 * Uses load xl: 1,000 clients and at most 15,000 writes per second. Returns null if it aborts with too many errors,
 * which happens on an overloaded machine.
 */
export async function checkPerf(etcd: EtcdCluster): Promise<CheckPerf | null> {
  const text = await etcd
    .ctl(["check", "perf", "--load=xl"])
    // It exits with an error if etcd misses the target, but still prints the measurements.
    .catch((error: unknown) => outputOf(error));
  const writes = /Throughput[^:]*?:? ?(?:is )?(\d+) writes\/s/.exec(text)?.[1];
  const slowest = /Slowest request took[^\d]*([\d.]+)s/.exec(text)?.[1];
  if (writes === undefined || slowest === undefined) return null;
  return { writesPerSecond: Number(writes), slowestSeconds: Number(slowest) };
}

function outputOf(error: unknown): string {
  if (typeof error === "object" && error !== null && "stdout" in error) return String(error.stdout);
  throw error;
}
