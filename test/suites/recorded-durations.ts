// Reads durations.json, which has the seconds of each test file by its id.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

export const ROOT = join(import.meta.dirname, "../..");
export const DURATIONS_FILE = join(import.meta.dirname, "durations.json");

/** Deleted files are omitted. */
export function recordedDurations(): Readonly<Record<string, number>> {
  const all: Record<string, number> = JSON.parse(readFileSync(DURATIONS_FILE, "utf8"));
  return Object.fromEntries(
    Object.entries(all).filter(([id]) => existsSync(join(ROOT, id.replace(/#.*/, "")))),
  );
}
