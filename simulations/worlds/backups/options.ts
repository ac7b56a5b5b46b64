// Derives a run of the backups world from its seed.
import { chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { Fault } from "../../../src/testkit/types.ts";
import type { BackupMachines } from "./machines.ts";

export const BACKUPS_TICKS = 18_000;
const FAULTS: readonly Fault[] = [
  "leader dies",
  "partition",
  "agent lost",
  "agent restarts",
  "connection reset",
];

export interface BackupsOptions {
  readonly seed: string;
  readonly ticks: number;
  readonly masters: number;
  readonly faults: readonly Fault[];
  readonly storage: BackupMachines["faults"];
  /** Of the operator's actions, the fraction that occurs. */
  readonly variety: number;
  readonly losesMoveTarget: boolean;
  readonly restoresMasters: boolean;
}

export function backupsSwarm(seed: string, ticks: number): BackupsOptions {
  const random = seededRandom(`backups ${seed}`);
  const masters = pick(random, [1, 3]);
  return {
    seed,
    ticks,
    masters,
    faults: FAULTS.filter(() => chance(random, 0.5)),
    storage: {
      stall: pick(random, [0, 0, 0.01]),
      slowUpload: pick(random, [0, 0, 0.05]),
      unreadableFile: pick(random, [0, 0.2]),
      denial: pick(seededRandom(`denials ${seed}`), [0, 0.3]),
    },
    variety: pick(random, [0.3, 0.6, 1]),
    losesMoveTarget: chance(random, 0.3),
    restoresMasters: chance(random, 0.3),
  };
}
