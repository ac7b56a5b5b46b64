// The proxy's files, each of which has one map as JSON.
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { errorMessage, hasCode } from "../../../../kernel/errors.ts";

export function readMap<Value>(file: string): Map<string, Value> {
  try {
    return new Map(JSON.parse(readFileSync(file, "utf8")));
  } catch (error) {
    if (hasCode(error, "ENOENT")) return new Map();
    throw new Error(
      `cannot read ${file}: ${errorMessage(error)}. Delete it, and create the containers again`,
    );
  }
}

export function writeMap(file: string, map: ReadonlyMap<string, unknown>): void {
  writeFileSync(`${file}.tmp`, JSON.stringify([...map]), { mode: 0o600, flush: true });
  renameSync(`${file}.tmp`, file);
}
