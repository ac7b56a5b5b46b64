// The worker's Vitest. It runs one placeholder file many times, and runner.ts imports the file of the next trial instead.
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { TRIALS_PER_WORKER_MAX } from "./trial.ts";

class Repeat extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return Array.from({ length: TRIALS_PER_WORKER_MAX }, () => files).flat();
  }
}

export default defineConfig({
  cacheDir: "/tmp/vite",
  test: {
    include: ["test/mutants/trial.ts"],
    runner: "./test/mutants/runner.ts",
    sequence: { sequencer: Repeat },
    reporters: [{}],
    isolate: false,
    maxWorkers: 1,
    passWithNoTests: true,
    experimental: { viteModuleRunner: false, nodeLoader: false },
  },
});
