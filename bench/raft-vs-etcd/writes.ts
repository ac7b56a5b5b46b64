// Measures writes of a 1 KB value, each acknowledged after its commit. etcd and Tepui alternate in every round.
import { CallSocket } from "../pipeline/call-socket.ts";
import { startBenchCluster } from "../pipeline/cluster.ts";
import { closedLoop, type Running, type Tally } from "../pipeline/rounds.ts";
import { createFixture, fail, statusLoop } from "../pipeline/workloads.ts";
import type { Attempts } from "./attempts.ts";
import type { Cleanup } from "./cleanup.ts";
import { startEtcd } from "./etcd-cluster.ts";
import { type Address, PutConnection, putRequest } from "./grpc-puts.ts";
import { type Level, measureLevel } from "./level.ts";

export const WRITERS_MAX = 1000;
export const WRITERS = [1, 64, WRITERS_MAX] as const;
export const WRITE_PATHS = ["etcd", "agents", "http", "unpipelined"] as const;
export type WritePath = (typeof WRITE_PATHS)[number];

const VALUE = "v".repeat(1024);
const KEY_BYTES = 32;
/** Maximum writes in flight per connection, the same for both systems. */
const WRITERS_PER_CONNECTION = 16;
/** Lets V8 compile the write path before the first measurement. */
const FIRST_WARM_UP_SECONDS = 2.5;
const WARM_UP_SECONDS = 1;

export interface Measurement {
  readonly path: WritePath;
  readonly writers: number;
  readonly level: Level;
}

interface Workload {
  readonly path: WritePath;
  readonly pids: readonly number[];
  /** Ascending. */
  readonly writers: readonly number[];
  start(writers: number, tally: Tally): Running;
}

interface Client {
  send(request: Uint8Array, done: () => void): void;
  close(): void;
}

export async function measureWrites(
  { rounds, seconds }: { readonly rounds: number; readonly seconds: number },
  cleanup: Cleanup,
  attempts: Attempts,
): Promise<readonly Measurement[]> {
  const measurements: Measurement[] = [];
  for (let round = 1; round <= rounds; round++) {
    console.error(`writes, round ${round} of ${rounds}`);
    measurements.push(...(await attempts.run(() => etcdRound(seconds, cleanup))));
    measurements.push(...(await attempts.run(() => tepuiRound(seconds, cleanup))));
  }
  return measurements;
}

async function etcdRound(seconds: number, cleanup: Cleanup): Promise<readonly Measurement[]> {
  const { leader, pids, remove } = await startEtcd(cleanup);
  const start: Workload["start"] = (writers, tally) => etcdPuts(leader, writers, tally);
  const measurements = await measureWorkload({ path: "etcd", pids, writers: WRITERS, start }, seconds);
  await remove();
  return measurements;
}

async function tepuiRound(seconds: number, cleanup: Cleanup): Promise<readonly Measurement[]> {
  const cluster = await startBenchCluster(false);
  const remove = cleanup.add(cluster.remove);
  const { api } = cluster.leader;
  const pids = [cluster.leader, ...cluster.followers].map((each) => each.pid() ?? 0);
  const fixture = await createFixture(api);
  const measure = (path: WritePath, writers: readonly number[], start: Workload["start"]) =>
    measureWorkload({ path, pids, writers, start }, seconds);
  const measurements = [
    ...(await measure("agents", WRITERS, (n, tally) => statusLoop(fixture, n, tally, Buffer.from(VALUE)))),
    ...(await measure("http", WRITERS, (n, tally) => storePuts(api, n, tally, WRITERS_PER_CONNECTION))),
    ...(await measure("unpipelined", [WRITERS_MAX], (n, tally) => storePuts(api, n, tally, 1))),
  ];
  fixture.close();
  await remove();
  return measurements;
}

/** Starts with the most writers, whose warm-up then serves the others too. */
async function measureWorkload(workload: Workload, seconds: number): Promise<readonly Measurement[]> {
  const { path, pids, start } = workload;
  const measurements: Measurement[] = [];
  for (const writers of workload.writers.toReversed()) {
    const timing = {
      seconds,
      warmUpSeconds: writers === WRITERS_MAX ? FIRST_WARM_UP_SECONDS : WARM_UP_SECONDS,
    };
    const level = await measureLevel({ pids, ...timing }, (tally) => start(writers, tally));
    measurements.push({ path, writers, level });
  }
  return measurements;
}

function etcdPuts(leader: Address, writers: number, tally: Tally): Running {
  const count = Math.ceil(writers / WRITERS_PER_CONNECTION);
  const clients = Array.from({ length: count }, () => new PutConnection(leader, fail));
  return putLoop(clients, writers, tally, (key) => putRequest(key, Buffer.from(VALUE)));
}

/** Writes to the key-value store. @param depth requests in flight per connection */
export function storePuts(api: string, writers: number, tally: Tally, depth: number): Running {
  const clients = Array.from({ length: Math.ceil(writers / depth) }, () => new CallSocket(api, fail, depth));
  return putLoop(clients, writers, tally, (key) => {
    const body = JSON.stringify({ put: { [key]: VALUE } });
    const headers = `Host: ${api}\r\nContent-Type: application/json\r\nContent-Length: ${body.length}`;
    return Buffer.from(`POST /tepui/v1/stores/bench HTTP/1.1\r\n${headers}\r\n\r\n${body}`);
  });
}

/** Each writer has its own key, as each task has its own status. Requests are encoded once. */
function putLoop(
  clients: readonly Client[],
  writers: number,
  tally: Tally,
  encode: (key: string) => Uint8Array,
): Running {
  const requests = Array.from({ length: writers }, (_, i) => encode(`bench/${i}`.padEnd(KEY_BYTES, "-")));
  const loop = closedLoop(writers, tally, 1, (slot, done) => {
    const request = requests[slot];
    if (request !== undefined) clients[slot % clients.length]?.send(request, done);
  });
  return {
    async stop() {
      await loop.stop();
      for (const client of clients) client.close();
    },
  };
}
