// Measures 1 KB client writes, each acknowledged after its commit. etcd and Tepui alternate in every round.
import type { BenchCluster } from "../pipeline/cluster.ts";
import { startBenchCluster } from "../pipeline/cluster.ts";
import { closedLoop, type Running, type Tally } from "../pipeline/rounds.ts";
import { callLoop, createFixture, fail, statusLoop } from "../pipeline/workloads.ts";
import type { Attempts } from "./attempts.ts";
import { type CheckPerf, checkPerf } from "./check-perf.ts";
import type { Cleanup } from "./cleanup.ts";
import { type EtcdCluster, startEtcd } from "./etcd-cluster.ts";
import { PutConnection, putRequest } from "./grpc-puts.ts";
import { type Level, measureLevel, median } from "./level.ts";

export const WRITERS = [1, 64, 1000] as const;
export type WritePath =
  | "etcd, gRPC"
  | "Tepui, agent protocol"
  | "Tepui, HTTP calls"
  | "Tepui, HTTP calls, one connection per writer";

const VALUE_BYTES = 1024;
const KEY_BYTES = 32;
/** Maximum writes in flight per connection, the same for both systems. */
const WRITERS_PER_CONNECTION = 16;
/**
 * A KILL has no payload except ids. Task ids are limited to 255 bytes: a task with a longer id is rejected, and killing
 * it would write nothing.
 */
const LONG_ID_PREFIX = "x".repeat(246);

export interface WritesOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUpSeconds: number;
  /** Also runs `etcdctl check perf`, which takes a minute per round. */
  readonly withCheckPerf: boolean;
  progress(text: string): void;
}

export interface WritesRow {
  readonly workload: WritePath;
  readonly writers: number;
  /** Medians of the rounds. */
  readonly level: Level;
}

export interface Writes {
  readonly etcdVersion: string;
  readonly rows: readonly WritesRow[];
  /** One result per round. */
  readonly checkPerf: readonly CheckPerf[];
}

/** One measurement of a system and protocol at a concurrency level. */
interface Measured {
  readonly workload: WritePath;
  readonly writers: number;
  readonly level: Level;
}

export async function measureWrites(
  options: WritesOptions,
  cleanup: Cleanup,
  attempts: Attempts,
): Promise<Writes> {
  const measured: Measured[] = [];
  const perf: CheckPerf[] = [];
  let etcdVersion = "";
  for (let round = 1; round <= options.rounds; round++) {
    options.progress(`round ${round} of ${options.rounds}: etcd`);
    const etcd = await attempts.run(() => etcdRound(options, cleanup));
    etcdVersion = etcd.version;
    measured.push(...etcd.measured);
    if (etcd.perf !== null) perf.push(etcd.perf);
    options.progress(`round ${round} of ${options.rounds}: Tepui`);
    measured.push(...(await attempts.run(() => tepuiRound(options, cleanup))));
  }
  return { etcdVersion, rows: medians(measured), checkPerf: perf };
}

async function etcdRound(options: WritesOptions, cleanup: Cleanup) {
  const etcd = await startEtcd(cleanup);
  const measured = await etcdLevels(etcd, options);
  const perf = options.withCheckPerf ? await checkPerf(etcd) : null;
  if (options.withCheckPerf && perf === null) options.progress("etcdctl check perf aborted: too many errors");
  await etcd.remove();
  return { version: etcd.version, measured, perf };
}

async function tepuiRound(options: WritesOptions, cleanup: Cleanup): Promise<readonly Measured[]> {
  const tepui = await startBenchCluster(false);
  const remove = cleanup.add(tepui.remove);
  const measured = await tepuiLevels(tepui, options);
  await remove();
  return measured;
}

async function etcdLevels(etcd: EtcdCluster, options: WritesOptions): Promise<readonly Measured[]> {
  const measured: Measured[] = [];
  for (const writers of WRITERS) {
    const count = Math.ceil(writers / WRITERS_PER_CONNECTION);
    const connections = Array.from({ length: count }, () => new PutConnection(etcd.leader, fail));
    const start = (tally: Tally): Running => puts(connections, writers, tally);
    const level = await measureLevel({ ...options, pids: etcd.pids }, start);
    measured.push({ workload: "etcd, gRPC", writers, level });
    for (const connection of connections) connection.close();
  }
  return measured;
}

/** Each writer has its own key, as each task has its own status. */
function puts(connections: readonly PutConnection[], writers: number, tally: Tally): Running {
  const value = Buffer.alloc(VALUE_BYTES, "v");
  const requests = Array.from({ length: writers }, (_, i) =>
    putRequest(`bench/${i}`.padEnd(KEY_BYTES, "-"), value),
  );
  return closedLoop(writers, tally, 1, (slot, done) => {
    const request = requests[slot];
    if (request !== undefined) connections[slot % connections.length]?.send(request, done);
  });
}

async function tepuiLevels(tepui: BenchCluster, options: WritesOptions): Promise<readonly Measured[]> {
  const measured: Measured[] = [];
  const pids = [tepui.leader, ...tepui.followers].map((each) => each.pid() ?? 0);
  const data = Buffer.alloc(VALUE_BYTES, "v");
  const agents = await createFixture(tepui.leader.api);
  for (const writers of WRITERS) {
    const level = await measureLevel({ ...options, pids }, (tally) =>
      statusLoop(agents, writers, tally, data),
    );
    measured.push({ workload: "Tepui, agent protocol", writers, level });
  }
  agents.close();
  const http = await createFixture(tepui.leader.api, { idPrefix: LONG_ID_PREFIX });
  for (const writers of WRITERS) {
    const calls = (perConnection: number) =>
      measureLevel({ ...options, pids }, (tally) => callLoop(http, writers, tally, perConnection));
    measured.push({ workload: "Tepui, HTTP calls", writers, level: await calls(WRITERS_PER_CONNECTION) });
    if (writers === 1) continue;
    measured.push({
      workload: "Tepui, HTTP calls, one connection per writer",
      writers,
      level: await calls(1),
    });
  }
  http.close();
  return measured;
}

function medians(measured: readonly Measured[]): readonly WritesRow[] {
  const groups = new Map<string, Measured[]>();
  for (const measurement of measured) {
    const key = `${measurement.workload}, ${measurement.writers}`;
    const same = groups.get(key);
    if (same === undefined) groups.set(key, [measurement]);
    else same.push(measurement);
  }
  return [...groups.values()].flatMap((same) => {
    const levels = same.map(({ level }) => level);
    return same
      .slice(0, 1)
      .map(({ workload, writers }) => ({ workload, writers, level: medianLevel(levels) }));
  });
}

function medianLevel(levels: readonly Level[]): Level {
  const of = (value: (level: Level) => number): number => median(levels.map(value));
  return {
    writesPerSecond: of((level) => level.writesPerSecond),
    p50: of((level) => level.p50),
    p99: of((level) => level.p99),
    memberCores: of((level) => level.memberCores),
    clientCores: of((level) => level.clientCores),
  };
}
