// The proxy's files, each of which has one map as JSON.

import { readFileSync } from "node:fs";
import { replaceFileSync } from "../../../../files/replace.ts";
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
  replaceFileSync(file, JSON.stringify([...map]), { mode: 0o600 });
}
