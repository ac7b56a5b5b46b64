// What a program loads that speaks HTTP.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";

test("the SDK and the server's side of HTTP do not load a browser's networking", () => {
  const modules = ["frameworks/sdk/index.ts", "contract/http-server.ts", "cli/client/agent-calls.ts"];
  const paths = modules.map((name) => join(import.meta.dirname, "../../../src", name));
  const script = `Promise.all(${JSON.stringify(paths)}.map((path) => import(path))).then(() =>
    console.log(process.moduleLoadList.filter((name) => name.includes("undici")).join()))`;
  const words = ["--disable-warning=ExperimentalWarning", "-e", script];
  expect(execFileSync(process.execPath, words, { encoding: "utf8" })).toBe("\n");
});
