// The HTTP reference covers exactly the routes. A static check compares the generated pages with the code.
import { expect, test } from "vitest";
import { ok } from "../../../scripts/docs/http/operation.ts";
import { documentedGroups } from "../../../scripts/docs/http/servers.ts";

test("a route without documentation is an error", () => {
  const routes = new Map([["GET /new", { permissions: [], responses: {} }]]);
  expect(() => documentedGroups(routes, [])).toThrow("GET /new");
});

test("documentation without a route is an error", () => {
  expect(() => documentedGroups(new Map(), [["Title", "", { "GET /old": ok("Get") }]])).toThrow("GET /old");
});
