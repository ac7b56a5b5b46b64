// `npm test` runs the projects `unit*` and `e2e`; scripts/test-system.ts runs the others. No project retries a failed test.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import { TEST_TIMEOUTS } from "./test/kubernetes/timeouts.ts";
import { DurationRecorder, LongestFirst } from "./test/suites/durations.ts";
import { FULL_ONLY } from "./test/suites/full-only.ts";
import { ProgressReporter } from "./test/suites/progress.ts";
import { passedFiles } from "./test/suites/results.ts";
import { CONCURRENT_FILES } from "./test/suites/workers.ts";

const RESULTS = process.env.TEPUI_TEST_RESULTS;
const RESUMES = process.env.TEPUI_TEST_RESUME === "1";
const SKIPPED = [
  ...(process.env.TEPUI_SKIP_SLOW_FILES === "1" ? FULL_ONLY : []),
  ...(RESUMES && RESULTS !== undefined ? passedFiles(RESULTS) : []),
];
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

function unitTestsMatching(pattern: RegExp): string[] {
  const files = globSync(UNIT_TESTS, { cwd: import.meta.dirname });
  return files.filter((file) => pattern.test(readFileSync(join(import.meta.dirname, file), "utf8")));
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
  exclude: SKIPPED,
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
          name: "unit",
          include: UNIT_TESTS,
          exclude: [...TRANSFORMED_TESTS, ...SKIPPED],
          // Files share a process, so each module is loaded and optimized once.
          isolate: false,
          setupFiles: "test/support/restore-globals.ts",
          // Child processes that run the sources would otherwise strip their types on every start.
          env: { NODE_COMPILE_CACHE: join(import.meta.dirname, "node_modules/.cache/test-compile-cache") },
          testTimeout: 120_000,
          ...NATIVE_MODULES,
        },
      },
      { test: { name: "unit-vite", include: TRANSFORMED_TESTS, exclude: SKIPPED, testTimeout: 120_000 } },
      { test: { name: "e2e", include: ["test/e2e/**/*.test.ts"], ...REAL_PROCESSES } },
      {
        test: {
          name: "system",
          include: ["test/{system,conformance}/**/*.test.ts"],
          ...AS_ROOT,
          exclude: [...LOAD_TESTS, ...SKIPPED],
        },
      },
      {
        test: { name: "kubernetes", include: ["test/kubernetes/**/*.test.ts"], ...AS_ROOT, ...TEST_TIMEOUTS },
      },
      {
        test: {
          name: "system-common",
          include: ["test/common/**/*.test.ts"],
          ...AS_ROOT,
          env: { TEPUI_TEST_BACKEND: process.env.TEPUI_TEST_BACKEND ?? "real" },
        },
      },
      { test: { name: "docker", include: ["test/docker/**/*.test.ts"], ...AS_ROOT } },
      {
        test: {
          name: "system-load",
          include: LOAD_TESTS,
          ...AS_ROOT,
          maxWorkers: 1,
          sequence: { groupOrder: 3 },
        },
      },
    ],
  },
});
