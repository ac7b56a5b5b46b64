// Backup and restore: copies the leader's log, and later gives every master a new cluster's log made from that copy.
import type { Random } from "../../src/kernel/ports.ts";
import { bootstrapGroup } from "../../src/master/storage/new-group.ts";
import { generateGroupId } from "../../src/raft/index.ts";
import { LOG_DIRECTORY, type MasterMachine, membersOf } from "../../src/testkit/machines/master-machine.ts";
import { INSTANT_CLOCK } from "../../src/testkit/virtual/sim-clock.ts";
import { type DiskImage, SimDisk } from "../../src/testkit/virtual/sim-disk.ts";

export interface Backup {
  /** The last entry of the old cluster that the backup has. */
  readonly index: number;
  readonly image: DiskImage;
}

/**
 * Must be called while the event loop is not running.
 * @returns null unless the leader's disk has exactly the entries up to `committed`, so that checkers know the contents
 */
export async function takeBackup(
  masters: readonly MasterMachine[],
  committed: number,
  random: Random,
): Promise<Backup | null> {
  const leader = masters.find(({ master }) => {
    const { ready, commitIndex, lastIndex } = master?.status() ?? {};
    return ready === true && commitIndex === committed && lastIndex === committed;
  });
  if (leader === undefined) return null;
  const disk = new SimDisk({ random, clock: INSTANT_CLOCK });
  disk.restore(leader.disk.image());
  const members = membersOf({ masters: masters.length });
  const { index } = await bootstrapGroup(disk.mount(), LOG_DIRECTORY, {
    voters: members.map(({ id }) => id),
    contacts: Object.fromEntries(members.map(({ id, ...contact }) => [id, contact])),
    groupId: generateGroupId(random),
    revokesTokens: false,
  });
  return index === committed + 1 ? { index: committed, image: disk.image() } : null;
}

/** Leaves the masters stopped. */
export function restoreBackup(masters: readonly MasterMachine[], { image }: Backup): void {
  for (const machine of masters) {
    machine.kill();
    machine.disk.restore(image);
  }
}
