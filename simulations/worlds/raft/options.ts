// Derives the options of a Raft-only run from a seed, by swarm testing as in the cluster world. Without the cluster on
// top, runs are short and can have many faults.
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { LogLimits } from "../../../src/log/index.ts";
import type { RaftTuning } from "../../../src/raft/index.ts";
import type { DiskFaults, Range } from "../../../src/testkit/virtual/sim-disk.ts";

/** The default length of the fault phase: 30 seconds. */
export const DEFAULT_TICKS = 3_000;
/** The deadline for a recovered majority to elect a stable leader and commit writes: 40 seconds. */
const MAJORITY_TICKS_MAX = 4_000;
/** The deadline for all members to converge once all faults are cleared. */
const CONVERGENCE_TICKS_MAX = 6_000;

export const FAULT_KINDS = [
  "killed",
  "power-lost",
  "stopped",
  "disk-fails",
  "disk-full",
  "disk-hangs",
  "isolated",
  "split",
  "one-way-cut",
  "path-slow",
  "connection-broken",
  "clock-stepped",
  "transfer",
  "snapshot",
  "member-added",
  "member-promoted",
  "member-removed",
  "disk-rolled-back",
] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

export interface ClientOptions {
  readonly clients: number;
  readonly keys: number;
  /** Share of operations that are reads, 0 to 1. */
  readonly reads: number;
  readonly thinkMs: Range;
  readonly payloadBytes: Range;
  readonly timeoutMs: number;
  /** The latency of a client's messages. */
  readonly latencyUs: Range;
}

export interface RaftWorldOptions {
  readonly seed: string;
  readonly ticks: number;
  readonly coreTicks: number;
  readonly convergenceTicks: number;
  /** The number of initial members. */
  readonly members: number;
  /** Extra machines that can be added as members. */
  readonly spares: number;
  readonly client: ClientOptions;
  readonly latencyUs: Range;
  readonly sendTimeoutMs: Range;
  readonly clockDriftPpmMax: number;
  readonly clockOffsetMsMax: number;
  readonly disk: DiskFaults;
  /** The mean interval between faults of each kind. Omitted kinds do not occur. */
  readonly faultEveryMs: Readonly<Partial<Record<FaultKind, number>>>;
  /** The probability of a fault on a newly elected leader. */
  readonly newLeaderFaultProbability: number;
  /** The probability of crashing a member right after its vote arrives. */
  readonly voterCrashProbability: number;
  /** The probability that a single-member fault targets the leader instead of a random member. */
  readonly leaderBias: number;
  readonly downMs: Range;
  readonly cutMs: Range;
  readonly raft: Partial<RaftTuning>;
  readonly log: Partial<LogLimits>;
  /** The snapshot interval in entries. */
  readonly snapshotEvery: number;
  /** Padding that makes a snapshot span several chunks. */
  readonly snapshotPadBytes: number;
}

/** Recovering only a majority requires a membership that does not change. */
export function hasFixedMembers({ spares, faultEveryMs }: RaftWorldOptions): boolean {
  return spares === 0 && !Object.keys(faultEveryMs).some((kind) => kind.startsWith("member-"));
}

export function raftSwarm(seed: string, ticks: number): RaftWorldOptions {
  const random = seededRandom(`raft options ${seed}`);
  const members = pick(random, [3, 3, 3, 5, 5]);
  const spares = pick(random, [0, 0, 1, 2]);
  const client = swarmClients(random);
  const latencyUs = pick(random, LATENCIES_US);
  return {
    seed,
    ticks,
    coreTicks: MAJORITY_TICKS_MAX,
    convergenceTicks: CONVERGENCE_TICKS_MAX,
    members,
    spares,
    client,
    latencyUs,
    sendTimeoutMs: pick(random, [
      { low: 200, high: 1_000 },
      { low: 1_000, high: 20_000 },
    ]),
    clockDriftPpmMax: pick(random, [0, 100, 20_000]),
    clockOffsetMsMax: pick(random, [0, 2_000]),
    disk: swarmDisk(random),
    faultEveryMs: swarmFaults(random, seededRandom(`rollback ${seed}`)),
    newLeaderFaultProbability: pick(random, [0, 0, 0.3, 0.8]),
    voterCrashProbability: pick(random, [0, 0, 0.1, 0.5]),
    leaderBias: pick(random, [0, 0.5, 0.9]),
    downMs: pick(random, [
      { low: 10, high: 300 },
      { low: 50, high: 3_000 },
    ]),
    cutMs: pick(random, [
      { low: 50, high: 500 },
      { low: 100, high: 3_000 },
      { low: 1_000, high: 10_000 },
    ]),
    raft: swarmRaft(random, latencyUs),
    log: swarmLog(random),
    snapshotEvery: pick(random, [10, 50, 200, 1_000_000]),
    snapshotPadBytes: pick(random, [0, 3_000]),
  };
}

const LATENCIES_US: readonly Range[] = [
  { low: 50, high: 500 },
  { low: 200, high: 2_000 },
  { low: 500, high: 10_000 },
  { low: 1_000, high: 40_000 },
];

function swarmClients(random: Random): ClientOptions {
  return {
    clients: pick(random, [2, 3, 4, 6, 14]),
    keys: between(random, 1, 3),
    reads: pick(random, [0.2, 0.5, 0.8]),
    thinkMs: pick(random, [
      { low: 0, high: 20 },
      { low: 0, high: 100 },
      { low: 20, high: 400 },
    ]),
    payloadBytes: pick(random, [
      { low: 0, high: 20 },
      { low: 0, high: 2_000 },
    ]),
    timeoutMs: pick(random, [300, 1_000, 3_000]),
    latencyUs: pick(random, [
      { low: 1, high: 200 },
      { low: 100, high: 5_000 },
    ]),
  };
}

function swarmDisk(random: Random): DiskFaults {
  return {
    latencyMs: pick(random, [
      { low: 0, high: 0 },
      { low: 0, high: 2 },
    ]),
    syncLatencyMs: pick(random, [
      { low: 0, high: 1 },
      { low: 1, high: 10 },
      { low: 1, high: 60 },
      { low: 90, high: 130 },
    ]),
    readErrorProbability: 0,
    writeErrorProbability: 0,
    syncErrorProbability: 0,
    capacityBytes: Number.POSITIVE_INFINITY,
  };
}

function swarmFaults(random: Random, rollback: Random): RaftWorldOptions["faultEveryMs"] {
  const rates: Partial<Record<FaultKind, number>> = {};
  const changes = chance(random, 1 / 3) ? pick(random, [700, 2_000, 5_000]) : undefined;
  for (const kind of FAULT_KINDS) {
    // Enable all membership changes together. One kind alone would soon have nothing left to change.
    if (kind.startsWith("member-")) {
      if (changes !== undefined) rates[kind] = changes;
    } else if (kind === "disk-rolled-back") {
      if (chance(rollback, 1 / 2)) rates[kind] = pick(rollback, [300, 700, 2_000]);
    } else if (chance(random, 2 / 5)) rates[kind] = pick(random, [700, 2_000, 5_000, 15_000]);
  }
  return rates;
}

function swarmRaft(random: Random, latencyUs: Range): Partial<RaftTuning> {
  const drawn = pick(random, [300, 300, 600]);
  // The election timeout must be well above the message latency, whose tail is 20 times the typical value.
  const electionMinMs = latencyUs.high > 10_000 ? 1_500 : drawn;
  const tuning = {
    tickMs: pick(random, [10, 20]),
    heartbeatMs: pick(random, [50, 100]),
    electionMinMs,
    electionMaxMs: 2 * electionMinMs,
    storageStallMs: pick(random, [1_000, 5_000]),
    snapshotRetryMs: pick(random, [300, 1_000]),
    trailingEntriesMax: pick(random, [0, 10, 10_000]),
    snapshotChunkBytes: pick(random, [512, 65_536]),
    messageBytesMax: pick(random, [1, 500, 1_048_576]),
    inflightMessagesMax: pick(random, [1, 4, 128]),
    uncommittedBytesMax: pick(random, [2_000, 20_000, 67_108_864]),
  };
  // Unused draw. Removing it would change the options of every recorded seed.
  chance(random, 1 / 3);
  // Retain nothing for lagging followers, which forces snapshot transfers.
  return tuning.trailingEntriesMax === 0 ? { ...tuning, laggardBytesMax: 0 } : tuning;
}

/** Small segments, so that they roll over, and little preallocation, because every restart reads it. */
function swarmLog(random: Random): Partial<LogLimits> {
  return {
    entryBytesMax: 16_384,
    batchBytesMax: pick(random, [20_000, 30_000]),
    segmentBytesMax: pick(random, [32_768, 131_072]),
    preallocateBytes: pick(random, [0, 4_096, 16_384]),
    snapshotBlockBytes: pick(random, [512, 4_096]),
    snapshotsRetained: pick(random, [1, 2]),
  };
}
