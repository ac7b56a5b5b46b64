// Reads the log from the disk of a simulated master.
import { type LogEntry, readLog } from "../log/index.ts";
import { isInternalEntry } from "../raft/index.ts";
import { decodeEntry, type Entry } from "../state/codec.ts";
import { LOG_DIRECTORY, type MasterMachine } from "./machines/master-machine.ts";
import { IDENTITY_COMPRESSOR } from "./virtual/identity-compressor.ts";

/** Omits entries that a later leader overwrote. */
export async function committedEvents({ disk }: MasterMachine): Promise<readonly Entry[]> {
  const entries: LogEntry[] = [];
  const options = { disk: disk.inspect(), directory: LOG_DIRECTORY, compressors: [IDENTITY_COMPRESSOR] };
  for await (const record of readLog(options)) {
    if (record.kind !== "entry") continue;
    while ((entries.at(-1)?.index ?? 0) >= record.entry.index) entries.pop();
    entries.push(record.entry);
  }
  return entries.flatMap((entry) => {
    const content = isInternalEntry(entry) ? null : decodeEntry(entry.payload);
    return content?.ok === true ? [content.value] : [];
  });
}

/** Returns the files by path, relative to the master's data directory. */
export function filesOf({ disk }: MasterMachine): ReadonlyMap<string, Uint8Array> {
  return new Map(disk.paths().map((path) => [path, disk.bytesOf(path) ?? new Uint8Array(0)]));
}
