// Limits on a single input: each parser accepts a value at the limit, and rejects one above it with an error that names
// the limit.
import { expect, test } from "vitest";
import { findLimit } from "../../../scripts/limits.ts";
import { parseResources } from "../../../src/allocator/resources/text.ts";
import { constraintsFromWire } from "../../../src/api/convert/constraints.ts";
import { validateSchedulerCall } from "../../../src/api/scheduler/validate.ts";
import { parseStoreChange } from "../../../src/api/store/request.ts";
import { parseJob } from "../../../src/frameworks/jobs/definitions/parse.ts";
import { DEFAULT_REGEX_LIMITS } from "../../../src/placement/constraints/regex.ts";
import { Cluster, scalars } from "../state/support/cluster.ts";

const RESERVED = { name: "", type: "SCALAR", reservations: [{ type: "DYNAMIC", role: "dev" }] };

function times<Item>(count: number, make: (i: number) => Item): Item[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

function constraints(count: number, predicate: object) {
  const attribute_constraints = times(count, () => ({ selector: { attribute_name: "a" }, predicate }));
  return constraintsFromWire(
    { role_constraints: { dev: { groups: [{ attribute_constraints }] } } },
    DEFAULT_REGEX_LIMITS,
  );
}

/** Reserves one CPU as an operator, on an agent with `resourceCount` distinct resources. */
function reserve(resourceCount: number, metaCharacters: number) {
  const cluster = new Cluster();
  const others = Object.fromEntries(times(resourceCount - 1, (i) => [`r${i}`, 1]));
  const agentId = cluster.agent(scalars({ cpus: 2, ...others }));
  const meta = JSON.stringify(RESERVED).padEnd(metaCharacters);
  const resources = scalars({ cpus: 1 }).map((resource) => ({ ...resource, meta }));
  const operation = {
    kind: "convert",
    type: "RESERVE",
    operationId: null,
    resources,
    source: null,
    invalid: null,
  } as const;
  return cluster.try({ kind: "operate", agentId, operation }).decision;
}

const CASES: readonly [name: string, module: string, read: (amount: number) => unknown, sign?: string][] = [
  ["NAME_CHARACTERS_MAX", "allocator", (count) => parseResources(`${"n".repeat(count)}:1`)],
  ["TEXT_CHARACTERS_MAX", "allocator", (count) => parseResources("cpus:1".padEnd(count))],
  ["RANGE_END_MAX", "allocator", (end) => parseResources(`ports:[1-${end}]`)],
  ["SET_ITEMS_COUNT_MAX", "allocator", (count) => parseResources(`s:{${times(count, (i) => `i${i}`)}}`)],
  ["CONSTRAINTS_COUNT_MAX", "placement/constraints", (count) => constraints(count, { exists: {} })],
  // The message is RE2's, as in Mesos.
  [
    "REGEX_CHARACTERS_MAX",
    "placement/constraints",
    (count) => constraints(1, { text_matches: { regex: `[${"a".repeat(count - 2)}]` } }),
    "pattern too large",
  ],
  [
    "STORE_KEY_CHARACTERS_MAX",
    "state",
    (count) => parseStoreChange(JSON.stringify({ put: { ["k".repeat(count)]: "" } })),
  ],
  [
    "RECONCILED_OPERATIONS_MAX",
    "state",
    (count) => {
      const operations = times(count, (i) => ({ operation_id: { value: `o${i}` } }));
      return validateSchedulerCall({
        type: "RECONCILE_OPERATIONS",
        framework_id: { value: "f" },
        reconcile_operations: { operations },
      });
    },
  ],
  [
    "RUN_TASKS_MAX",
    "frameworks/jobs/core",
    (instances) => parseJob({ id: "j", run: { cmd: "true", cpus: 1, mem: 32, disk: 0, instances } }),
    "/instances",
  ],
  ["META_CHARACTERS_MAX", "state", (count) => reserve(1, count)],
  ["AGENT_RESOURCES_MAX", "state", (count) => reserve(count - 1, 0)],
];

test.each(CASES)("%s", async (name, module, read, rejectionText = `(${name})`) => {
  const limit = await findLimit(module, name);
  const atLimit = (read(limit) ?? {}) as { ok?: boolean; kind?: string };
  expect([atLimit.ok, atLimit.kind]).not.toContain(false);
  expect(atLimit.kind).not.toBe("rejected");
  expect(JSON.stringify(atLimit)).not.toContain(rejectionText);
  expect(JSON.stringify(read(limit + 1))).toContain(rejectionText);
});
