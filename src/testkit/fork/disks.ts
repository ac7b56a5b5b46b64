// Writes the disks from which the machines of a fork start.
import { type Change, openCheckpoints } from "../../agents/checkpoints/checkpoints.ts";
import { asIndex, asTerm } from "../../kernel/ids.ts";
import type { Disk } from "../../kernel/ports.ts";
import { seededRandom } from "../../kernel/random.ts";
import { openLog } from "../../log/index.ts";
import type { MasterMember } from "../../master/master.ts";
import { encodeMembership } from "../../master/storage/membership-header.ts";
import { generateGroupId } from "../../raft/index.ts";
import type { ClusterState } from "../../state/model.ts";
import { encodeSnapshot } from "../../state/snapshot.ts";
import { LOG_DIRECTORY } from "../machines/master-machine.ts";
import { INSTANT_CLOCK } from "../virtual/sim-clock.ts";
import { type DiskImage, SimDisk } from "../virtual/sim-disk.ts";

/** A log of one snapshot, whose members are the simulated masters. Unlike a restore, it does not interrupt the scheduling. */
export function masterDisk(
  state: ClusterState,
  index: number,
  members: readonly MasterMember[],
): Promise<DiskImage> {
  const point = { index: asIndex(index), term: asTerm(state.leader?.term ?? 1) };
  const groupId = generateGroupId(seededRandom("fork"));
  const voters = members.map(({ id }) => id);
  const contacts = Object.fromEntries(members.map(({ id, ...contact }) => [id, contact]));
  const header = encodeMembership({ voters, contacts, outgoing: [], learners: [], groupId });
  return imageOf(async (disk) => {
    const { log } = await openLog({ disk, directory: LOG_DIRECTORY });
    await log.append({ hardState: { term: point.term, votedFor: null, healing: false } });
    await log.writeSnapshot(point, [header, encodeSnapshot(state)]);
    await log.resetTo(point);
    await log.writeGroup(groupId);
    await log.close();
  });
}

export function agentDisk(changes: readonly Change[]): Promise<DiskImage> {
  return imageOf(async (disk) => {
    const checkpoints = await openCheckpoints(disk);
    await checkpoints.commit(changes);
    await checkpoints.close();
  });
}

async function imageOf(write: (disk: Disk) => Promise<void>): Promise<DiskImage> {
  const disk = new SimDisk({ random: seededRandom("fork"), clock: INSTANT_CLOCK });
  await write(disk.mount());
  return disk.image();
}
