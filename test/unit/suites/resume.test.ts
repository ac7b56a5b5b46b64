// What `--resume` and a late slice skip, with a real Vitest in a git repository of its own.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterEach, beforeEach, expect, test } from "vitest";
import { measuredDurations, Results } from "../../suites/results.ts";
import { CHECKOUT } from "../../support/old-version.ts";

const run = promisify(execFile);
let root: string;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "tepui-resume-"));
  await run("git", ["init", root]);
  await writeFile(join(root, ".gitignore"), "node_modules/");
});
afterEach(() => rm(root, { recursive: true }));

const cache = () => join(root, ".git/cache");
const results = (env = {}) => new Results(root, env, cache());

async function write(files: Readonly<Record<string, string>>): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), text);
  }
}

async function runFiles(
  files: Readonly<Record<string, string>>,
  args: string[] = [],
  minuteOfSlice?: number,
) {
  const suites = join(CHECKOUT, "test/suites");
  const runner = minuteOfSlice === undefined ? undefined : `${suites}/slice-runner.ts`;
  for (const [name, code] of Object.entries(files)) await write({ [`${name}.test.mjs`]: code });
  await write({
    "vitest.config.mjs": `const { ProgressReporter } = await import("${suites}/progress.ts");
    const { Results } = await import("${suites}/results.ts");
    const reporters = [new ProgressReporter(new Results("${root}", {}, "${cache()}"))];
    export default { test: { globals: true, maxWorkers: 1, reporters, runner: ${JSON.stringify(runner)} } };`,
  });
  const vitest = [join(CHECKOUT, "node_modules/.bin/vitest"), "run", "--configLoader=native", ...args];
  const env = { ...process.env, TEPUI_CI_STARTED: `${Date.now() / 1_000 - 60 * (minuteOfSlice ?? 0)}` };
  const { stdout, code = 0 }: { stdout: string; code?: number } = await run(process.execPath, vitest, {
    cwd: root,
    env,
  }).catch((error) => error);
  return { stdout, code, passed: results().passed() };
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
  expect((await runFiles(files, ["-t", "a"])).passed).toEqual([]);
  expect((await runFiles(files)).passed).toEqual(["some.test.mjs"]);
});

test("a slice does not load a file after minute 60, which neither fails nor passes", async () => {
  const files = { late: "(await import('node:fs')).writeFileSync('.git/loaded', ''); test('a', () => {})" };
  expect(await runFiles(files, [], 61)).toMatchObject({ code: 0, passed: [] });
  expect(existsSync(join(root, ".git/loaded"))).toBe(false);
  expect(await runFiles(files, [], 50)).toMatchObject({ code: 0, passed: ["late.test.mjs"] });
});

const PROJECT = {
  "src/main.ts": "",
  "docs/guides/run.md": "",
  "docs/guides/other.md": "",
  "test/support/helper.ts": 'import "./inner.ts"; // See docs/guides/other.md',
  "test/support/inner.ts": 'import "../suites/workers.ts";',
  "test/suites/workers.ts": "import.meta.dirname",
  "test/support/thorough.ts": "",
  "test/logs/v1/segment": "",
  "test/x/imports.test.ts": 'import "../support/helper.ts"; import "../support/thorough.ts";',
  "test/x/manual.test.ts": 'read(join(ROOT, "docs", "guides", "run.md"));',
  "test/y/fixtures.test.ts": `open(join(import.meta.dirname, \`../logs/v\${format}\`));`,
  "test/y/expected.txt": "",
  "test/z/pages.test.ts": 'globSync("docs/**/*.md");',
};
const IDS = Object.keys(PROJECT).filter((path) => path.endsWith(".test.ts"));

async function passAll(): Promise<void> {
  await write(PROJECT);
  const before = results();
  for (const id of IDS) before.record({ id, passed: true, seconds: 1, tests: 1 });
}

function voided(env = {}): string {
  const passed = results(env).passed();
  return IDS.flatMap((id) => (passed.includes(id) ? [] : id.replace(/.*\/|\..*/g, ""))).join(" ");
}

test.each([
  ["README.md", ""],
  ["test/x/new.test.ts", ""],
  ["test/suites/durations.json", ""],
  ["test/x/manual.test.ts", "manual"],
  ["docs/guides/other.md", "pages"],
  ["docs/guides/run.md", "manual pages"],
  ["test/support/inner.ts", "imports"],
  ["test/y/expected.txt", "fixtures"],
  ["test/logs/v2/segment", "fixtures"],
  ["src/new.ts", "imports manual fixtures pages"],
  ["package-lock.json", "imports manual fixtures pages"],
])("a change of %s voids the results of [%s]", async (path, expected) => {
  await passAll();
  await write({ [path]: "changed" });
  expect(voided()).toBe(expected);
});

test("the seed voids all results, and the full suite those of the tests that it extends", async () => {
  await passAll();
  expect(voided({ TEPUI_SEED: "2" })).toBe("imports manual fixtures pages");
  expect(voided({ TEPUI_THOROUGH: "1" })).toBe("imports");
});

test("the last result counts, and the duration of the last pass outlasts an edit", async () => {
  await passAll();
  results().record({ id: "test/x/manual.test.ts", passed: true, seconds: 7, tests: 1 });
  results().record({ id: "test/x/manual.test.ts", passed: false, seconds: 99, tests: 0 });
  expect(voided()).toBe("manual");
  await write({ "src/main.ts": "changed" });
  expect(measuredDurations(cache())).toMatchObject({
    "test/x/manual.test.ts": 7,
    "test/x/imports.test.ts": 1,
  });
});

test("a deleted test file has no result", async () => {
  await passAll();
  await rm(join(root, "test/x/manual.test.ts"));
  expect(voided()).toBe("manual");
});
