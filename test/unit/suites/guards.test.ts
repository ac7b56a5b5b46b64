// CI runs every test that guards data or access.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { SHARING_FILES } from "../../shared/files.ts";
import { guardsNothing, guardViolations } from "../../suites/guards.ts";
import { filesOf } from "../../suites/parts.ts";
import { ROOT } from "../../suites/recorded-durations.ts";
import { realBackendFiles } from "../../suites/shards.ts";

/** These files name the ways to leave a case out. old-version.ts only repeats cases from older releases. */
const EXEMPT = /^test\/((unit\/)?suites\/|support\/(thorough|old-version)\.ts)/;
const SOURCES = new Map(
  globSync("{test,simulations}/**/*.ts", { cwd: ROOT })
    .filter((path) => !EXEMPT.test(path))
    .map((path) => [path, readFileSync(join(ROOT, path), "utf8")]),
);
const FIXED = new Set([...filesOf("quick"), ...filesOf("main")]);
const ON_REAL_BACKEND = realBackendFiles();

function isFixed(path: string): boolean {
  if (SHARING_FILES.includes(path)) return FIXED.has("test/shared/all.test.ts");
  return FIXED.has(path) && (!ON_REAL_BACKEND.includes(path) || FIXED.has(`${path}#real`));
}

function violations(source: string, isInCi: boolean, path = "a.test.ts"): string {
  const fixed = ["fixed.test.ts", ...(isInCi ? [path] : [])];
  return guardViolations(new Map([[path, source]]), (each) => fixed.includes(each)).join("\n");
}

test("the fixed part of CI has every guard, with all its cases", () => {
  expect(guardViolations(SOURCES, isFixed)).toEqual([]);
});

test.each([
  "test/docker/restore.test.ts",
  "test/kubernetes/restore.test.ts",
  "test/kubernetes/network-policy.test.ts",
  "test/system/namespaces/reuse.test.ts",
  "test/system/network/encryption.test.ts",
  "test/system/replication/recover.test.ts",
  "test/system/security/oidc-login.test.ts",
  "test/system/security/rotation.test.ts",
  "test/system/volumes/ceph/backups.test.ts",
  "test/unit/log/archive.test.ts",
])("%s is a guard, and the check fails without it", (path) => {
  const only = new Map([[path, SOURCES.get(path) ?? ""]]);
  expect(isFixed(path)).toBe(true);
  expect(guardViolations(only, () => false)).toEqual([
    `${path}: it is a guard, but is outside the fixed part of CI`,
  ]);
});

test("only an exact declaration lets a file leave the fixed part", () => {
  expect(violations("// Guards: nothing.\n", false)).toBe("");
  expect(violations("", true)).toBe("");
  expect(violations("", false)).toContain("lacks the line");
  for (const wrong of [
    "// Guards: Nothing\n",
    "// Guards data.\n",
    "// Guards: nothing.\n// Guards: data.\n",
  ]) {
    expect(guardsNothing(wrong)).toBe(false);
    expect(violations(wrong, true)).toMatch(/not one of the declarations|several declarations/);
  }
});

test("a file may rely only on a file of the fixed part", () => {
  expect(violations("// Guards: nothing beyond fixed.test.ts.\n", false)).toBe("");
  expect(violations("// Guards: nothing beyond moved.test.ts.\n", false)).toContain(
    "relies on moved.test.ts",
  );
});

test.each([
  "  skip(!IS_THOROUGH);",
  "  skip();",
  'test.runIf(process.env.TEPUI_THOROUGH === "1")("a", run);',
  'test.skipIf(process.env.CI)("a", run);',
  'test.skip("a", run);',
  'describe.concurrent.only("a", run);',
])("a case that is left out needs a reason, in a guard and in a helper: %s", (line) => {
  expect(violations(`// Guards: data.\n${line}`, true)).toContain("line 2 leaves a case out of CI");
  expect(violations(line, false, "cases.ts")).toContain("line 1 leaves a case out of CI");
  expect(violations(`// Guards: data.\n  // Not in CI: it checks messages.\n${line}`, true)).toBe("");
  expect(violations(`// Guards: nothing.\n${line}`, false)).toBe("");
});
