// Rebuilds the cluster state from a stopped master's data directory.

import { join } from "node:path";
import { replay } from "../../src/debugger/index.ts";
import { createNodeDisk } from "../../src/host/node/disk.ts";
import { type LogEntry, openLog, type SnapshotMeta } from "../../src/log/index.ts";
import { decodeMembership } from "../../src/master/storage/membership-header.ts";
import { isInternalEntry } from "../../src/raft/index.ts";
import { decodeEntry, type Entry } from "../../src/state/codec.ts";
import type { ClusterState } from "../../src/state/model.ts";
import { encodeSnapshot } from "../../src/state/snapshot.ts";

export interface MemberLog {
  readonly name: string;
  /** The newest snapshot. */
  readonly snapshot: (SnapshotMeta & { readonly content: Uint8Array }) | undefined;
  /** Consecutive entries. They often start before the snapshot. */
  readonly entries: readonly LogEntry[];
}

/** Reads a stopped master's log with the code that the master uses. */
export async function readMember(dataDirectory: string, name: string): Promise<MemberLog> {
  const disk = createNodeDisk(join(dataDirectory, name));
  const { log, snapshot, entries } = await openLog({ disk, directory: "log" });
  const reader = await log.readSnapshot();
  const snapshotBytes = await reader?.read(0, snapshot?.bytes ?? 0);
  await reader?.close();
  await log.close();
  if (snapshot === undefined || snapshotBytes === undefined) return { name, snapshot: undefined, entries };
  return {
    name,
    snapshot: { ...snapshot, content: snapshotBytes.subarray(decodeMembership(snapshotBytes).end) },
    entries,
  };
}

/**
 * Returns the highest index at which all logs have an entry of the same term. By Raft's Log Matching property the logs
 * are identical up to that index. Later entries may be uncommitted.
 */
export function commonIndex(logs: readonly MemberLog[]): number {
  const [first, ...others] = logs.map(termsByIndex);
  const common = [...(first ?? [])].filter(([index, term]) =>
    others.every((terms) => terms.get(index) === term),
  );
  return Math.max(...common.map(([index]) => index));
}

/** Returns the encoded state at this index, replayed from the newest snapshot or from the start of the log. */
export function rebuild(log: MemberLog, index: number): Uint8Array {
  return encodeSnapshot(stateAt(log, index));
}

export function stateAt({ name, snapshot, entries }: MemberLog, index: number): ClusterState {
  const from = snapshot !== undefined && snapshot.index <= index ? snapshot : undefined;
  const first = (from?.index ?? 0) + 1;
  const range = entries.filter((entry) => entry.index >= first && entry.index <= index);
  if (range.length !== index - first + 1)
    throw new Error(`${name} lacks some of the entries ${first} to ${index}`);
  const state = replay(from?.content, decodeEntries(range));
  if (!state.ok) throw new Error(`${name}: ${state.error.message}`);
  return state.value;
}

/** Decodes the entries, skipping Raft's internal ones. */
export function* decodeEntries(entries: readonly LogEntry[]): Generator<Entry> {
  for (const { index, payload } of entries) {
    if (isInternalEntry({ payload })) continue;
    const entry = decodeEntry(payload);
    if (!entry.ok) throw new Error(`entry ${index}: ${entry.error.message}`);
    yield entry.value;
  }
}

function termsByIndex({ snapshot, entries }: MemberLog): Map<number, number> {
  const terms = new Map<number, number>(entries.map(({ index, term }) => [index, term]));
  if (snapshot !== undefined) terms.set(snapshot.index, snapshot.term);
  return terms;
}
