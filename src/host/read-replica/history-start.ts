// A file in the history cache that tells the master's main thread where the history starts.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { HistoryStart } from "../../history/index.ts";
import { HISTORY_DIR } from "../log-tools/log-dir.ts";

const FILE = join(HISTORY_DIR, "start.json");

export async function saveHistoryStart(dataDirectory: string, start: HistoryStart): Promise<void> {
  if (start.wallMin > 0) await writeFile(join(dataDirectory, FILE), JSON.stringify(start), { mode: 0o600 });
}

/** Null if the file is missing or incomplete. */
export function loadHistoryStart(dataDirectory: string): Promise<HistoryStart | null> {
  return readFile(join(dataDirectory, FILE), "utf8")
    .then((text) => JSON.parse(text) as HistoryStart)
    .catch(() => null);
}
