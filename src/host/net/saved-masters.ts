// Keeps what a process has learned about the masters in a file, for its next start.

import { createHash } from "node:crypto";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type KnownMasters, knownMasters, type MastersRecord } from "../../contract/known-masters.ts";
import { replaceFileSync } from "../../files/replace.ts";

/** Each list of seeds has its own file, so that a changed `--master` setting is not overruled. */
export function rememberMasters(seeds: readonly string[], directory: string): KnownMasters {
  const file = join(
    directory,
    `masters-${createHash("sha256").update(seeds.join()).digest("hex").slice(0, 16)}.json`,
  );
  const known = knownMasters(seeds);
  let saved = read(file);
  known.resume(saved, (record) => {
    if (JSON.stringify(record) === JSON.stringify(saved)) return;
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      replaceFileSync(file, JSON.stringify(record), { isShared: true });
      saved = record;
    } catch {
      // The disk is full or read-only. The next report repeats the write.
    }
  });
  return known;
}

function read(file: string): MastersRecord | undefined {
  const isStrings = (value: unknown) =>
    Array.isArray(value) && value.every((each) => typeof each === "string");
  try {
    const { members, retired } = JSON.parse(readFileSync(file, "utf8"));
    return isStrings(members) && isStrings(retired) ? { members, retired } : undefined;
  } catch {
    return undefined;
  }
}
