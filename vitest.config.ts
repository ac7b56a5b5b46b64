// `npm test` runs the projects `unit*` and `e2e`; scripts/test-system.ts and test-slice.ts run the others. No project retries a failed test.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { configDefaults, defineConfig } from "vitest/config";
import { TEST_TIMEOUTS } from "./test/kubernetes/timeouts.ts";
import { LongestFirst, ShuffledByCommit } from "./test/suites/durations.ts";
import { filesOf } from "./test/suites/parts.ts";
import { ProgressReporter } from "./test/suites/progress.ts";
import { openResults } from "./test/suites/results.ts";
import {
  fileId,
  LOAD_TESTS,
  REAL_BACKEND_PROJECT,
  realBackendFiles,
  testFiles,
} from "./test/suites/shards.ts";
import { COMPILE_CACHE, CONCURRENT_FILES } from "./test/suites/workers.ts";

const RESULTS = openResults(import.meta.dirname);
const RESUMES = process.env.TEPUI_TEST_RESUME === "1";
const PASSED = RESUMES ? (RESULTS?.passed() ?? []) : [];
const SELECTION = process.env.TEPUI_TEST_SELECTION ?? "";
const SELECTED = SELECTION === "" ? undefined : SELECTION.split(",").flatMap(filesOf);
const IS_SLICE = SELECTION.startsWith("slice-");
const UNIT_TESTS = ["test/{unit,scripts,common}/**/*.test.ts", "simulations/**/*.test.ts"];

/** A project's name, and those of its files that this run includes. */
function project(name: string, patterns: readonly string[], except: readonly string[] = []) {
  const others = testFiles(except);
  const runs = (id: string) => SELECTED?.includes(id) !== false && !PASSED.includes(id);
  return {
    name,
    ...(IS_SLICE ? { runner: join(import.meta.dirname, "test/suites/slice-runner.ts") } : {}),
    include: testFiles(patterns).filter((path) => !others.includes(path) && runs(fileId(name, path))),
  };
}

function unitTestsMatching(pattern: RegExp): string[] {
  return testFiles(UNIT_TESTS).filter((file) =>
    pattern.test(readFileSync(join(import.meta.dirname, file), "utf8")),
  );
}

/** Module mocks and the web UI's sources need Vite's transforms. */
const TRANSFORMED_TESTS = unitTestsMatching(/\b(vi\.mock|vi\.doMock)\(|\/web\/src\//);
/**
 * These get a process of their own. They fill the process's pool of connections, in which other files leave some, or they
 * start hundreds of programs, which takes longer in a large process.
 */
const ISOLATED_TESTS = unitTestsMatching(/\b(limitOpenFiles|startSite)\(/);

/** Node loads the sources itself. Vite's module runner turns every use of an import into a getter call, which slows hot code. */
const NATIVE_MODULES = {
  experimental: { viteModuleRunner: false, nodeLoader: false },
  setupFiles: ["test/suites/load-setup.ts"],
};
const UNIT = {
  ...NATIVE_MODULES,
  setupFiles: [...NATIVE_MODULES.setupFiles, "test/support/restore-globals.ts"],
  // Child processes that run the sources would otherwise strip their types on every start.
  env: { NODE_COMPILE_CACHE: COMPILE_CACHE },
  testTimeout: 120_000,
};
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
  setupFiles: [...NATIVE_MODULES.setupFiles, "test/suites/admission.ts"],
  hookTimeout: 300_000,
  sequence: { groupOrder: 2 },
};

export default defineConfig({
  test: {
    sequence: { sequencer: IS_SLICE ? ShuffledByCommit : LongestFirst },
    reporters: [
      ...configDefaults.reporters,
      ...(RESULTS === undefined ? [] : [new ProgressReporter(RESULTS)]),
    ],
    passWithNoTests: RESUMES,
    // Many tests wait for processes or timers, so two cores need more than two workers.
    maxWorkers: CONCURRENT_FILES,
    projects: [
      // These files share a process, so each module is loaded and optimized once.
      {
        test: {
          ...project("unit", UNIT_TESTS, [...TRANSFORMED_TESTS, ...ISOLATED_TESTS]),
          ...UNIT,
          isolate: false,
        },
      },
      { test: { ...project("unit-isolated", ISOLATED_TESTS, TRANSFORMED_TESTS), ...UNIT } },
      { test: { ...project("unit-vite", TRANSFORMED_TESTS), testTimeout: 120_000 } },
      { test: { ...project("e2e", ["test/e2e/**"]), ...REAL_PROCESSES } },
      { test: { ...project("system", ["test/{system,conformance}/**"], LOAD_TESTS), ...AS_ROOT } },
      {
        test: {
          ...project(REAL_BACKEND_PROJECT, realBackendFiles()),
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
          // At the end of a slice, a slow machine would never reach them.
          sequence: { groupOrder: IS_SLICE ? 1 : 3 },
        },
      },
    ],
  },
});
