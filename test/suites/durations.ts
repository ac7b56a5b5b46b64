// The order of a run's files, which depends on their recorded durations.

import { BaseSequencer, type TestSpecification } from "vitest/node";
import { idOf } from "./progress.ts";
import { recordedDurations, UNRECORDED_SECONDS } from "./recorded-durations.ts";
import { currentCommit, shuffled } from "./slices.ts";
import { CONCURRENT_FILES, runsKubernetes } from "./workers.ts";

/** A long file that started last would leave the other workers idle. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const durations = recordedDurations();
    const seconds = (file: TestSpecification) => durations[idOf(file)] ?? UNRECORDED_SECONDS;
    // Files that share a process stay together, because a file of another project replaces that process.
    const groupOf = ({ project: { config } }: TestSpecification) =>
      2 * config.sequence.groupOrder + Number(!config.isolate);
    const sorted = this.order(await super.sort(files), seconds);
    const inGroup = (group: number) => sorted.filter((file) => groupOf(file) === group);
    const groups = [...new Set(sorted.map(groupOf))].sort((a, b) => a - b);
    const isLarge = ({ moduleId }: TestSpecification) => runsKubernetes(moduleId);
    return groups.flatMap((group) => staggered(inGroup(group), seconds, isLarge, CONCURRENT_FILES));
  }

  protected order(
    files: TestSpecification[],
    seconds: (file: TestSpecification) => number,
  ): TestSpecification[] {
    return files.toSorted((a, b) => seconds(b) - seconds(a));
  }
}

export class ShuffledByCommit extends LongestFirst {
  protected override order(files: TestSpecification[]): TestSpecification[] {
    return shuffled(files, idOf, currentCommit());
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
