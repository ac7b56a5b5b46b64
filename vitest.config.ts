// `npm test` runs the projects `unit*` and `e2e`; scripts/test-system.ts runs the others. No project retries a failed test.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import { TEST_TIMEOUTS } from "./test/kubernetes/timeouts.ts";
import { DurationRecorder, LongestFirst } from "./test/suites/durations.ts";
import { ProgressReporter } from "./test/suites/progress.ts";
import { passedFiles } from "./test/suites/results.ts";
import { fileId, filesOf, REAL_BACKEND_PROJECT, testFiles } from "./test/suites/shards.ts";
import { CONCURRENT_FILES } from "./test/suites/workers.ts";

const RESULTS = process.env.TEPUI_TEST_RESULTS;
const RESUMES = process.env.TEPUI_TEST_RESUME === "1";
const PASSED = RESUMES && RESULTS !== undefined ? passedFiles(RESULTS) : [];
const SELECTED = process.env.TEPUI_TEST_SELECTION?.split(",").flatMap(filesOf);
const RECORDERS = [
  ...(RESULTS === undefined ? [] : [new ProgressReporter(RESULTS)]),
  ...(process.env.TEPUI_RECORD_DURATIONS === "1" ? [new DurationRecorder()] : []),
];
const UNIT_TESTS = ["test/{unit,scripts,common}/**/*.test.ts", "simulations/**/*.test.ts"];
/** These tests saturate the machine or need every response in time, so nothing else runs beside them. */
const LOAD_TESTS = [
  "test/system/load/**/*.test.ts",
  "test/system/network/restarts.test.ts",
  "test/system/workflows/snakemake.test.ts",
];

/** A project's name, and those of its files that this run includes. */
function project(name: string, patterns: readonly string[], except: readonly string[] = []) {
  const others = testFiles(except);
  const runs = (id: string) => SELECTED?.includes(id) !== false && !PASSED.includes(id);
  return {
    name,
    include: testFiles(patterns).filter((path) => !others.includes(path) && runs(fileId(name, path))),
  };
}

function unitTestsMatching(pattern: RegExp): string[] {
  return testFiles(UNIT_TESTS).filter((file) =>
    pattern.test(readFileSync(join(import.meta.dirname, file), "utf8")),
  );
}

/**
 * Module mocks and the web UI's sources need Vite's transforms. A test that fills the process's pool of connections needs
 * that project's isolation, because other files leave connections in the pool.
 */
const TRANSFORMED_TESTS = unitTestsMatching(/\b(vi\.mock|vi\.doMock|limitOpenFiles)\(|\/web\/src\//);

/** Node loads the sources itself. Vite's module runner turns every use of an import into a getter call, which slows hot code. */
const NATIVE_MODULES = { experimental: { viteModuleRunner: false, nodeLoader: false } };
const REAL_PROCESSES = {
  ...NATIVE_MODULES,
  globalSetup: "test/support/build-bundle.ts",
  testTimeout: 180_000,
  hookTimeout: 120_000,
};
/** These suites share one pool of workers. */
const AS_ROOT = {
  ...REAL_PROCESSES,
  globalSetup: [REAL_PROCESSES.globalSetup, "test/suites/task-weight.ts"],
  setupFiles: "test/suites/admission.ts",
  hookTimeout: 300_000,
  sequence: { groupOrder: 2 },
};

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    ...(RECORDERS.length > 0 ? { reporters: ["default", ...RECORDERS] } : {}),
    passWithNoTests: RESUMES,
    // Many tests wait for processes or timers, so two cores need more than two workers.
    maxWorkers: CONCURRENT_FILES,
    projects: [
      {
        test: {
          ...project("unit", UNIT_TESTS, TRANSFORMED_TESTS),
          // Files share a process, so each module is loaded and optimized once.
          isolate: false,
          setupFiles: "test/support/restore-globals.ts",
          // Child processes that run the sources would otherwise strip their types on every start.
          env: { NODE_COMPILE_CACHE: join(import.meta.dirname, "node_modules/.cache/test-compile-cache") },
          testTimeout: 120_000,
          ...NATIVE_MODULES,
        },
      },
      { test: { ...project("unit-vite", TRANSFORMED_TESTS), testTimeout: 120_000 } },
      { test: { ...project("e2e", ["test/e2e/**"]), ...REAL_PROCESSES } },
      { test: { ...project("system", ["test/{system,conformance}/**"], LOAD_TESTS), ...AS_ROOT } },
      {
        test: {
          ...project(REAL_BACKEND_PROJECT, ["test/common/**"]),
          ...AS_ROOT,
          env: { TEPUI_TEST_BACKEND: process.env.TEPUI_TEST_BACKEND ?? "real" },
        },
      },
      { test: { ...project("kubernetes", ["test/kubernetes/**"]), ...AS_ROOT, ...TEST_TIMEOUTS } },
      { test: { ...project("docker", ["test/docker/**"]), ...AS_ROOT } },
      { test: { ...project("shared", ["test/shared/**"]), ...AS_ROOT } },
      {
        test: {
          ...project("system-load", LOAD_TESTS),
          ...AS_ROOT,
          maxWorkers: 1,
          sequence: { groupOrder: 3 },
        },
      },
    ],
  },
});
