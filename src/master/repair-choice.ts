// Chooses how a master handles a corrupt log. With peers, it truncates the log and lets the leader repair it. A
// cluster's only voter refuses to start, so that an operator can run `tepui recover` or restore a backup.
import type { LogIndex, MemberId } from "../kernel/ids.ts";
import type { DamagedLog, RepairChoice } from "../log/index.ts";
import { isOwn, type Membership, unpackMembership } from "../raft/index.ts";
import { decodeMembership, MEMBERSHIP_BYTES_MAX } from "./membership-header.ts";

/** The tag and version bytes before the membership in an entry. */
const ENTRY_HEAD_BYTES = 2;

/** @param configured the initial members, used if the log has no membership yet; empty for a joining member */
export function repairWithPeers(
  self: MemberId,
  configured: readonly MemberId[],
): (damaged: DamagedLog) => Promise<RepairChoice> {
  return async (damaged) => {
    const [inEntries, inSnapshot] = [lastInEntries(damaged), await ofSnapshot(damaged)];
    const isSnapshotNewer = (inSnapshot?.index ?? 0) >= (inEntries?.index ?? 0);
    const [newer, older] = isSnapshotNewer ? [inSnapshot, inEntries] : [inEntries, inSnapshot];
    const membership = newer?.membership ?? older?.membership ?? null;
    const deciding = membership === null ? configured : [...membership.voters, ...membership.outgoing];
    const isAlone = deciding.length > 0 && deciding.every((member) => member === self);
    return isAlone ? "refuse" : "cut";
  };
}

interface Found {
  /** The index of the entry or snapshot that contains the membership. */
  readonly index: LogIndex;
  readonly membership: Membership | null;
}

/** A membership takes effect when it is appended, so the last membership entry is the current one. */
function lastInEntries({ entries }: DamagedLog): Found | null {
  const newest = entries.findLast((entry) => entry.payload.length > 0 && isOwn(entry));
  if (newest === undefined) return null;
  return { index: newest.index, membership: unpackMembership(newest.payload.subarray(ENTRY_HEAD_BYTES)) };
}

/** The snapshot may be newer than the entries before the corruption. */
async function ofSnapshot(damaged: DamagedLog): Promise<Found | null> {
  const reader = await damaged.readSnapshot();
  if (reader === undefined) return null;
  try {
    const { membership } = decodeMembership(await reader.read(0, MEMBERSHIP_BYTES_MAX));
    return { index: reader.meta.index, membership };
  } finally {
    await reader.close();
  }
}
