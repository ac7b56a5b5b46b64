// The store checks of `npm run chaos` notice each kind of violation.
import { expect, test } from "vitest";
import type { StoreReport } from "../../netns/client-report.ts";
import { checkStore } from "../../netns/store-checks.ts";

const entry = (value: string, version: number) => ({ key: "a", value, version });
const changed = (value: string, revision: number) =>
  ({ kind: "changed", revision, put: [entry(value, revision)], deleted: [] }) as const;

const GOOD: StoreReport = {
  operations: [],
  writes: [
    { value: "x", outcome: 1 },
    { value: "y", outcome: 2, expected: 1 },
    { value: "z", outcome: "rejected", expected: 1 },
  ],
  events: [changed("x", 1), changed("y", 2)],
  listing: { revision: 2, entries: [entry("y", 2)] },
  retries: 0,
};

test("a correct history passes", () => {
  expect(checkStore([GOOD, GOOD])).toBe(2);
});

test.each<[string, Partial<StoreReport>]>([
  ["x was applied twice", { events: [...GOOD.events, changed("x", 3)] }],
  ["z was reported wrongly", { events: [...GOOD.events, changed("z", 3)] }],
  ["w was reported wrongly", { writes: [{ value: "w", outcome: 3 }] }],
  ["y replaced another version", { writes: [{ value: "y", outcome: "unknown", expected: 0 }] }],
  ["two watches differ", { events: [changed("y", 2)] }],
  ["out of order", { events: [...GOOD.events, changed("y", 2)] }],
  ["does not add up", { events: [changed("x", 1)] }],
  ["started again", { events: [{ kind: "listing", ...GOOD.listing }] }],
])("%s", (message, overrides) => {
  expect(() => checkStore([GOOD, { ...GOOD, ...overrides }])).toThrow(message);
});
