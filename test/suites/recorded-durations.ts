// Reads and writes durations.json, which has the seconds of each test file by its id.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export const ROOT = join(import.meta.dirname, "../..");
const DURATIONS_FILE = join(import.meta.dirname, "durations.json");
/** A new file may be long. */
export const UNRECORDED_SECONDS = 200;

type Durations = Readonly<Record<string, number>>;

export function recordedDurations(): Durations {
  return withoutDeleted(JSON.parse(readFileSync(DURATIONS_FILE, "utf8")));
}

export function updateDurations(measured: Durations): void {
  const entries = Object.entries({ ...recordedDurations(), ...withoutDeleted(measured) });
  const sorted = entries.sort(([a], [b]) => (a < b ? -1 : 1));
  writeFileSync(DURATIONS_FILE, `${JSON.stringify(Object.fromEntries(sorted), null, 2)}\n`);
}

function withoutDeleted(all: Durations): Durations {
  return Object.fromEntries(
    Object.entries(all).filter(([id]) => existsSync(join(ROOT, id.replace(/#.*/, "")))),
  );
}
