// Exports a range of a log: the state before it, and its entries. Replaying it gives byte-identical states. No master
// can become leader with it, because its only voter is a placeholder.

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { asIndex } from "../../kernel/ids.ts";
import { type LogEntry, openLog } from "../../log/index.ts";
import { LogStorage } from "../../master/storage/log-storage.ts";
import { createNodeDisk } from "../node/disk.ts";
import { exportLog, type LogExportSummary } from "./export-import.ts";
import { BUNDLE_FILE, entriesFrom, LOG_DIR, readBundleFile } from "./log-dir.ts";
import { sliceMembership, votersBefore } from "./membership.ts";

export interface Slice {
  /** The first and last entry index. */
  readonly first: number;
  readonly last: number;
  /** The encoded state before the first entry; null at the start of the log. */
  readonly state: Uint8Array | null;
}

interface SourcedSlice extends Slice {
  readonly dataDirectory: string;
}

const BATCH_ENTRIES = 1_000;

/** @throws Error if entries are missing or the file already exists */
export async function exportSlice(
  dataDirectory: string,
  file: string,
  slice: Slice,
): Promise<LogExportSummary> {
  // A slice of a support bundle must stay marked as redacted.
  const report = await readBundleFile(dataDirectory);
  return await exportEntries(
    file,
    { ...slice, dataDirectory },
    entriesOf(dataDirectory, slice),
    () => report,
  );
}

/** @param report returns the content of BUNDLE_FILE, if any, after the entries have been read */
export async function exportEntries(
  file: string,
  slice: SourcedSlice,
  entries: AsyncIterable<LogEntry>,
  report: () => string | undefined,
  signal?: AbortSignal,
): Promise<LogExportSummary> {
  const dir = await mkdtemp(join(tmpdir(), "tepui-slice-"));
  try {
    const disk = createNodeDisk(dir);
    const storage = await LogStorage.open(await openLog({ disk, directory: LOG_DIR }));
    await fill(storage, entries, slice).finally(() => storage.close());
    const content = report();
    if (content !== undefined) await writeFile(join(dir, LOG_DIR, BUNDLE_FILE), content);
    return await exportLog(dir, file, signal);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

async function fill(
  storage: LogStorage,
  all: AsyncIterable<LogEntry>,
  { dataDirectory, first, state }: SourcedSlice,
): Promise<void> {
  let batch: LogEntry[] = [];
  for await (const entry of all) {
    if (entry.index === first && state !== null) {
      const membership = sliceMembership(await votersBefore(dataDirectory, first));
      const meta = { index: asIndex(first - 1), term: entry.term, membership };
      await storage.writeSnapshot(meta, [state]);
      await storage.resetTo(meta);
    }
    batch.push(entry);
    if (batch.length < BATCH_ENTRIES) continue;
    await storage.append({ entries: batch });
    batch = [];
  }
  await storage.append({ entries: batch });
}

export async function* entriesOf(dataDirectory: string, { first, last }: Slice): AsyncGenerator<LogEntry> {
  let next = first;
  for await (const entry of entriesFrom(dataDirectory, first)) {
    if (entry.index > next) break;
    yield entry;
    if (next++ === last) return;
  }
  throw new Error(`entry ${next} is no longer retained or does not exist yet`);
}
