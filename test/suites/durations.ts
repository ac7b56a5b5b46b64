// The recorded duration of each test file, which decides the order of a run and shows what CI can afford.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join, matchesGlob, relative } from "node:path";
import { BaseSequencer, type Reporter, type TestModule, type TestSpecification } from "vitest/node";
import { FULL_ONLY } from "./full-only.ts";
import { secondsOf } from "./progress.ts";
import { CONCURRENT_FILES } from "./workers.ts";

const ROOT = join(import.meta.dirname, "../..");
const DURATIONS_FILE = join(import.meta.dirname, "durations.json");
const LONG_FILE_SECONDS = 400;
/** Their clusters run Kubernetes, whose programs are busy even while a test waits. */
const KUBERNETES_FILES = "test/{kubernetes,system/continuity}/**";

/** Seconds by path. Deleted files are omitted. */
export function recordedDurations(): Readonly<Record<string, number>> {
  const all: Record<string, number> = JSON.parse(readFileSync(DURATIONS_FILE, "utf8"));
  return Object.fromEntries(Object.entries(all).filter(([path]) => existsSync(join(ROOT, path))));
}

/** A long file that started last would leave the other workers idle. A new file may be long. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const durations = recordedDurations();
    const seconds = ({ moduleId }: TestSpecification) =>
      durations[relative(ROOT, moduleId)] ?? LONG_FILE_SECONDS;
    // Files that share a process stay together, because a file of another project replaces that process.
    const groupOf = ({ project: { config } }: TestSpecification) =>
      2 * config.sequence.groupOrder + Number(!config.isolate);
    // A failure that would stop CI shows early, and so does that of a file which has never passed.
    const isFullOnly = ({ moduleId }: TestSpecification) =>
      FULL_ONLY.some((pattern) => matchesGlob(relative(ROOT, moduleId), pattern));
    const isRecorded = ({ moduleId }: TestSpecification) => relative(ROOT, moduleId) in durations;
    const late = new Set(files.filter((file) => isFullOnly(file) && isRecorded(file)));
    const sorted = (await super.sort(files)).toSorted(
      (a, b) => Number(late.has(a)) - Number(late.has(b)) || seconds(b) - seconds(a),
    );
    const inGroup = (group: number) => sorted.filter((file) => groupOf(file) === group);
    const groups = [...new Set(sorted.map(groupOf))].sort((a, b) => a - b);
    const isLarge = (file: TestSpecification) =>
      seconds(file) >= LONG_FILE_SECONDS || matchesGlob(relative(ROOT, file.moduleId), KUBERNETES_FILES);
    return groups.flatMap((group) => staggered(inGroup(group), seconds, isLarge, CONCURRENT_FILES));
  }
}

/**
 * Orders the files so that each large one starts about when the previous one ends. Three large clusters
 * use two cores while they are idle, so their tests time out. If the small files are too few for that, each
 * large one gets its share of them, so that the last large ones do not all run together.
 */
export function staggered<File>(
  files: readonly File[],
  seconds: (file: File) => number,
  isLarge: (file: File) => boolean,
  workers: number,
): readonly File[] {
  const small = files.filter((file) => !isLarge(file));
  const order: File[] = [];
  const total = (some: readonly File[]) => some.reduce((sum, file) => sum + seconds(file), 0);
  const smallPerLarge = Math.min(workers - 1, total(small) / total(files.filter(isLarge)));
  let idleSeconds = 0;
  for (const large of files.filter(isLarge)) {
    order.push(large);
    idleSeconds += seconds(large) * smallPerLarge;
    for (let next = small[0]; next !== undefined && idleSeconds > 0; next = small[0]) {
      idleSeconds -= seconds(next);
      order.push(next);
      small.shift();
    }
  }
  return [...order, ...small];
}

/** Updates the file for each test file that passes. */
export class DurationRecorder implements Reporter {
  onTestModuleEnd(module: TestModule): void {
    if (!module.ok()) return;
    const seconds = secondsOf(module);
    const entries = Object.entries({ ...recordedDurations(), [relative(ROOT, module.moduleId)]: seconds });
    const sorted = entries.sort(([a], [b]) => (a < b ? -1 : 1));
    writeFileSync(DURATIONS_FILE, `${JSON.stringify(Object.fromEntries(sorted), null, 2)}\n`);
  }
}
