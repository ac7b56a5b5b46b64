// Measures write unavailability after a leader crash: the time from SIGKILL until another member acknowledges a write,
// which is a SUBSCRIBE for Tepui and a put for etcd. Both use default settings. The killed member restarts before the
// next kill.
import { setTimeout as sleep } from "node:timers/promises";
import { encodeProtobuf } from "../../src/contract/codec/codec.ts";
import { messageTypes } from "../../src/contract/message-types.ts";
import type { LocalProcess } from "../../src/host/daemons/local-cluster.ts";
import { startBenchCluster } from "../pipeline/cluster.ts";
import type { Cleanup } from "./cleanup.ts";
import { startEtcd } from "./etcd-cluster.ts";
import { type Address, PutConnection, putRequest } from "./grpc-puts.ts";

/** Retry interval per member, which bounds the measurement error. */
const RETRY_MS = 3;
const POLL_MS = 20;
const TIMEOUT_MS = 30_000;
/** A random delay, so that kills are spread over the heartbeat interval. */
const DELAY_MS_MIN = 200;
const DELAY_MS_SPREAD = 100;
const PROTOBUF = "application/x-protobuf";

interface Status {
  readonly role: string;
  readonly ready: boolean;
  readonly commitIndex: number;
  readonly appliedIndex: number;
}

/** Returns the milliseconds of each failover. */
export async function tepuiFailovers(kills: number, cleanup: Cleanup): Promise<readonly number[]> {
  const cluster = await startBenchCluster(false);
  const remove = cleanup.add(cluster.remove);
  const masters = [cluster.leader, ...cluster.followers];
  const times: number[] = [];
  for (let i = 0; i < kills; i++) {
    await waitUntilCaughtUp(masters);
    await sleep(DELAY_MS_MIN + Math.random() * DELAY_MS_SPREAD);
    times.push(await killLeader(masters));
  }
  await remove();
  return times;
}

/** Returns the milliseconds of each failover. */
export async function etcdFailovers(kills: number, cleanup: Cleanup): Promise<readonly number[]> {
  const etcd = await startEtcd(cleanup);
  const times: number[] = [];
  for (let i = 0; i < kills; i++) {
    await sleep(DELAY_MS_MIN + Math.random() * DELAY_MS_SPREAD);
    times.push(await etcd.withLeaderKilled(timeUntilPut));
  }
  await etcd.remove();
  return times;
}

/** A put that was forwarded to the dead leader gets no response for seconds, so new puts do not wait for earlier ones. */
async function timeUntilPut(members: readonly Address[]): Promise<number> {
  const startedAt = performance.now();
  const request = putRequest("failover", Buffer.from("v"));
  const connections = new Map<Address, PutConnection>();
  const times: number[] = [];
  while (times.length === 0 && performance.now() - startedAt < TIMEOUT_MS) {
    for (const member of members) {
      const connection =
        connections.get(member) ?? new PutConnection(member, () => connections.delete(member));
      connections.set(member, connection);
      connection.send(request, () => times.push(performance.now() - startedAt));
    }
    await sleep(RETRY_MS);
  }
  for (const connection of connections.values()) connection.close();
  if (times[0] === undefined) throw new Error(`etcd accepted no write within ${TIMEOUT_MS} ms`);
  return times[0];
}

/** Returns the failover time in milliseconds. */
async function killLeader(masters: readonly LocalProcess[]): Promise<number> {
  const leader = await leaderOf(masters);
  const others = masters.filter((each) => each !== leader);
  const killedAt = performance.now();
  const gone = leader.stop("SIGKILL");
  const stop = new AbortController();
  const committedAt = await Promise.any(others.map((each) => firstCommit(each, stop.signal)));
  stop.abort();
  await gone;
  leader.start();
  return committedAt - killedAt;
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
