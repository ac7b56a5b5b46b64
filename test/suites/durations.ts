// The recorded duration of each test file, which decides the order of a run and shows what CI can afford.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { BaseSequencer, type Reporter, type TestModule, type TestSpecification } from "vitest/node";
import { secondsOf } from "./progress.ts";

const ROOT = join(import.meta.dirname, "../..");
const DURATIONS_FILE = join(import.meta.dirname, "durations.json");
const NEW_FILE_SECONDS = 120;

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
      durations[relative(ROOT, moduleId)] ?? NEW_FILE_SECONDS;
    // Files that share a process stay together, because a file of another project replaces that process.
    const isShared = ({ project }: TestSpecification) => Number(!project.config.isolate);
    return (await super.sort(files)).toSorted((a, b) => isShared(a) - isShared(b) || seconds(b) - seconds(a));
  }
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
