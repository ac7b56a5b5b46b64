import { expect, test } from "vitest";
import { parsePermissionQuery, QUERY_EXAMPLES } from "../../../src/access/permission-query.ts";

test.each([
  ["kill task web", { permission: "kill_nested_containers", objectKind: "task", name: "web" }],
  ["Kill Tasks", { permission: "kill_nested_containers", objectKind: "task", name: null }],
  ["set quota eng/ads", { permission: "update_quotas", objectKind: "role", name: "eng/ads" }],
  ["drain agent a1", { permission: "drain_agents", objectKind: "none", name: "a1" }],
  ["update-weights eng", { permission: "update_weights", objectKind: "role", name: "eng" }],
  ["run_tasks root", { permission: "run_tasks", objectKind: "user", name: "root" }],
  ["dance", null],
  ["kill time", null],
])("parses %s", (text, query) => {
  expect(parsePermissionQuery(text.split(" "))).toEqual(query);
});

test("parses every example query", () => {
  expect(QUERY_EXAMPLES.map((text) => parsePermissionQuery(text.split(" "))).includes(null)).toBe(false);
});
