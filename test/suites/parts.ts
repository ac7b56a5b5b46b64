// Divides the test files into the fixed part of CI, its slices, and the files that run only for a release.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { guardsNothing } from "./guards.ts";
import { ROOT, recordedDurations, UNRECORDED_SECONDS } from "./recorded-durations.ts";
import { RELEASE_ONLY } from "./release-only.ts";
import { filesByShard, LOAD_TESTS, pathOf, testFiles, WITHOUT_ROOT } from "./shards.ts";
import { balance, SLICES } from "./slices.ts";

/** `npm test` leaves the files with a longer recorded duration to `npm run test:main`. */
const QUICK_FILE_SECONDS_MAX = 2;
/** `npm test` runs a real cluster and each simulated world, however long they take. */
const ALWAYS_QUICK = ["test/e2e/up.test.ts", "simulations/{worlds,soak,queue}/**"];

/** Files run concurrently, so each adds a share of its duration to a run. These shares fit the runs of CI on two cores. */
const SHARE_WITH_ROOT = 0.48;
const SHARE_WITHOUT_ROOT = 0.33;
/** A longer file takes as long as a whole slice. */
const SHARED_FILE_SECONDS_MAX = 800;

export interface Parts {
  /** The files of `npm test`. With `main`, they are the fixed part. */
  readonly quick: readonly string[];
  readonly main: readonly string[];
  readonly slices: readonly (readonly string[])[];
  readonly release: readonly string[];
}

/** Returns the ids of each part's files. */
export function parts(): Parts {
  const [durations, always, rootless] = [
    recordedDurations(),
    testFiles(ALWAYS_QUICK),
    testFiles(WITHOUT_ROOT),
  ];
  const releaseOnly = testFiles(RELEASE_ONLY);
  const partOf = (id: string): keyof Parts => {
    if (releaseOnly.includes(pathOf(id))) return "release";
    if (guardsNothing(readFileSync(join(ROOT, pathOf(id)), "utf8"))) return "slices";
    const isShort = always.includes(id) || (durations[id] ?? 0) <= QUICK_FILE_SECONDS_MAX;
    return isShort && rootless.includes(id) ? "quick" : "main";
  };
  const ids = [...filesByShard().values()].flat();
  const assigned = ids.map(partOf);
  const of = (part: keyof Parts) => ids.filter((_, at) => assigned[at] === part);
  const slices = balance(of("slices"), estimator(), SLICES);
  return { quick: of("quick"), main: of("main"), slices, release: of("release") };
}

/** Returns a function that estimates how many seconds a file adds to a run. */
export function estimator(): (id: string) => number {
  const [durations, serial, rootless] = [recordedDurations(), testFiles(LOAD_TESTS), testFiles(WITHOUT_ROOT)];
  return (id) => {
    if (rootless.includes(id)) return (durations[id] ?? 0) * SHARE_WITHOUT_ROOT;
    const seconds = durations[id] ?? durations[pathOf(id)] ?? UNRECORDED_SECONDS;
    return serial.includes(id) || seconds > SHARED_FILE_SECONDS_MAX ? seconds : seconds * SHARE_WITH_ROOT;
  };
}

/** @param selection `quick`, `main`, a slice such as `slice-1`, or the name of a shard */
export function filesOf(selection: string): readonly string[] {
  if (selection === "quick" || selection === "main") return parts()[selection];
  const [, slice] = /^slice-(\d+)$/.exec(selection) ?? [];
  return (slice === undefined ? filesByShard().get(selection) : parts().slices[Number(slice) - 1]) ?? [];
}
