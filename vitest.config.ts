// `npm test` runs the projects `unit*` and `e2e`; scripts/test-system.ts runs the others. No project retries a failed test.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import { TEST_TIMEOUTS } from "./test/kubernetes/timeouts.ts";
import { DurationRecorder, LongestFirst } from "./test/suites/durations.ts";
import { ProgressReporter } from "./test/suites/progress.ts";
import { passedFiles } from "./test/suites/results.ts";
import { fileId, filesOf, REAL_BACKEND_PROJECT, testFiles } from "./test/suites/shards.ts";
import { COMPILE_CACHE, CONCURRENT_FILES } from "./test/suites/workers.ts";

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
  "test/system/upgrades/round-trip.test.ts",
  // While these hold up a Ceph client, `mount -o loop` also hangs on the whole machine.
  "test/system/volumes/ceph/{leader-change,outages,takeovers}.test.ts",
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
    sequence: { sequencer: LongestFirst },
    ...(RECORDERS.length > 0 ? { reporters: ["default", ...RECORDERS] } : {}),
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
