// Reads the members of the Raft group from a log directory.
import { asId, type MemberId } from "../../kernel/ids.ts";
import { LogCorruptionError, type LogPoint, openSnapshot } from "../../log/index.ts";
import { decodeMembership, MEMBERSHIP_BYTES_MAX } from "../../master/storage/membership-header.ts";
import { decodeMembershipEntry, type Membership } from "../../raft/index.ts";
import { entriesFrom, readOptions, snapshotsBefore } from "./log-dir.ts";

const SLICE_VOTER = asId<MemberId>("a-slice-of-a-log");

/** No master can become leader with a slice: its only voter is a placeholder, and the cluster's voters are its learners. */
export function sliceMembership(voters: readonly MemberId[]): Membership {
  return { voters: [SLICE_VOTER], outgoing: [], learners: voters, contacts: {} };
}

/** Returns the cluster's voters after entry `index - 1`; none if the log does not record them. */
export async function votersBefore(dataDirectory: string, index: number): Promise<readonly MemberId[]> {
  let { membership, next } = await newestHeaderBefore(dataDirectory, index);
  for await (const entry of entriesFrom(dataDirectory, next)) {
    if (entry.index >= index) break;
    membership = decodeMembershipEntry(entry.payload) ?? membership;
  }
  const { voters = [], learners = [] } = membership ?? {};
  return voters.includes(SLICE_VOTER) ? learners : voters;
}

async function newestHeaderBefore(dataDirectory: string, index: number) {
  for (const snapshot of await snapshotsBefore(dataDirectory, index)) {
    try {
      return { membership: await membershipIn(dataDirectory, snapshot), next: snapshot.index + 1 };
    } catch (error) {
      if (!(error instanceof LogCorruptionError)) throw error;
    }
  }
  return { membership: null, next: 1 };
}

/** @throws LogCorruptionError */
export async function membershipIn(dataDirectory: string, snapshot: LogPoint): Promise<Membership | null> {
  const reader = await openSnapshot(readOptions(dataDirectory), snapshot);
  if (reader === undefined) return null;
  try {
    await reader.verify();
    return decodeMembership(await reader.read(0, MEMBERSHIP_BYTES_MAX)).membership;
  } finally {
    await reader.close();
  }
}
