// The recorded duration of each test file, which decides the order of a run and shows what CI can afford.

import { writeFileSync } from "node:fs";
import { BaseSequencer, type Reporter, type TestModule, type TestSpecification } from "vitest/node";
import { idOf, secondsOf } from "./progress.ts";
import { DURATIONS_FILE, recordedDurations } from "./recorded-durations.ts";
import { CONCURRENT_FILES, runsKubernetes } from "./workers.ts";

/** A new file may be long. */
const UNRECORDED_SECONDS = 200;

/** A long file that started last would leave the other workers idle. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const durations = recordedDurations();
    const seconds = (file: TestSpecification) => durations[idOf(file)] ?? UNRECORDED_SECONDS;
    // Files that share a process stay together, because a file of another project replaces that process.
    const groupOf = ({ project: { config } }: TestSpecification) =>
      2 * config.sequence.groupOrder + Number(!config.isolate);
    const sorted = (await super.sort(files)).toSorted((a, b) => seconds(b) - seconds(a));
    const inGroup = (group: number) => sorted.filter((file) => groupOf(file) === group);
    const groups = [...new Set(sorted.map(groupOf))].sort((a, b) => a - b);
    const isLarge = ({ moduleId }: TestSpecification) => runsKubernetes(moduleId);
    return groups.flatMap((group) => staggered(inGroup(group), seconds, isLarge, CONCURRENT_FILES));
  }
}

/**
 * Orders the files so that each large one starts about when the previous one ends. Otherwise they would
 * all come first, and a worker would wait for them (see admission.ts). If the small files are too few, each large one gets its share of them.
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
    const entries = Object.entries({ ...recordedDurations(), [idOf(module)]: seconds });
    const sorted = entries.sort(([a], [b]) => (a < b ? -1 : 1));
    writeFileSync(DURATIONS_FILE, `${JSON.stringify(Object.fromEntries(sorted), null, 2)}\n`);
  }
}
