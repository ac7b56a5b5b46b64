// Runs a benchmark with its own cluster, and removes the cluster on success, failure or a signal.
import { type BenchCluster, startBenchCluster } from "./cluster.ts";

export interface Program {
  /** Each master writes a CPU profile on exit. */
  readonly profiled?: boolean;
  measure(cluster: BenchCluster): Promise<void>;
  /** Always called before the cluster is removed. */
  cleanUp?(cluster: BenchCluster): Promise<void>;
}

/** Exits the process when done. */
export async function runProgram({ profiled = false, measure, cleanUp: end }: Program): Promise<void> {
  const cluster = await startBenchCluster(profiled);
  let isShuttingDown = false;
  const shutDown = async (): Promise<void> => {
    if (isShuttingDown) return;
    isShuttingDown = true;
    await end?.(cluster).catch(reportError);
    await cluster.remove().catch(reportError);
    process.exit();
  };
  const abort = (reason: unknown): void => {
    // Errors are expected while the masters shut down.
    if (!isShuttingDown) reportError(reason);
    void shutDown();
  };
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, abort);
  process.on("uncaughtException", abort);
  await measure(cluster).then(shutDown, abort);
}

const ABORTING_EVENTS = ["SIGINT", "SIGTERM", "uncaughtException"];

interface ClusterOptions {
  readonly profiled?: boolean;
  readonly nodeFlags?: readonly string[];
  /** A directory from `unpackVersion`. */
  readonly sources?: string;
  readonly hasSecrets?: boolean;
}

/** For a benchmark with several clusters. Rejects after a signal or an uncaught error, once the cluster is removed. */
export async function withCluster<Result>(
  { profiled = false, nodeFlags, sources, hasSecrets }: ClusterOptions,
  measure: (cluster: BenchCluster) => Promise<Result>,
): Promise<Result> {
  let abort: (reason: unknown) => void = () => undefined;
  const aborted = new Promise<never>((_, reject) => {
    abort = reject;
  });
  for (const event of ABORTING_EVENTS) process.on(event, abort);
  const starting = startBenchCluster(profiled, nodeFlags, sources, hasSecrets);
  try {
    return await Promise.race([starting.then(measure), aborted]);
  } finally {
    await (await starting).remove();
    for (const event of ABORTING_EVENTS) process.off(event, abort);
  }
}

function reportError(reason: unknown): void {
  console.error(reason);
  process.exitCode = 1;
}
