// What `--resume` skips, with a real Vitest in a git repository of its own.
import { execFile } from "node:child_process";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterEach, beforeEach, expect, test } from "vitest";
import { passedFiles, recordResult, resultsFile } from "../../suites/results.ts";
import { CHECKOUT } from "../../support/old-version.ts";

const run = promisify(execFile);
let root: string;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "tepui-resume-"));
  await run("git", ["init", root]);
  await writeFile(join(root, ".gitignore"), "node_modules/");
});
afterEach(() => rm(root, { recursive: true }));

async function runFiles(files: Readonly<Record<string, string>>, ...args: string[]) {
  const results = join(root, "results");
  for (const [name, code] of Object.entries(files)) await writeFile(join(root, `${name}.test.mjs`), code);
  await writeFile(
    join(root, "vitest.config.mjs"),
    `const { ProgressReporter } = await import("${join(CHECKOUT, "test/suites/progress.ts")}");
    export default { test: { globals: true, maxWorkers: 1, reporters: [new ProgressReporter("${results}")] } };`,
  );
  const vitest = [join(CHECKOUT, "node_modules/.bin/vitest"), "run", "--configLoader=native", ...args];
  const { stdout }: { stdout: string } = await run(process.execPath, vitest, { cwd: root }).catch(
    (error) => error,
  );
  return { stdout, passed: passedFiles(results) };
}

test("a failed test, a failed hook and an unhandled error are printed, and their files are not skipped", async () => {
  const { stdout, passed } = await runFiles({
    good: "test('a', () => {})",
    bad: "test('a', () => {}); test('b', () => { throw new Error('wrong') })",
    hook: "afterAll(() => { throw new Error('leftover') }); test('a', () => {})",
    unhandled:
      "test('a', () => { Promise.reject(new Error('stray')); return new Promise((r) => setTimeout(r)) })",
  });
  expect(passed).toEqual(["good.test.mjs"]);
  expect(stdout).toMatch(/FAILED bad.test.mjs\n +b: wrong\nFailed so far, with \d to go: .*bad.test.mjs/);
  expect(stdout).toMatch(/FAILED hook.test.mjs\n +leftover/);
  expect(stdout).toMatch(/FAILED unhandled.test.mjs\n +unhandled: stray/);
});

test("a file that ran only some of its tests has not passed", async () => {
  const files = { some: "test('a', () => {}); test('b', () => {})" };
  expect((await runFiles(files, "-t", "a")).passed).toEqual([]);
  expect((await runFiles(files)).passed).toEqual(["some.test.mjs"]);
});

test("the last result counts, until a source file or the seed changes", async () => {
  const cache = join(root, ".git/cache");
  const file = resultsFile(root, "full", 1, cache);
  recordResult(file, { path: "a", passed: true, seconds: 1 });
  recordResult(file, { path: "b", passed: true, seconds: 1 });
  recordResult(file, { path: "a", passed: false, seconds: 1 });
  await mkdir(join(root, "test/suites"), { recursive: true });
  await writeFile(join(root, "test/suites/durations.json"), "{}");
  expect(passedFiles(resultsFile(root, "full", 1, cache))).toEqual(["b"]);
  expect(passedFiles(resultsFile(root, "full", 2, cache))).toEqual([]);
  await writeFile(join(root, "new.ts"), "");
  expect(passedFiles(resultsFile(root, "full", 1, cache))).toEqual([]);
});
