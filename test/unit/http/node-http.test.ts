// The modules that Tepui's HTTP code loads.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";

test("the SDK and the HTTP server do not load undici", () => {
  const paths = [
    join(import.meta.dirname, "../../../src/frameworks/sdk/index.ts"),
    join(import.meta.dirname, "../../../src/http/server.ts"),
    join(import.meta.dirname, "../../../src/frameworks/sdk/agent/calls.ts"),
  ];
  const script = `Promise.all(${JSON.stringify(paths)}.map((path) => import(path))).then(() =>
    console.log(process.moduleLoadList.filter((name) => name.includes("undici")).join()))`;
  const args = ["--disable-warning=ExperimentalWarning", "-e", script];
  expect(execFileSync(process.execPath, args, { encoding: "utf8" })).toBe("\n");
});
