// Vitest's runner for a slice. It does not even import a late file, because a file's hooks and top level start clusters.
import { relative } from "node:path";
import { TestRunner, test } from "vitest";
import { ROOT, recordedDurations, UNRECORDED_SECONDS } from "./recorded-durations.ts";
import { elapsedSeconds, mayStart, NOT_STARTED } from "./slices.ts";

export default class SliceRunner extends TestRunner {
  /** Vitest imports the setup files first, so the file has already waited for its turn (see admission.ts). */
  override importFile(path: string, source: Parameters<TestRunner["importFile"]>[1]): unknown {
    const seconds = recordedDurations()[relative(ROOT, path)] ?? UNRECORDED_SECONDS;
    if (source === "setup" || mayStart(elapsedSeconds(), seconds)) return super.importFile(path, source);
    return test.skip(NOT_STARTED, () => undefined);
  }
}
