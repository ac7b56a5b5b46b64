// Creates a new cluster from one surviving log (`tepui recover`). It first reports what the log contains and what may
// be lost, then appends an entry in a higher term that makes this member the only voter. The log directory is backed up
// first.

import { open } from "node:fs/promises";
import { join } from "node:path";
import { asIndex, asTerm, type GroupId, type LogIndex, type MemberId, type Term } from "../../kernel/ids.ts";
import type { Random } from "../../kernel/ports.ts";
import { LogCorruptionError, type LogPoint } from "../../log/index.ts";
import { bootstrapGroup } from "../../master/storage/new-group.ts";
import { type Contact, decodeMembershipEntry, generateGroupId, type Membership } from "../../raft/index.ts";
import { isTerminal } from "../../state/statuses.ts";
import { createNodeDisk } from "../node/disk.ts";
import { copyTree } from "./copy-tree.ts";
import { decodeLogEntry, effectiveEntries, LOG_DIR, logRecords, stateBefore } from "./log-dir.ts";
import { membershipIn } from "./membership.ts";

/** A summary of a surviving data directory. */
export interface Survivor {
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** Entries up to here are known to have been committed; later ones may or may not have been acknowledged. */
  readonly committedIndex: LogIndex;
  /** The position of the newest snapshot, then the first entry of each later term. */
  readonly termStarts: readonly LogPoint[];
  /** The latest membership in the log or snapshot; null if the cluster still has its initial members. */
  readonly membership: Membership | null;
  readonly frameworks: number;
  readonly agents: number;
  /** Non-terminal tasks. */
  readonly tasks: number;
  /** The corruption that was found. The log will be truncated there. */
  readonly damage: readonly string[];
}

/**
 * Read-only.
 * @throws Error if there is no log, or its state cannot be rebuilt
 */
export async function inspectSurvivor(dataDirectory: string): Promise<Survivor> {
  const {
    snapshotIndex,
    snapshotTerm,
    membership: old,
    committed: recordedCommit,
    damage,
  } = await scanRecords(dataDirectory);
  let last: LogPoint = { index: snapshotIndex, term: snapshotTerm };
  const termStarts = [last];
  let membership = old;
  let committed = Math.max(recordedCommit, snapshotIndex);
  for await (const record of effectiveEntries(dataDirectory)) {
    if (record.kind === "damage" || record.entry.index <= snapshotIndex) continue;
    const { index, term } = record.entry;
    if (term !== last.term) termStarts.push({ index, term });
    last = record.entry;
    membership = decodeMembershipEntry(record.entry.payload) ?? membership;
    for (const event of decodeLogEntry(record.entry)?.events ?? [])
      if (event.kind === "DigestRecorded") committed = Math.max(committed, event.index);
  }
  if (last.index === 0) throw new Error(`${dataDirectory} contains no entries: there is nothing to recover`);
  const state = await stateBefore(dataDirectory, last.index + 1);
  const tasks = [...state.frameworks.values()].flatMap((framework) => [...framework.tasks.values()]);
  return {
    lastIndex: last.index,
    lastTerm: last.term,
    committedIndex: asIndex(Math.min(committed, last.index)),
    termStarts,
    membership,
    frameworks: state.frameworks.size,
    agents: state.agents.size,
    tasks: tasks.filter((task) => !isTerminal(task.state)).length,
    damage,
  };
}

interface Records {
  readonly snapshotIndex: LogIndex;
  readonly snapshotTerm: Term;
  /** From the header of the newest snapshot. */
  readonly membership: Membership | null;
  /** The commit index that the member recorded; 0 if none. */
  readonly committed: number;
  readonly damage: readonly string[];
}

async function scanRecords(dataDirectory: string): Promise<Records> {
  const damage: string[] = [];
  const snapshots: LogPoint[] = [];
  let [isArchived, first, committed] = [false, Number.POSITIVE_INFINITY, 0];
  for await (const record of logRecords(dataDirectory)) {
    if (record.kind === "snapshot" && !record.isArchived) snapshots.push(record.point);
    if (record.kind === "damage") damage.push(`${record.file}, byte ${record.offset}: ${record.why}`);
    if (record.kind === "segment") isArchived = record.isArchived;
    if (isArchived) continue;
    if (record.kind === "commit") committed = record.index;
    if (record.kind === "segment") committed = Math.max(committed, record.header.commit);
    if (record.kind === "segment") first = Math.min(first, record.header.firstIndex);
    if (record.kind === "entry") first = Math.min(first, record.entry.index);
    if (record.kind === "reset") first = record.point.index + 1;
  }
  const { snapshot, membership, skipped } = await newestIntactSnapshot(dataDirectory, snapshots);
  if (first !== Number.POSITIVE_INFINITY && first > snapshot.index + 1) {
    const reason = skipped.length === 0 ? "is missing" : `is damaged (${skipped.join("; ")})`;
    throw new Error(`the snapshot before entry ${first} ${reason}: opening the log would drop all entries`);
  }
  const { index: snapshotIndex, term: snapshotTerm } = snapshot;
  return { snapshotIndex, snapshotTerm, membership, committed, damage: [...damage, ...skipped] };
}

/** Picks the snapshot that opening the log would use: the newest intact one outside the archive. */
async function newestIntactSnapshot(dataDirectory: string, snapshots: LogPoint[]) {
  const skipped: string[] = [];
  for (const snapshot of snapshots.sort((a, b) => b.index - a.index || b.term - a.term)) {
    try {
      return { snapshot, membership: await membershipIn(dataDirectory, snapshot), skipped };
    } catch (error) {
      if (!(error instanceof LogCorruptionError)) throw error;
      skipped.push(`${error.file}, byte ${error.offset}: ${error.why}`);
    }
  }
  return { snapshot: { index: asIndex(0), term: asTerm(0) }, membership: null, skipped };
}

export interface Recovered {
  /** The index of the new cluster's first entry. */
  readonly index: LogIndex;
  readonly term: Term;
  /** The new group's id. Members of the old and the new group reject each other. */
  readonly groupId: GroupId;
  /** The path of the log directory's backup. */
  readonly backup: string;
}

/** @throws LogCorruptionError or LogIoError; the backup is complete and durable before anything is changed */
export async function recoverAsSoleVoter(
  dataDirectory: string,
  self: MemberId,
  contact: Contact,
  random: Random,
  revokesTokens = false,
): Promise<Recovered> {
  const backup = await backUp(dataDirectory);
  const groupId = generateGroupId(random);
  const group = { voters: [self], contacts: { [self]: contact }, groupId, revokesTokens };
  return { ...(await bootstrapGroup(createNodeDisk(dataDirectory), LOG_DIR, group)), groupId, backup };
}

/** Copies the log directory and returns the copy's path. */
async function backUp(dataDirectory: string): Promise<string> {
  const from = join(dataDirectory, LOG_DIR);
  const to = `${from}.before-recover-${new Date().toISOString().replaceAll(":", "-")}`;
  await copyTree(from, to);
  const parent = await open(dataDirectory, "r");
  await parent.sync();
  await parent.close();
  return to;
}
