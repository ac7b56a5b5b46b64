// Checks that a member's log and archive form one history: every entry matches the committed one, there are no gaps,
// and nothing is corrupt unless disk faults were injected.
import type { Disk } from "../../src/kernel/ports.ts";
import { LogCorruptionError, type LogRecord, readLog } from "../../src/log/index.ts";
import { IDENTITY_COMPRESSOR } from "../../src/testkit/virtual/identity-compressor.ts";
import type { SimOptions } from "../worlds/cluster/options.ts";
import { type Check, createCheck } from "./check.ts";
import type { CommittedLog } from "./raft/committed-log.ts";

const check: Check = createCheck("archived-history");
/** Archive limits that no run reaches. */
const UNLIMITED_BYTES = 1_000_000_000;
const UNLIMITED_AGE_MS = 3_600_000;

export interface HistoryCheckOptions {
  readonly self: string;
  /** Must not be written to during the check. */
  readonly disk: Disk;
  readonly directory: string;
  readonly log: CommittedLog;
  readonly archive: SimOptions["archive"];
  /** Disk errors or data loss were injected on this member. */
  readonly hadDiskFailure: boolean;
}

type Entry = Extract<LogRecord, { readonly kind: "entry" }>["entry"];

/** The readable entries, without those that were overwritten or discarded for a snapshot. */
class ReadableHistory {
  readonly entries = new Map<number, Entry>();
  first = 0;
  last = 0;
  wasReset = false;
  damage: string | null = null;

  add(record: LogRecord): void {
    if (record.kind === "entry") this.#entry(record.entry);
    else if (record.kind === "damage") this.damage ??= `${record.file} ${record.offset}: ${record.why}`;
    else if (record.kind === "reset") {
      this.#drop(1);
      this.wasReset = true;
    }
  }

  #entry(entry: Entry): void {
    this.#drop(entry.index);
    if (this.entries.size === 0) this.first = entry.index;
    this.entries.set(entry.index, entry);
    this.last = entry.index;
  }

  #drop(from: number): void {
    for (let index = this.last; index >= from && this.entries.size > 0; index--) this.entries.delete(index);
    if (this.entries.size > 0) this.last = Math.min(this.last, from - 1);
  }
}

export async function checkHistory(options: HistoryCheckOptions): Promise<void> {
  const { self, archive, hadDiskFailure } = options;
  const history = await readHistory(options);
  check(history.damage === null || hadDiskFailure, "the history is corrupt", () => ({
    self,
    damage: history.damage,
  }));
  for (const entry of history.entries.values()) checkEntry(options, entry);
  if (hadDiskFailure) return;
  const { first, last, wasReset, entries } = history;
  check(entries.size === 0 || entries.size === last - first + 1, "the history has a gap", () => ({
    self,
    first,
    last,
    entries: entries.size,
  }));
  if (archive === null || archive.bytesMax < UNLIMITED_BYTES || archive.ageMsMax < UNLIMITED_AGE_MS) return;
  check(wasReset || first === 1, "the archive is missing the first entries", () => ({ self, first, last }));
}

async function readHistory({ disk, directory }: HistoryCheckOptions): Promise<ReadableHistory> {
  const history = new ReadableHistory();
  try {
    for await (const record of readLog({ disk, directory, compressors: [IDENTITY_COMPRESSOR] }))
      history.add(record);
  } catch (error) {
    if (!(error instanceof LogCorruptionError)) throw error;
    history.damage ??= error.message;
  }
  return history;
}

function checkEntry({ self, log }: HistoryCheckOptions, { index, term, payload }: Entry): void {
  const known = log.at(index);
  if (known === undefined) return;
  const same = known.term === term && Buffer.compare(known.payload, payload) === 0;
  check(same || index > log.highest, "a history entry differs from the committed entry", () => ({
    self,
    index,
    term,
    knownTerm: known.term,
  }));
}
