import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { readsFormat, UNNUMBERED_RELEASE } from "../../../src/contract/calls/upgrade.ts";
import { buildVersion, packageVersion } from "../../../src/host/version.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";

test("the version tells which log formats a release reads", () => {
  expect(readsFormat(buildVersion(), FORMAT_VERSION)).toBe(true);
  expect(readsFormat(buildVersion(), FORMAT_VERSION + 1)).toBe(false);
  for (const version of [UNNUMBERED_RELEASE, "unknown", null])
    expect(readsFormat(version, FORMAT_VERSION)).toBe(false);
});

test.each(["sdk", "create-tepui"])("the package %s has the release's version", (name) => {
  const manifest = readFileSync(new URL(`../../../packages/${name}/package.json`, import.meta.url), "utf8");
  expect(JSON.parse(manifest).version).toBe(packageVersion());
});
