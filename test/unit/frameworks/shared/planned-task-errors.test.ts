// A dry run's question about a task is refused if a field is invalid.
import { expect, test } from "vitest";
import { parsePlannedTask } from "../../../../src/frameworks/shared/placement/planned-task.ts";

test.each([
  [{ role: "a b" }, /is not a role/],
  [{ resources: { ports: 1 } }, /cannot have ports/],
  [{ resources: { cpus: -1 } }, /min/],
  [{ count: 0 }, /min/],
  [{ ports: [65_536] }, /max/],
  [{ constraints: [[{ agent: "zone", matches: "(" }]] }, /is invalid or too complex/],
  [{ constraints: [[{ agent: "region" }]] }, /needs one subject and one test/],
  [{ constraints: [[{ agent: "hostname", attribute: "rack" }]] }, /needs one subject and one test/],
])("%j", (fields, error) => {
  expect(parsePlannedTask(JSON.stringify({ resources: {}, ...fields }))).toEqual({
    ok: false,
    error: expect.stringMatching(error),
  });
});
