// Reads the input of `tepui whatif` from a master's log: the encoded state at an index, and the entries after it.

import { decodeLogEntry, effectiveEntries, stateBefore } from "../../host/log-tools/log-dir.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { shellWord } from "../../kernel/text/shell-word.ts";
import type { Entry } from "../../state/codec.ts";
import { encodeSnapshot } from "../../state/snapshot.ts";
import type { LogRange } from "../report/report.ts";

/**
 * @param from the index of the initial state
 * @param to the last entry to read
 * @throws Error if the range is invalid or not retained
 */
export async function readLogRange(dataDirectory: string, from: number, to: number): Promise<LogRange> {
  const entries: Entry[] = [];
  let last = 0;
  for await (const record of effectiveEntries(dataDirectory)) {
    if (record.kind === "damage") continue;
    last = record.entry.index;
    if (last <= from) continue;
    if (last > to) break;
    const content = decodeLogEntry(record.entry);
    if (content !== null) entries.push(content);
  }
  if (from >= last)
    throw new Error(`--from ${from} is outside the log, which ends at entry ${last}; use an earlier index`);
  if (entries.length === 0)
    throw new Error(`there are no framework or agent events after entry ${from}; use an earlier --from`);
  return { snapshot: encodeSnapshot(await stateAfter(dataDirectory, from)), entries };
}

async function stateAfter(dataDirectory: string, index: number) {
  try {
    return await stateBefore(dataDirectory, index + 1);
  } catch (error) {
    const reason = errorMessage(error);
    throw new Error(
      `the state at entry ${index} cannot be rebuilt: ${reason}; "tepui log ls ${shellWord(dataDirectory)}" shows what is retained`,
    );
  }
}
