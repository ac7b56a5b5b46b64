// A question selects agents that share a host by their names.
// Guards: nothing.
import { expect, test } from "vitest";
import { resolveAgents } from "../../../src/whatif/agent-changes.ts";

const named = (name: string) => ({ spec: { hostname: "host", attributes: { "tepui.name": name } } });
const state = {
  agents: new Map([
    ["S0", named("a1")],
    ["S1", named("a2")],
  ]),
} as never;

test.each([
  ["a1", ["S0"]],
  [" A2 ", ["S1"]],
  ["Agent = a1", ["S0"]],
  ["host", ["S0", "S1"]],
  ["hostname=HOST", ["S0", "S1"]],
])("'%s' selects %j, and the report keeps the hostnames", (selector, ids) => {
  const question = { without: [selector], addAgents: [{ like: selector, count: 1 }] };
  const { added, removed } = resolveAgents(state, [], question);
  expect([...removed]).toEqual(ids.map((id) => [id, "host"]));
  expect(added).toEqual([{ hostname: "host-copy1", originals: ids }]);
});

test("the error for an unknown agent lists the names", () => {
  expect(() => resolveAgents(state, [], { without: ["a3"] })).toThrow("known values: a1, a2, host");
});
