// Starts three master processes for a benchmark, measures their CPU time, and removes them and their data afterward.
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { newStoreKey } from "../../src/host/auth/store-key.ts";
import { type LocalProcess, startLocalCluster } from "../../src/host/daemons/local-cluster.ts";
import { launcherCommand } from "../../src/host/launcher.ts";
import { CHECKOUT, commandOf } from "../../test/support/old-version.ts";

/** Names a directory from `unpackVersion`, whose sources the benchmarks then run instead of this checkout's. */
export const SOURCES_VARIABLE = "TEPUI_BENCH_SOURCES";

const MASTERS = 3;
/**
 * The range searched for free ports, so that no other cluster is measured by mistake. It is below the ephemeral range.
 */
const FIRST_PORT = 12_000;
const LAST_PORT = 16_000;
const PORTS_NEEDED = 30;
const POLL_MS = 50;
const TIMEOUT_MS = 120_000;
/** The time unit of /proc/<pid>/stat; the same on every Linux that Node supports. */
const CLOCK_TICKS_PER_SECOND = 100;
const UTIME_AFTER_NAME = 11;

export interface BenchCluster {
  readonly dataDirectory: string;
  readonly leader: LocalProcess;
  readonly followers: readonly LocalProcess[];
  /** The directory that contains the CPU profiles after `stopProcesses`. */
  readonly profiles: string;
  /** Shuts the masters down gracefully and retains their data. */
  stopProcesses(): Promise<void>;
  /** Stops the masters and deletes their data. */
  remove(): Promise<void>;
}

/**
 * @param profiled each master writes a CPU profile on exit
 * @param nodeFlags Node flags for each master
 * @param sources a directory from `unpackVersion`
 * @param hasSecrets the masters get a store key
 */
export async function startBenchCluster(
  profiled: boolean,
  nodeFlags: readonly string[] = [],
  sources?: string,
  hasSecrets = false,
): Promise<BenchCluster> {
  const port = await freePort();
  const dataDirectory = await mkdtemp(join(tmpdir(), "tepui-bench-pipeline-"));
  const profiles = join(dataDirectory, "profiles");
  await mkdir(profiles);
  const storeKey = join(dataDirectory, "store.key");
  if (hasSecrets) await writeFile(storeKey, newStoreKey(), { mode: 0o600 });
  const profiling = profiled ? ["--cpu-prof", `--cpu-prof-dir=${profiles}`] : [];
  const cluster = await startLocalCluster({
    command: benchCommand([...profiling, ...nodeFlags], sources),
    masters: MASTERS,
    agents: 0,
    port,
    dataDirectory,
    masterFlags: hasSecrets ? ["--store-key", storeKey] : [],
    agentFlags: [],
    cpus: 0,
    mem: 0,
    logsToTerminal: false,
  });
  const stopProcesses = async (): Promise<void> => {
    await cluster.stop({ keepTasks: true });
  };
  const remove = async (): Promise<void> => {
    await stopProcesses();
    await rm(dataDirectory, { recursive: true, force: true });
  };
  try {
    const leader = await findLeader(cluster.masters);
    const followers = cluster.masters.filter((each) => each !== leader);
    return { dataDirectory, leader, followers, profiles, stopProcesses, remove };
  } catch (error) {
    await remove();
    throw error;
  }
}

/** The program and arguments that run the `tepui` under test as a single process. */
export function benchCommand(
  nodeFlags: readonly string[] = [],
  sources: string = process.env[SOURCES_VARIABLE] ?? CHECKOUT,
): readonly string[] {
  if (existsSync(join(sources, "src/host/launcher.ts")))
    return launcherCommand(nodeFlags, join(sources, "bin/tepui.mjs"));
  // The launcher of earlier commits starts a child process, and their masters set the V8 flags themselves.
  return commandOf(sources).toSpliced(1, 0, ...nodeFlags);
}

/** Returns the first of thirty consecutive free ports. */
export async function freePort(): Promise<number> {
  for (let port = FIRST_PORT; port < LAST_PORT; port += PORTS_NEEDED) {
    const taken = await Promise.all(Array.from({ length: PORTS_NEEDED }, (_, i) => isTaken(port + i)));
    if (!taken.includes(true)) return port;
  }
  throw new Error("no free ports");
}

function isTaken(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(true));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(false)));
  });
}

async function findLeader(masters: readonly LocalProcess[]): Promise<LocalProcess> {
  const deadline = performance.now() + TIMEOUT_MS;
  while (performance.now() < deadline) {
    for (const master of masters) {
      const response = await fetch(`http://${master.api}/tepui/v1/status`).catch(() => null);
      const status = response === null ? {} : ((await response.json()) as { readonly ready?: boolean });
      if (status.ready === true) return master;
    }
    await sleep(POLL_MS);
  }
  throw new Error(`no leader after ${TIMEOUT_MS} ms`);
}

/** A process's total user and system time in microseconds, with a resolution of 10 ms. */
export async function cpuMicros(process: Pick<LocalProcess, "pid">): Promise<number> {
  const stat = await readFile(`/proc/${process.pid()}/stat`, "latin1");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const ticks = Number(fields[UTIME_AFTER_NAME]) + Number(fields[UTIME_AFTER_NAME + 1]);
  return (ticks / CLOCK_TICKS_PER_SECOND) * 1e6;
}

/** Resident memory. */
export async function megabytesOf(process: Pick<LocalProcess, "pid">): Promise<number> {
  const status = await readFile(`/proc/${process.pid()}/status`, "latin1");
  return Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) / 1_024;
}
