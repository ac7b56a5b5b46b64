// Chooses how a master handles a corrupt log. With peers, it truncates the log and lets the leader repair it. A
// cluster's only voter refuses to start, so that an operator can run `tepui recover` or restore a backup.
import type { LogIndex, MemberId } from "../../kernel/ids.ts";
import type { CorruptLog, RepairChoice } from "../../log/index.ts";
import { isInternalEntry, type Membership, unpackMembership } from "../../raft/index.ts";
import { decodeMembership, MEMBERSHIP_BYTES_MAX } from "./membership-header.ts";

/** The tag and version bytes before the membership in an entry. */
const ENTRY_HEAD_BYTES = 2;

/** @param configured the initial members, used if the log has no membership yet; empty for a joining member */
export function repairWithPeers(
  self: MemberId,
  configured: readonly MemberId[],
): (corrupt: CorruptLog) => Promise<RepairChoice> {
  return async (corrupt) => {
    const [inEntries, inSnapshot] = [membershipInEntries(corrupt), await membershipInSnapshot(corrupt)];
    const isSnapshotNewer = (inSnapshot?.index ?? 0) >= (inEntries?.index ?? 0);
    const [newer, older] = isSnapshotNewer ? [inSnapshot, inEntries] : [inEntries, inSnapshot];
    const membership = newer?.membership ?? older?.membership ?? null;
    const voters = membership === null ? configured : [...membership.voters, ...membership.outgoing];
    const isAlone = voters.length > 0 && voters.every((member) => member === self);
    return isAlone ? "refuse" : "cut";
  };
}

interface IndexedMembership {
  /** The index of the entry or snapshot that contains the membership. */
  readonly index: LogIndex;
  readonly membership: Membership | null;
}

/** A membership takes effect when it is appended, so the last membership entry is the current one. */
function membershipInEntries({ entries }: CorruptLog): IndexedMembership | null {
  const newest = entries.findLast((entry) => entry.payload.length > 0 && isInternalEntry(entry));
  if (newest === undefined) return null;
  return { index: newest.index, membership: unpackMembership(newest.payload.subarray(ENTRY_HEAD_BYTES)) };
}

/** The snapshot may be newer than the entries before the corruption. */
async function membershipInSnapshot(corrupt: CorruptLog): Promise<IndexedMembership | null> {
  const reader = await corrupt.readSnapshot();
  if (reader === undefined) return null;
  try {
    const { membership } = decodeMembership(await reader.read(0, MEMBERSHIP_BYTES_MAX));
    return { index: reader.meta.index, membership };
  } finally {
    await reader.close();
  }
}
