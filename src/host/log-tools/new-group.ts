// Turns an existing log into the log of a new Raft group, by appending a membership entry in a higher term.
import { asIndex, asTerm, type GroupId, type LogIndex, type Term } from "../../kernel/ids.ts";
import { openLog } from "../../log/index.ts";
import { encodeMembershipEntry, type Membership } from "../../raft/index.ts";
import { createNodeDisk } from "../node/disk.ts";

export interface NewGroup {
  /** The index of the new cluster's first entry. */
  readonly index: LogIndex;
  readonly term: Term;
}

/**
 * Deterministic, so that all members start with identical logs.
 * @param dir the parent of the log directory
 * @throws LogCorruptionError or LogIoError
 */
export async function bootstrapGroup(
  dir: string,
  logDirName: string,
  members: Pick<Membership, "voters" | "contacts">,
  groupId: GroupId,
): Promise<NewGroup> {
  const { log, hardState } = await openLog({
    disk: createNodeDisk(dir),
    directory: logDirName,
    repair: "salvage",
  });
  const term = asTerm(Math.max(hardState.term, log.termAt(log.lastIndex) ?? 0) + 1);
  const membership = { ...members, outgoing: [], learners: [], groupId };
  const entry = { index: asIndex(log.lastIndex + 1), term, payload: encodeMembershipEntry(membership) };
  const votedFor = members.voters[0] ?? null;
  await log.append({ hardState: { term, votedFor, healing: false }, entries: [entry] });
  await log.writeGroup(groupId);
  await log.close();
  return { index: entry.index, term };
}
