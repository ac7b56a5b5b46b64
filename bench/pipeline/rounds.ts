// Measures a workload in rounds: throughput, latency and the members' CPU time.
import { setTimeout as sleep } from "node:timers/promises";
import { type BenchCluster, cpuMicros } from "./cluster.ts";

export interface Round {
  readonly commands: number;
  readonly events: number;
  readonly seconds: number;
  /** Command latencies in milliseconds, ascending. */
  readonly latencies: readonly number[];
  /** CPU time in microseconds of the leader, both followers together, and this process. */
  readonly cpu: { readonly leader: number; readonly followers: number; readonly client: number };
  /** Microseconds on the monotonic clock. */
  readonly from: number;
  readonly until: number;
}

/** Collects a workload's results for the current round. */
export interface Tally {
  /** Called for each response. @param startedAt performance.now() when the command was sent */
  count(startedAt: number, events: number): void;
}

export interface Running {
  /** Stops sending and resolves when all commands in flight have completed. */
  stop(): Promise<void>;
}

export interface RoundsOptions {
  readonly cluster: BenchCluster;
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUpSeconds: number;
}

/** Runs a workload continuously and discards the warm-up. */
export async function measureRounds(
  { cluster, rounds, seconds, warmUpSeconds }: RoundsOptions,
  start: (tally: Tally) => Running,
): Promise<readonly Round[]> {
  let latencies: number[] = [];
  let events = 0;
  const running = start({
    count(startedAt, count) {
      latencies.push(performance.now() - startedAt);
      events += count;
    },
  });
  const measured: Round[] = [];
  await sleep(warmUpSeconds * 1000);
  for (let i = 0; i < rounds; i++) {
    latencies = [];
    events = 0;
    const before = await sample(cluster);
    await sleep(seconds * 1000);
    measured.push(toRound(before, await sample(cluster), latencies, events));
  }
  await running.stop();
  return measured;
}

/** Runs a workload for a number of events, after a warm-up that is also counted in events. */
export async function measureEventCount(
  cluster: BenchCluster,
  warmUpEvents: number,
  eventsMin: number,
  start: (tally: Tally) => Running,
): Promise<Round> {
  let latencies: number[] = [];
  let events = 0;
  let onCount: () => void = () => undefined;
  const reached = (count: number) =>
    new Promise<void>((resolve) => {
      onCount = () => events >= count && resolve();
    });
  const running = start({
    count(startedAt, count) {
      latencies.push(performance.now() - startedAt);
      events += count;
      onCount();
    },
  });
  await reached(warmUpEvents);
  const before = await sample(cluster);
  latencies = [];
  events = 0;
  await reached(eventsMin);
  const round = toRound(before, await sample(cluster), latencies, events);
  await running.stop();
  return round;
}

type Sample = Awaited<ReturnType<typeof sample>>;

function toRound(before: Sample, after: Sample, latencies: readonly number[], events: number): Round {
  return {
    commands: latencies.length,
    events,
    seconds: (after.at - before.at) / 1e6,
    latencies: latencies.toSorted((a, b) => a - b),
    cpu: {
      leader: after.leader - before.leader,
      followers: after.followers - before.followers,
      client: after.client - before.client,
    },
    from: before.at,
    until: after.at,
  };
}

async function sample(cluster: BenchCluster) {
  const leader = await cpuMicros(cluster.leader);
  const followers = await Promise.all(cluster.followers.map(cpuMicros));
  const { user, system } = process.cpuUsage();
  return {
    leader,
    followers: followers.reduce((sum, each) => sum + each, 0),
    client: user + system,
    at: Number(process.hrtime.bigint() / 1000n),
  };
}

/**
 * Keeps a fixed number of commands in flight: each slot sends its next command when the previous one completes.
 * @param send must call `done` once, asynchronously
 */
export function closedLoop(
  inFlight: number,
  tally: Tally,
  eventsPerCommand: number,
  send: (slot: number, done: () => void) => void,
): Running {
  let stopping = false;
  let open = inFlight;
  let finished: () => void = () => undefined;
  const next = (slot: number): void => {
    if (stopping) {
      open--;
      if (open === 0) finished();
      return;
    }
    const startedAt = performance.now();
    send(slot, () => {
      tally.count(startedAt, eventsPerCommand);
      next(slot);
    });
  };
  for (let slot = 0; slot < inFlight; slot++) next(slot);
  return {
    stop: () =>
      new Promise((resolve) => {
        finished = resolve;
        stopping = true;
      }),
  };
}
