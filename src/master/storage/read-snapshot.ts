// Reads a whole snapshot, for the tools that work on the log of a stopped master.
import { type LogPoint, openSnapshot, type ReadOptions } from "../../log/index.ts";
import { decodeMembership } from "./membership-header.ts";

/** Returns the encoded state. @throws LogCorruptionError */
export async function readSnapshot(location: ReadOptions, point: LogPoint): Promise<Uint8Array> {
  const reader = await openSnapshot(location, point);
  if (reader === undefined) throw new Error(`the snapshot at entry ${point.index} was deleted; try again`);
  try {
    const bytes = await reader.read(0, reader.meta.bytes);
    return bytes.subarray(decodeMembership(bytes).end);
  } finally {
    await reader.close();
  }
}
