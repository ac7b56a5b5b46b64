// Which slice a run of CI takes, in which order, and until when.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { ROOT } from "./recorded-durations.ts";

export const SLICES = 8;
/** In seconds since the start of `.ci/run`, which must end within 90 minutes on a slow machine. */
export const LAST_START_SECONDS = 60 * 60;
export const STOP_SECONDS = 85 * 60;
/** A file starts only if it can take this much longer than recorded without being stopped. */
const SLOWDOWN = 1.5;
/** The name of the skipped test that replaces the cases of a late file. */
export const NOT_STARTED = "no time is left for this file";

/** Gives each file, from the longest to the shortest, to the slice that has the least work. */
export function balance(
  ids: readonly string[],
  seconds: (id: string) => number,
  count: number,
): readonly (readonly string[])[] {
  const slices = Array.from({ length: count }, () => ({ ids: [] as string[], seconds: 0 }));
  for (const id of ids.toSorted().toSorted((a, b) => seconds(b) - seconds(a))) {
    const shortest = slices.reduce((best, slice) => (slice.seconds < best.seconds ? slice : best));
    shortest.ids.push(id);
    shortest.seconds += seconds(id);
  }
  return slices.map((slice) => slice.ids.sort());
}

export function currentCommit(): string {
  return execFileSync("git", ["rev-parse", "HEAD"], { cwd: ROOT, encoding: "utf8" }).trim();
}

/** Returns a number from 1 to `SLICES`. */
export function chooseSlice(commit: string, setting = ""): number {
  if (setting.trim() === "") return (Number.parseInt(commit.slice(0, 8), 16) % SLICES) + 1;
  const slice = Number(setting);
  if (Number.isInteger(slice) && slice >= 1 && slice <= SLICES) return slice;
  throw new Error(`TEPUI_SLICE must be a number from 1 to ${SLICES}, not "${setting}"`);
}

/** Each commit has its own order, so that a slow machine does not always miss the same files. */
export function shuffled<File>(files: readonly File[], id: (file: File) => string, commit: string): File[] {
  const rank = (file: File) =>
    createHash("sha256")
      .update(`${commit} ${id(file)}`)
      .digest()
      .readUInt32BE();
  return files.toSorted((a, b) => rank(a) - rank(b));
}

/** Returns the seconds since the start of `.ci/run`, or undefined for a slice that runs by itself. */
export function elapsedSeconds(): number | undefined {
  const started = process.env.TEPUI_CI_STARTED;
  return started === undefined ? undefined : Date.now() / 1_000 - Number(started);
}

export function mayStart(elapsed: number | undefined, recordedSeconds: number): boolean {
  return (
    elapsed === undefined ||
    (elapsed <= LAST_START_SECONDS && elapsed + SLOWDOWN * recordedSeconds <= STOP_SECONDS)
  );
}
