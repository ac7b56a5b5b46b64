// Writes a test cluster's entries to a real log directory.
import { createNodeDisk } from "../../../../src/host/node/disk.ts";
import { asIndex, asTerm } from "../../../../src/kernel/ids.ts";
import { type LogEntry, openLog } from "../../../../src/log/index.ts";
import { encodeEntry } from "../../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import type { Cluster } from "../../state/support/cluster.ts";

export function logEntriesOf(cluster: Cluster): readonly LogEntry[] {
  return cluster.entries().map((entry, i) => {
    return { index: asIndex(i + 1), term: asTerm(1), payload: encodeEntry(entry, FORMAT_VERSION) };
  });
}

/**
 * Appends the cluster's new entries to the log.
 * @returns the last index
 */
export async function writeLog(dir: string, cluster: Cluster): Promise<number> {
  const { log } = await openLog({ disk: createNodeDisk(dir), directory: "log" });
  const entries = logEntriesOf(cluster);
  await log.append({ entries: entries.filter(({ index }) => index > log.lastIndex) });
  await log.close();
  return entries.length;
}
