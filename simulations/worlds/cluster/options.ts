// Derives a run's parameters from its seed, by swarm testing. Each run enables a random subset of the faults, at random
// rates, which covers combinations that a uniform mix would rarely produce.
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { LogLimits } from "../../../src/log/index.ts";
import type { RaftTuning } from "../../../src/raft/index.ts";
import type { Settings } from "../../../src/state/commands.ts";
import { MASS_LOSS_REMOVAL_INTERVAL_MS } from "../../../src/state/limits.ts";
import { type Policy, policyOf } from "../../../src/state/policy.ts";
import type { DiskFaults, Range } from "../../../src/testkit/virtual/sim-disk.ts";

/** Virtual time per tick. */
export const TICK_MS = 10;
/** A healed cluster must converge within five minutes. */
const CONVERGENCE_TICKS_MAX = 30_000;
/** Default lengths of the fault phase, from 5 s to a minute. The seed picks one. */
const DEFAULT_TICK_CHOICES = [500, 1_000, 1_000, 2_000, 3_000, 6_000];

export const FAULT_KINDS = [
  "master-killed",
  "master-power-lost",
  "master-stopped",
  "master-disk-fails",
  "master-disk-hangs",
  "master-disk-full",
  "master-crashes-at-disk",
  "master-paused",
  "master-slow",
  "master-sector-corrupted",
  "master-wiped",
  "leader-transferred",
  "member-replaced",
  "agent-killed",
  "agent-misconfigured",
  "agent-power-lost",
  "agent-stopped",
  "agent-disk-fails",
  "agent-disk-full",
  "agent-crashes-at-disk",
  "agent-paused",
  "framework-crashes",
  "master-isolated",
  "masters-split",
  "one-way-cut",
  "agent-cut-off",
  "framework-cut-off",
  "path-slow",
  "connection-broken",
  "clock-stepped",
  "master-busy",
  "master-disk-rolled-back",
  "leader-api-blocked",
] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

export interface Workload {
  /** Maximum number of tasks that a framework launches. */
  readonly tasksPerFramework: number;
  readonly tasksPerAccept: number;
  readonly runMs: Range;
  /** A framework's delay before it responds to an offer. */
  readonly thinkMs: Range;
  readonly acknowledgeMs: Range;
  /** This and the following fields are probabilities per task or call. */
  readonly failing: number;
  readonly killed: number;
  readonly ignoresSigterm: number;
  readonly launchFailure: number;
  readonly declined: number;
  readonly repeatedCalls: number;
  readonly lateCalls: number;
  readonly invalidCalls: number;
  readonly teardowns: number;
  readonly operations: number;
  /** Fraction of ACCEPTs that launch their tasks as a task group. */
  readonly groups: number;
  readonly failoverTimeoutS: number;
  /** How long a framework suppresses offers after a launch; 0 never suppresses. */
  readonly paceMs: Range;
}

/**
 * Behaviors that starve other frameworks under Mesos' offers: holding offers, deciding slowly, declining immediately
 * without a filter, and using a small part of each offer.
 */
export type OfferBehavior = "normal" | "holds-offers" | "slow" | "declines-all" | "one-task-per-offer";

export interface SimOptions {
  readonly seed: string;
  readonly ticks: number;
  /** Ticks within which the healed cluster must converge. */
  readonly convergenceTicks: number;
  readonly masters: number;
  readonly agents: number;
  readonly frameworks: number;
  readonly agentCpus: number;
  readonly agentMem: number;
  readonly workload: Workload;
  readonly latencyUs: Range;
  readonly sendTimeoutMs: Range;
  /** Parts per million. */
  readonly clockDriftPpmMax: number;
  readonly clockOffsetMsMax: number;
  readonly disk: DiskFaults;
  /** Also inject faults during bootstrap. */
  readonly faultsDuringBootstrap: boolean;
  /** Mean interval by kind of fault. Omitted kinds are never injected. */
  readonly faultEveryMs: Readonly<Partial<Record<FaultKind, number>>>;
  readonly downMs: Range;
  readonly cutMs: Range;
  readonly settings: Settings;
  readonly policy: Policy;
  /** Assigned to the frameworks round-robin. */
  readonly offerBehaviors: readonly OfferBehavior[];
  readonly raft: Partial<RaftTuning>;
  readonly log: Partial<LogLimits>;
  /** Size and age limits of each master's log archive. Null disables the archive. */
  readonly archive: { readonly bytesMax: number; readonly ageMsMax: number } | null;
  readonly snapshotIntervalEntries: number;
  /** Mean interval between an operator's reservation and volume operations. Null disables them. */
  readonly operationsEveryMs: number | null;
  /** Mean interval between weight updates. Null disables them. */
  readonly weightsEveryMs: number | null;
  /** Mean interval between operator actions on agents (deactivate, drain, reactivate). Null disables them. */
  readonly drainEveryMs: number | null;
  /** Run the client that increments a counter in the key-value store. */
  readonly usesStore: boolean;
  /** Record launches and reads and check them for linearizability. */
  readonly checksReads: boolean;
}

/** @param ticks length of the fault phase; null derives it from the seed */
export function swarmOptions(seed: string, ticks: number | null): SimOptions {
  const random = seededRandom(`options ${seed}`);
  const drawnTicks = pick(random, DEFAULT_TICK_CHOICES);
  return {
    seed,
    ticks: ticks ?? drawnTicks,
    convergenceTicks: CONVERGENCE_TICKS_MAX,
    masters: pick(random, [1, 3, 3, 3, 3, 3, 5]),
    agents: between(random, 2, 8),
    frameworks: between(random, 1, 4),
    agentCpus: between(random, 2, 8),
    agentMem: between(random, 1, 8) * 1_024,
    workload: {
      ...swarmWorkload(random),
      operations: pick(seededRandom(`frameworks' operations ${seed}`), [0, 0.2, 0.6]),
      groups: pick(seededRandom(`task groups ${seed}`), [0, 0.2, 0.6]),
    },
    latencyUs: pick(random, [
      { low: 50, high: 500 },
      { low: 200, high: 2_000 },
      { low: 500, high: 10_000 },
    ]),
    sendTimeoutMs: pick(random, [
      { low: 1_000, high: 5_000 },
      { low: 5_000, high: 60_000 },
    ]),
    clockDriftPpmMax: pick(random, [0, 100, 20_000]),
    clockOffsetMsMax: pick(random, [0, 50, 2_000]),
    disk: swarmDisk(random),
    faultsDuringBootstrap: chance(random, 1 / 8),
    faultEveryMs: swarmFaults(random, seededRandom(`busy ${seed}`), seededRandom(`rollback ${seed}`)),
    downMs: pick(random, [
      { low: 50, high: 2_000 },
      { low: 1_000, high: 20_000 },
    ]),
    cutMs: pick(random, [
      { low: 100, high: 3_000 },
      { low: 1_000, high: 30_000 },
    ]),
    settings: {
      frameworkReconnectMs: pick(random, [5_000, 20_000, 60_000]),
      agentReconnectMs: pick(random, [3_000, 15_000, 75_000]),
      agentRemovalLimit: pick(seededRandom(`agent removal ${seed}`), [
        { intervalMs: MASS_LOSS_REMOVAL_INTERVAL_MS, scope: "mass-loss" },
        { intervalMs: 2_000, scope: "always" },
      ] as const),
    },
    policy: policyOf({
      offerTimeoutMs: pick(random, [null, 2_000, 20_000]),
      optimisticAfterMs: pick(seededRandom(`optimistic offers ${seed}`), [null, null, 0, 2_000]),
    }),
    offerBehaviors: swarmOfferBehaviors(seededRandom(`habits ${seed}`)),
    raft: swarmRaft(random),
    ...swarmLogs(random, seededRandom(`archive ${seed}`)),
    snapshotIntervalEntries: pick(random, [50, 200, 1_000]),
    weightsEveryMs: pick(seededRandom(`weights ${seed}`), [null, 1_000, 5_000]),
    drainEveryMs: pick(seededRandom(`duty ${seed}`), [null, null, 2_000, 8_000]),
    operationsEveryMs: pick(seededRandom(`operations ${seed}`), [null, 300, 2_000]),
    usesStore: true,
    checksReads: true,
  };
}

function swarmWorkload(random: Random): Omit<Workload, "operations" | "groups"> {
  const rate = (max: number): number => (chance(random, 1 / 2) ? 0 : (between(random, 1, 100) / 100) * max);
  return {
    tasksPerFramework: between(random, 10, 150),
    tasksPerAccept: between(random, 1, 6),
    runMs: pick(random, [
      { low: 0, high: 500 },
      { low: 100, high: 10_000 },
      { low: 5_000, high: 40_000 },
    ]),
    thinkMs: pick(random, [
      { low: 0, high: 20 },
      { low: 0, high: 2_000 },
    ]),
    acknowledgeMs: pick(random, [
      { low: 0, high: 5 },
      { low: 0, high: 1_000 },
    ]),
    failing: rate(0.3),
    killed: rate(0.3),
    ignoresSigterm: rate(0.5),
    launchFailure: rate(0.1),
    declined: rate(0.5),
    repeatedCalls: rate(0.2),
    lateCalls: rate(0.2),
    invalidCalls: rate(0.2),
    teardowns: chance(random, 1 / 4) ? 0.02 : 0,
    failoverTimeoutS: pick(random, [0, 5, 600, 600, 600]),
    paceMs: pick(random, [
      { low: 0, high: 0 },
      { low: 0, high: 0 },
      { low: 200, high: 4_000 },
    ]),
  };
}

function swarmOfferBehaviors(random: Random): readonly OfferBehavior[] {
  const some = ["normal", "holds-offers", "slow", "declines-all", "one-task-per-offer"] as const;
  if (chance(random, 1 / 2)) return ["normal"];
  return Array.from({ length: 4 }, () => pick(random, some));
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
    ]),
    readErrorProbability: 0,
    writeErrorProbability: 0,
    syncErrorProbability: 0,
    capacityBytes: Number.POSITIVE_INFINITY,
  };
}

function swarmFaults(random: Random, busy: Random, rollback: Random): SimOptions["faultEveryMs"] {
  const rates: Partial<Record<FaultKind, number>> = {};
  for (const kind of FAULT_KINDS) {
    if (kind === "master-busy" || kind === "master-disk-rolled-back" || kind === "leader-api-blocked")
      continue;
    if (chance(random, 1 / 2)) rates[kind] = pick(random, [3_000, 10_000, 30_000, 60_000]);
  }
  if (chance(busy, 1 / 2)) rates["master-busy"] = pick(busy, [300, 3_000, 30_000]);
  if (chance(rollback, 1 / 2)) rates["master-disk-rolled-back"] = pick(rollback, [1_000, 3_000, 10_000]);
  return rates;
}

function swarmRaft(random: Random): Partial<RaftTuning> {
  const tickMs = pick(random, [10, 20, 50]);
  const electionMinMs = pick(random, [300, 500, 1_000]);
  const tuning = {
    tickMs,
    heartbeatMs: pick(random, [50, 100]),
    electionMinMs,
    electionMaxMs: 2 * electionMinMs,
    storageStallMs: pick(random, [1_000, 5_000]),
    trailingEntriesMax: pick(random, [0, 10, 10_000]),
    snapshotChunkBytes: pick(random, [16_384, 1_048_576]),
  };
  // Retain almost nothing for lagging followers, to force snapshot transfers.
  return tuning.trailingEntriesMax === 0 ? { ...tuning, laggardBytesMax: 0 } : tuning;
}

/** Uses small segments so that a short run has many, and smaller ones still if they are archived. */
function swarmLogs(random: Random, archives: Random): Pick<SimOptions, "log" | "archive"> {
  const segmentBytesMax = pick(random, [262_144, 1_048_576, 67_108_864]);
  const log = {
    segmentBytesMax,
    batchBytesMax: segmentBytesMax / 2,
    entryBytesMax: segmentBytesMax / 4,
    preallocateBytes: pick(random, [0, 4_096, 65_536]),
    snapshotBlockBytes: pick(random, [4_096, 65_536]),
  };
  const archive = swarmArchive(archives);
  if (archive === null) return { log, archive };
  return {
    log: { ...log, segmentBytesMax: 131_072, batchBytesMax: 98_304, entryBytesMax: 65_536 },
    archive,
  };
}

function swarmArchive(random: Random): SimOptions["archive"] {
  if (chance(random, 1 / 2)) return null;
  return {
    bytesMax: pick(random, [300_000, 1_000_000_000]),
    ageMsMax: pick(random, [10_000, 3_600_000, 3_600_000]),
  };
}

/** Formats the parameters, one per line, for a failure report. */
export function formatOptions(options: object): string {
  const lines = Object.entries(options).map(([name, value]) => `  ${name} = ${JSON.stringify(value)}`);
  return lines.join("\n");
}
