// `npm test` runs the projects `unit*` and `e2e`; `npm run test:system` runs `system*`.
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";

/**
 * Of the pure rooms, whose modules have no state: files share a process, and so what it has loaded and compiled. One
 * replaces a module, and needs its own.
 */
const CORE = [
  "test/unit/{access,allocator,debugger,history,kernel,log,master,raft,state}/**/!(half-done.property).test.ts",
  "test/unit/frameworks/services/core/**/*.test.ts",
  "test/scripts/**/*.test.ts",
];
/** These tests saturate the machine, so nothing else runs at the same time. */
const LOAD_TESTS = ["test/system/load/**/*.test.ts"];
const REAL_PROCESSES = {
  globalSetup: "test/support/build-bundle.ts",
  testTimeout: 180_000,
  hookTimeout: 120_000,
};

/** Whole simulations take longest: begun last, they would keep one core waiting for the other. */
class SimulationsFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isLong = ({ moduleId }: TestSpecification) => /\/simulations\/\w+\.test\.ts$/.test(moduleId);
    const sorted = await super.sort(files);
    return [...sorted.filter(isLong), ...sorted.filter((file) => !isLong(file))];
  }
}

export default defineConfig({
  test: {
    sequence: { sequencer: SimulationsFirst },
    // Else one core does nothing while the quick tests run.
    maxWorkers: "100%",
    projects: [
      {
        test: {
          name: "unit",
          include: ["test/unit/**/*.test.ts", "simulations/**/*.test.ts"],
          exclude: CORE,
          testTimeout: 120_000,
        },
      },
      { test: { name: "unit-core", include: CORE, isolate: false, testTimeout: 120_000 } },
      {
        test: {
          name: "e2e",
          include: ["test/e2e/**/*.test.ts", "test/conformance/**/*.test.ts"],
          maxWorkers: 2,
          sequence: { groupOrder: 1 },
          ...REAL_PROCESSES,
        },
      },
      {
        test: {
          name: "system",
          include: ["test/system/**/*.test.ts"],
          exclude: LOAD_TESTS,
          maxWorkers: 2,
          sequence: { groupOrder: 1 },
          ...REAL_PROCESSES,
        },
      },
      {
        test: {
          name: "system-load",
          include: LOAD_TESTS,
          fileParallelism: false,
          ...REAL_PROCESSES,
        },
      },
    ],
  },
});
