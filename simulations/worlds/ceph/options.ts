// Derives a run of the Ceph world from its seed. Consecutive seeds put each fault at each step of the protocol.
import type { Random } from "../../../src/kernel/ports.ts";
import { below, chance, pick, seededRandom } from "../../../src/kernel/random.ts";

const ROUND_TICKS = 10_000;
export const CEPH_TICKS = 4 * ROUND_TICKS;
/** A volume's first mount has fewer steps than this. */
const STEPS = 14;

/** After these, the agent is marked unreachable. */
export const LOSSES = ["power loss", "freeze", "partition", "agent crash"] as const;
/** These must not disturb a mounted volume. */
export const HARMLESS = [
  "agent restart",
  "leader change",
  "services crash",
  "Ceph outage",
  "full pool",
  "restore",
] as const;
/** The agent stays connected, but its tasks are blocked. */
export const STALLS = ["no route to Ceph", "stalled client"] as const;
const FAULTS = [...LOSSES, ...HARMLESS, ...STALLS, "reboot", "file system error", "late step"] as const;
export type CephFault = (typeof FAULTS)[number];

const REQUESTS = ["drain", "update", "recreate", "foreign fence"] as const;

/** A fault that hits the machine that takes a certain step. */
export interface Trap {
  /** The number of steps that pass after the round's start, or after the previous trap. */
  readonly skips: number;
  /** Whether the step takes effect first. */
  readonly isAfter: boolean;
  readonly fault: CephFault;
}

export interface Round {
  /** They happen at once. A fault hits the holder's machine. */
  readonly causes: readonly (CephFault | (typeof REQUESTS)[number])[];
  readonly traps: readonly Trap[];
  /** Whether the masters are backed up anew before the round. */
  readonly backsUp: boolean;
}

export interface CephOptions {
  readonly seed: string;
  readonly ticks: number;
  readonly masters: number;
  readonly volumes: readonly string[];
  /** The first one deploys the service. */
  readonly rounds: readonly Round[];
}

export function cephSwarm(seed: string, ticks: number): CephOptions {
  const random = seededRandom(`ceph ${seed}`);
  const swept = trapNumber(/^\d{1,9}$/.test(seed) ? Number(seed) : random.uint32());
  const sweep = (cause: Round["causes"][number]): Round => ({
    causes: [cause],
    traps: [swept, ...drawTraps(random, [0, 1])],
    backsUp: chance(random, 0.5),
  });
  const [masters, volumes] = [pick(random, [1, 1, 3]), chance(random, 0.2) ? ["data", "wal"] : ["data"]];
  const rounds = [sweep("recreate"), sweep(pick(random, [...LOSSES, ...STALLS]))];
  while (rounds.length < ticks / ROUND_TICKS) rounds.push(drawRound(random));
  return { seed, ticks, masters, volumes, rounds };
}

function trapNumber(number: number): Trap {
  const position = Math.floor(number / FAULTS.length) % (2 * STEPS);
  const fault = FAULTS[number % FAULTS.length] as CephFault;
  return { skips: position % STEPS, isAfter: position >= STEPS, fault };
}

function drawTraps(random: Random, counts: readonly number[]): readonly Trap[] {
  return Array.from({ length: pick(random, counts) }, () =>
    trapNumber(below(random, 2 * STEPS * FAULTS.length)),
  );
}

function drawRound(random: Random): Round {
  const causes = pick<Round["causes"]>(random, [
    [pick(random, FAULTS)],
    [pick(random, REQUESTS)],
    [pick(random, STALLS)],
    [pick(random, FAULTS), pick(random, REQUESTS)],
    [pick(random, LOSSES), "restore"],
  ]);
  return { causes, traps: drawTraps(random, [0, 0, 1, 2, 3]), backsUp: chance(random, 0.3) };
}
