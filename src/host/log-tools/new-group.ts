// Turns an existing log into the log of a new Raft group, by appending two entries in a higher term: one that records the
// restore, and the membership.
import { decodeLogEntry, stateFromSnapshot } from "../../debugger/index.ts";
import { asIndex, asTerm, type GroupId, type LogIndex, type Term } from "../../kernel/ids.ts";
import { type OpenedLog, openLog } from "../../log/index.ts";
import { encodeMembershipEntry, type Membership } from "../../raft/index.ts";
import { type Entry, encodeEntry } from "../../state/codec.ts";
import { RESTORE_SINCE } from "../../state/restore/model.ts";
import { createNodeDisk } from "../node/disk.ts";
import { snapshotContent } from "./log-dir.ts";

export interface NewGroup {
  /** The index of the new cluster's first entry. */
  readonly index: LogIndex;
  readonly term: Term;
}

export interface NewGroupOptions extends Pick<Membership, "voters" | "contacts"> {
  readonly groupId: GroupId;
  readonly revokesTokens: boolean;
}

/**
 * Deterministic, so that all members start with identical logs.
 * @param dir the parent of the log directory
 * @throws LogCorruptionError or LogIoError
 */
export async function bootstrapGroup(
  dir: string,
  logDirName: string,
  { voters, contacts, groupId, revokesTokens }: NewGroupOptions,
): Promise<NewGroup> {
  const opened = await openLog({ disk: createNodeDisk(dir), directory: logDirName, repair: "salvage" });
  const { log, hardState } = opened;
  const term = asTerm(Math.max(hardState.term, log.termAt(log.lastIndex) ?? 0) + 1);
  const { time, wall } = await lastTimes(dir, logDirName, opened);
  const index = asIndex(log.lastIndex + 1);
  const payloads = [
    encodeEntry({ time, wall, events: [{ kind: "ClusterRestored", index, revokesTokens }] }, RESTORE_SINCE),
    encodeMembershipEntry({ voters, contacts, outgoing: [], learners: [], groupId }),
  ];
  const entries = payloads.map((payload, at) => ({ index: asIndex(index + at), term, payload }));
  await log.append({ hardState: { term, votedFor: voters[0] ?? null, healing: false }, entries });
  await log.writeGroup(groupId);
  await log.close();
  return { index, term };
}

async function lastTimes(
  dir: string,
  logDirName: string,
  { entries, snapshot }: OpenedLog,
): Promise<Pick<Entry, "time" | "wall">> {
  for (const entry of entries.toReversed()) {
    const content = entry.index > (snapshot?.index ?? 0) ? decodeLogEntry(entry) : null;
    if (content !== null) return content;
  }
  const state = stateFromSnapshot(snapshot && (await snapshotContent(dir, snapshot, logDirName)));
  if (!state.ok) throw new Error(state.error.message);
  return state.value;
}
