// Verifies a log without modifying it: checksums and their chain, continuity of indexes and terms, both copies of the
// hard state, and every snapshot. It also replays the entries between snapshots and compares the state with the digests
// that the cluster recorded.
import { applyEntry, stateFromSnapshot } from "../../debugger/index.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { LogPoint } from "../../log/index.ts";
import { LogCorruptionError, openSnapshot, readHardStateFile } from "../../log/index.ts";
import type { Entry } from "../../state/codec.ts";
import type { ClusterState } from "../../state/model.ts";
import { digest } from "../../state/snapshot.ts";
import { nodeHash } from "../node/hash.ts";
import {
  decodeLogEntry,
  type EffectiveRecord,
  effectiveEntries,
  LOG_DIR,
  logRecords,
  readOptions,
  snapshotContent,
} from "./log-dir.ts";

/** A corruption or inconsistency. */
export interface Problem {
  /** The location: a file and byte offset, or an entry. The field names are part of `--json` output. */
  readonly place: string;
  readonly why: string;
}

export interface VerifyResult {
  readonly problems: readonly Problem[];
  readonly segments: number;
  readonly entries: number;
  /** 0 if there are no entries. */
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly snapshots: number;
  /** How many snapshots and recorded digests were compared with the replayed state. */
  readonly statesCompared: number;
  readonly digestsCompared: number;
}

/** @param onProgress called periodically with the current and the last index */
export async function verifyLog(
  dataDirectory: string,
  onProgress: (index: number, last: number) => void = () => undefined,
): Promise<VerifyResult> {
  const scan = await scanLog(dataDirectory);
  const problems = [...scan.problems];
  pushAll(problems, [
    ...(await checkHardState(dataDirectory)),
    ...(await checkSnapshots(dataDirectory, scan)),
  ]);
  const replayer = new Replayer(dataDirectory, scan);
  try {
    for await (const record of effectiveEntries(dataDirectory)) {
      if (record.kind === "entry" && record.entry.index % PROGRESS_ENTRIES === 0)
        onProgress(record.entry.index, scan.lastIndex);
      await replayer.replay(record);
    }
  } catch (error) {
    // The scan has already reported corruption that prevents reading the directory.
    if (!(error instanceof LogCorruptionError)) throw error;
  }
  const { entries, lastTerm, firstIndex, statesCompared, digestsCompared } = replayer;
  const { segments, lastIndex } = scan;
  return {
    problems: [...problems, ...replayer.problems],
    segments,
    entries,
    firstIndex,
    lastIndex,
    lastTerm,
    snapshots: scan.snapshots.length,
    statesCompared,
    digestsCompared,
  };
}

const PROGRESS_ENTRIES = 10_000;

interface LogScan {
  readonly problems: readonly Problem[];
  readonly segments: number;
  readonly lastIndex: number;
  /** By index, ascending. */
  readonly snapshots: readonly LogPoint[];
  /** The recorded state digests, by index. */
  readonly digests: ReadonlyMap<number, string>;
}

/** One pass over all records. */
async function scanLog(dataDirectory: string): Promise<LogScan> {
  const problems: Problem[] = [];
  const snapshots: LogPoint[] = [];
  const digests = new Map<number, string>();
  let segments = 0;
  let lastIndex = 0;
  try {
    for await (const record of logRecords(dataDirectory)) {
      if (record.kind === "snapshot") snapshots.push(record.point);
      if (record.kind === "segment") segments++;
      if (record.kind === "reset") lastIndex = record.point.index;
      if (record.kind === "damage") problems.push(corruptionAt(record.file, record.offset, record.why));
      if (record.kind !== "entry") continue;
      lastIndex = record.entry.index;
      for (const event of tryDecode(record)?.events ?? [])
        if (event.kind === "DigestRecorded") digests.set(event.index, event.digest);
    }
  } catch (error) {
    if (!(error instanceof LogCorruptionError)) throw error;
    problems.push(corruptionAt(error.file, error.offset, error.why));
  }
  snapshots.sort((a, b) => a.index - b.index);
  return { problems, segments, lastIndex, snapshots, digests };
}

async function checkHardState(dataDirectory: string): Promise<readonly Problem[]> {
  const { disk } = readOptions(dataDirectory);
  // The first log format has no such file.
  if (!(await disk.list(LOG_DIR)).includes("hard-state")) return [];
  // A running master may be in the middle of a write.
  for (let attempt = 0; attempt < 2; attempt++)
    if ((await readHardStateFile(disk, LOG_DIR)).bothValid) return [];
  const why = "one of its two slots is corrupt; the master repairs it at its next start";
  return [{ place: `${LOG_DIR}/hard-state`, why }];
}

async function checkSnapshots(dataDirectory: string, { snapshots }: LogScan): Promise<readonly Problem[]> {
  const problems: Problem[] = [];
  for (const point of snapshots) {
    try {
      await verifySnapshot(dataDirectory, point);
    } catch (error) {
      if (!(error instanceof LogCorruptionError)) throw error;
      problems.push(corruptionAt(error.file, error.offset, error.why));
    }
  }
  return problems;
}

async function verifySnapshot(dataDirectory: string, point: LogPoint): Promise<void> {
  const reader = await openSnapshot(readOptions(dataDirectory), point);
  try {
    await reader?.verify();
  } finally {
    await reader?.close();
  }
}

/** Replays the entries, restarting from a snapshot after each gap. */
class Replayer {
  readonly problems: Problem[] = [];
  entries = 0;
  firstIndex = 0;
  lastTerm = 0;
  statesCompared = 0;
  digestsCompared = 0;
  readonly #dataDirectory: string;
  readonly #scan: LogScan;
  #state: ClusterState | null = null;
  /** The index of the current state. Entries up to it are skipped. */
  #index = 0;

  constructor(dataDirectory: string, scan: LogScan) {
    this.#dataDirectory = dataDirectory;
    this.#scan = scan;
    this.#state = emptyState();
  }

  async replay(record: EffectiveRecord): Promise<void> {
    if (record.kind === "damage") return;
    const { index, term } = record.entry;
    this.entries++;
    if (this.firstIndex === 0) this.firstIndex = index;
    if (term < this.lastTerm)
      this.#report(index, `its term ${term} is lower than the previous entry's term ${this.lastTerm}`);
    this.lastTerm = Math.max(term, this.lastTerm);
    if (index > this.#index + 1) await this.#restartBefore(index);
    if (this.#state === null || index !== this.#index + 1) return;
    this.#apply(this.#state, record);
    this.#index = index;
    await this.#compare(this.#state, index, term);
  }

  /** Restarts from the first snapshot that covers the entries before `index`. */
  async #restartBefore(index: number): Promise<void> {
    const start = this.#scan.snapshots.find((point) => point.index >= index - 1);
    const isHistory = this.#scan.snapshots.some((point) => point.index >= index);
    this.#state = null;
    if (start === undefined && !isHistory)
      this.#report(index, "the entries before it are missing, and no snapshot covers them");
    if (start === undefined) return;
    this.#state = await this.#snapshotState(start);
    this.#index = start.index;
  }

  #apply(state: ClusterState, record: Extract<EffectiveRecord, { kind: "entry" }>): void {
    let content: Entry | null = null;
    try {
      content = decodeLogEntry(record.entry);
    } catch (error) {
      const reason = errorMessage(error);
      this.#report(record.entry.index, `its content cannot be read: ${reason}`);
    }
    if (content !== null) applyEntry(state, content);
  }

  async #compare(state: ClusterState, index: number, term: number): Promise<void> {
    const recorded = this.#scan.digests.get(index);
    const point = this.#scan.snapshots.find((each) => each.index === index);
    if (recorded === undefined && point === undefined) return;
    const actual = digest(state, undefined, nodeHash);
    if (recorded !== undefined) {
      this.digestsCompared++;
      if (recorded !== actual)
        this.#report(index, `the state after it has digest ${actual}, the cluster recorded ${recorded}`);
    }
    if (point === undefined) return;
    if (point.term !== term)
      this.#report(index, `it has term ${term}, but the snapshot at that index has term ${point.term}`);
    const snapshot = await this.#snapshotState(point);
    if (snapshot === null) return;
    this.statesCompared++;
    if (digest(snapshot, undefined, nodeHash) !== actual)
      this.#report(index, "the snapshot at that index differs from the replayed state");
  }

  /** Returns null if the snapshot is unreadable, which has already been reported. */
  async #snapshotState(point: LogPoint): Promise<ClusterState | null> {
    const content = await snapshotContent(this.#dataDirectory, point).catch(() => undefined);
    const state = content === undefined ? undefined : stateFromSnapshot(content);
    return state?.ok === true ? state.value : null;
  }

  #report(index: number, why: string): void {
    this.problems.push({ place: `entry ${index}`, why });
  }
}

function emptyState(): ClusterState | null {
  const state = stateFromSnapshot(undefined);
  return state.ok ? state.value : null;
}

/** Returns null for Raft's internal entries, and undefined if the entry cannot be decoded. */
function tryDecode({ entry }: Extract<EffectiveRecord, { kind: "entry" }>): Entry | null | undefined {
  try {
    return decodeLogEntry(entry);
  } catch {
    return undefined;
  }
}

function corruptionAt(file: string, offset: number, why: string): Problem {
  return { place: `${file}, byte ${offset}`, why };
}
