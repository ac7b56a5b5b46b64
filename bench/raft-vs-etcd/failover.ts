// Measures the time from the leader's failure until another member acknowledges a write, which is a SUBSCRIBE for Tepui
// and a put for etcd. The failed member restarts and catches up before the next failure.
import { setTimeout as sleep } from "node:timers/promises";
import { encodeProtobuf } from "../../src/contract/codec/codec.ts";
import { messageTypes } from "../../src/contract/message-types.ts";
import type { LocalProcess } from "../../src/host/daemons/local-cluster.ts";
import { assertDefined } from "../../src/kernel/assert.ts";
import { DEFAULT_TUNING } from "../../src/raft/limits.ts";
import { startBenchCluster } from "../pipeline/cluster.ts";
import type { Cleanup } from "./cleanup.ts";
import { type Leader, startEtcd } from "./etcd-cluster.ts";
import { type Address, PutConnection, putRequest } from "./grpc-puts.ts";

/** Retry interval per member, which bounds the measurement error. */
const RETRY_MS = 3;
const POLL_MS = 20;
const TIMEOUT_MS = 30_000;
/** A random delay, so that failures are spread over the heartbeat interval. */
const DELAY_MS_MIN = 200;
const DELAY_MS_SPREAD = 100;
const PROTOBUF = "application/x-protobuf";
/** A stopped process closes no connection and sends nothing, like a machine that has lost power. */
const SIGNALS = { killed: "SIGKILL", silent: "SIGSTOP" } as const;

/** Like Tepui, etcd then picks each timeout between this value and twice as much, and holds a pre-vote. */
export const EQUAL_TIMERS = [
  `--heartbeat-interval=${DEFAULT_TUNING.heartbeatMs}`,
  `--election-timeout=${DEFAULT_TUNING.electionMinMs}`,
  "--pre-vote",
];

/** The milliseconds of each failover. */
export type Failovers = Readonly<Record<keyof typeof SIGNALS, readonly number[]>>;

interface Status {
  readonly role: string;
  readonly ready: boolean;
  readonly commitIndex: number;
  readonly appliedIndex: number;
}

export async function tepuiFailovers(count: number, cleanup: Cleanup): Promise<Failovers> {
  const cluster = await startBenchCluster(false);
  const remove = cleanup.add(cluster.remove);
  const masters = [cluster.leader, ...cluster.followers];
  const times = await measureFailovers(count, () => waitForLeader(masters), firstSubscription);
  await remove();
  return times;
}

export async function etcdFailovers(
  count: number,
  flags: readonly string[],
  cleanup: Cleanup,
): Promise<Failovers> {
  const etcd = await startEtcd(cleanup, flags);
  const times = await measureFailovers(count, etcd.waitForLeader, firstPut);
  await etcd.remove();
  return times;
}

/** @param firstWrite returns the time at which one of the followers acknowledged a write */
async function measureFailovers<Follower>(
  count: number,
  findLeader: () => Promise<Leader<Follower>>,
  firstWrite: (followers: readonly Follower[]) => Promise<number>,
): Promise<Failovers> {
  const times = { killed: [] as number[], silent: [] as number[] };
  for (let i = 0; i < count; i++)
    for (const failure of ["killed", "silent"] as const) {
      await findLeader();
      await sleep(DELAY_MS_MIN + Math.random() * DELAY_MS_SPREAD);
      // The leader may have changed during the delay.
      const { pid, followers, restart } = await findLeader();
      const failedAt = performance.now();
      process.kill(pid, SIGNALS[failure]);
      times[failure].push((await firstWrite(followers).finally(restart)) - failedAt);
    }
  return times;
}

/** A put that was forwarded to the dead leader gets no response for seconds, so new puts do not wait for earlier ones. */
async function firstPut(members: readonly Address[]): Promise<number> {
  const startedAt = performance.now();
  const request = putRequest("failover", Buffer.from("v"));
  const connections = new Map<Address, PutConnection>();
  const times: number[] = [];
  while (times.length === 0 && performance.now() - startedAt < TIMEOUT_MS) {
    for (const member of members) {
      const connection =
        connections.get(member) ?? new PutConnection(member, () => connections.delete(member));
      connections.set(member, connection);
      connection.send(request, () => times.push(performance.now()));
    }
    await sleep(RETRY_MS);
  }
  for (const connection of connections.values()) connection.close();
  if (times[0] === undefined) throw new Error(`etcd accepted no write within ${TIMEOUT_MS} ms`);
  return times[0];
}

async function firstSubscription(masters: readonly LocalProcess[]): Promise<number> {
  const stop = new AbortController();
  const committedAt = await Promise.any(masters.map((each) => firstCommit(each, stop.signal)));
  stop.abort();
  return committedAt;
}

async function waitForLeader(masters: readonly LocalProcess[]): Promise<Leader<LocalProcess>> {
  await waitUntilCaughtUp(masters);
  const leader = await leaderOf(masters);
  return {
    pid: assertDefined(leader.pid(), "the leader is running"),
    followers: masters.filter((each) => each !== leader),
    async restart() {
      await leader.stop("SIGKILL");
      leader.start();
    },
  };
}

/** Returns the time at which a SUBSCRIBE to this member was committed. */
async function firstCommit(master: LocalProcess, stop: AbortSignal): Promise<number> {
  const body = encodeProtobuf(messageTypes.SchedulerCall, {
    type: "SUBSCRIBE",
    subscribe: { framework_info: { user: "nobody", name: "failover" } },
  });
  const headers = { "Content-Type": PROTOBUF, Accept: PROTOBUF };
  const deadline = performance.now() + TIMEOUT_MS;
  while (performance.now() < deadline) {
    const request = {
      method: "POST",
      headers,
      body: new Uint8Array(body),
      redirect: "manual",
      signal: stop,
    } as const;
    const response = await fetch(`http://${master.api}/api/v1/scheduler`, request);
    const respondedAt = performance.now();
    await response.body?.cancel();
    if (response.status === 200) return respondedAt;
    await sleep(RETRY_MS);
  }
  throw new Error(`no master accepted a write within ${TIMEOUT_MS} ms`);
}

async function leaderOf(masters: readonly LocalProcess[]): Promise<LocalProcess> {
  for (const master of masters) if ((await statusOf(master))?.ready === true) return master;
  throw new Error("there is no leader");
}

/** Waits until all masters are running and have applied the leader's committed entries. */
async function waitUntilCaughtUp(masters: readonly LocalProcess[]): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  while (performance.now() < deadline) {
    const statuses = await Promise.all(masters.map(statusOf));
    const leader = statuses.find((status) => status?.ready === true);
    const commit = leader?.commitIndex ?? Number.POSITIVE_INFINITY;
    if (statuses.every((status) => status !== null && status.appliedIndex >= commit)) return;
    await sleep(POLL_MS);
  }
  throw new Error(`a master that was killed has not caught up after ${TIMEOUT_MS} ms`);
}

async function statusOf(master: LocalProcess): Promise<Status | null> {
  try {
    return (await (await fetch(`http://${master.api}/tepui/v1/status`)).json()) as Status;
  } catch {
    return null;
  }
}
