// The generated reference pages must match the code.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ok } from "../../../scripts/docs/http/operation.ts";
import { documentedGroups } from "../../../scripts/docs/http/servers.ts";
import { generatedFiles, REFERENCE_DIR } from "../../../scripts/docs/main.ts";

test("the generated reference is up to date", { timeout: 300_000 }, async () => {
  const stale = Object.entries(await generatedFiles())
    .filter(([name, content]) => readFileSync(join(REFERENCE_DIR, name), "utf8") !== content)
    .map(([name]) => name);
  expect(stale, "run `npm run docs`").toEqual([]);
});

test("a route without documentation is an error", () => {
  const routes = new Map([["GET /new", { permissions: [], responses: {} }]]);
  expect(() => documentedGroups(routes, [])).toThrow("GET /new");
});

test("documentation without a route is an error", () => {
  expect(() => documentedGroups(new Map(), [["Title", "", { "GET /old": ok("Get") }]])).toThrow("GET /old");
});
