// `npm test` runs the projects `unit*` and `e2e`; `npm run test:system` runs `system*`. No project retries a failed test.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";

const UNIT_TESTS = ["test/{unit,scripts}/**/*.test.ts", "simulations/**/*.test.ts"];
/** These tests saturate the machine, so nothing else runs at the same time. */
const LOAD_TESTS = ["test/system/load/**/*.test.ts"];

function unitTestsMatching(pattern: RegExp): string[] {
  const files = globSync(UNIT_TESTS, { cwd: import.meta.dirname });
  return files.filter((file) => pattern.test(readFileSync(join(import.meta.dirname, file), "utf8")));
}

/** Module mocks and the web UI's sources need Vite's transforms. */
const TRANSFORMED_TESTS = unitTestsMatching(/\bvi\.(mock|doMock)\(|\/web\/src\//);

/** Node loads the sources itself. Vite's module runner turns every use of an import into a getter call, which slows hot code. */
const NATIVE_MODULES = { experimental: { viteModuleRunner: false, nodeLoader: false } };
const REAL_PROCESSES = {
  ...NATIVE_MODULES,
  globalSetup: "test/support/build-bundle.ts",
  testTimeout: 180_000,
  hookTimeout: 120_000,
  // `freePorts` in test/support/cluster.ts has port ranges for two files at a time.
  maxWorkers: 2,
  sequence: { groupOrder: 1 },
};

/** Starts the simulations first. They take longest, so one core would be idle if they started last. */
class SimulationsFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isLong = ({ moduleId }: TestSpecification) => moduleId.includes("/simulations/");
    const sorted = await super.sort(files);
    return [...sorted.filter(isLong), ...sorted.filter((file) => !isLong(file))];
  }
}

export default defineConfig({
  test: {
    sequence: { sequencer: SimulationsFirst },
    // The default leaves one core unused.
    maxWorkers: "100%",
    projects: [
      {
        test: {
          name: "unit",
          include: UNIT_TESTS,
          exclude: TRANSFORMED_TESTS,
          // Files share a process, so each module is loaded and optimized once.
          isolate: false,
          setupFiles: "test/support/restore-globals.ts",
          // Child processes that run the sources would otherwise strip their types on every start.
          env: { NODE_COMPILE_CACHE: join(import.meta.dirname, "node_modules/.cache/test-compile-cache") },
          testTimeout: 120_000,
          ...NATIVE_MODULES,
        },
      },
      { test: { name: "unit-vite", include: TRANSFORMED_TESTS, testTimeout: 120_000 } },
      { test: { name: "e2e", include: ["test/{e2e,conformance}/**/*.test.ts"], ...REAL_PROCESSES } },
      {
        test: {
          name: "system",
          include: ["test/system/**/*.test.ts"],
          exclude: LOAD_TESTS,
          ...REAL_PROCESSES,
        },
      },
      {
        test: {
          name: "kubernetes",
          include: ["test/kubernetes/**/*.test.ts"],
          ...REAL_PROCESSES,
          hookTimeout: 300_000,
          maxWorkers: 1,
          sequence: { groupOrder: 3 },
        },
      },
      {
        test: {
          name: "docker",
          include: ["test/docker/**/*.test.ts"],
          ...REAL_PROCESSES,
          hookTimeout: 300_000,
          maxWorkers: 1,
          sequence: { groupOrder: 4 },
        },
      },
      {
        test: {
          name: "system-load",
          include: LOAD_TESTS,
          ...REAL_PROCESSES,
          maxWorkers: 1,
          sequence: { groupOrder: 2 },
        },
      },
    ],
  },
});
