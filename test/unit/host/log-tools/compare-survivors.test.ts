// `tepui recover --compare` never accepts or recommends a log that lacks acknowledged writes.
import { expect, test } from "vitest";
import { type Candidate, describeRecoveryLoss } from "../../../../src/host/log-tools/compare-survivors.ts";
import { asIndex, asTerm } from "../../../../src/kernel/ids.ts";

function copy(dataDirectory: string, terms: readonly number[], committed: number): Candidate {
  const termStarts = terms.map((term, i) => ({ index: asIndex(i + 1), term: asTerm(term) }));
  const last = { lastIndex: asIndex(terms.length), lastTerm: asTerm(terms.at(-1) ?? 0) };
  return { dataDirectory, log: { ...last, committedIndex: asIndex(committed), termStarts } };
}

const restored = copy("restored", [1, 1, 1, 1, 1, 1], 2);
const lagging = copy("lagging", [1, 1, 2], 2);
const current = copy("current", [1, 1, 2, 2], 3);

test("rejects the longest log if its tail was never committed", () => {
  expect(describeRecoveryLoss(restored, [lagging, current])).toContain("Recover from current,");
});

test("rejects a lagging log even if the commit index on disk does not show the lag", () => {
  expect(describeRecoveryLoss(lagging, [current])).toContain("Recover from current,");
});

test("accepts the most up-to-date log", () => {
  expect(describeRecoveryLoss(current, [restored, lagging, current])).toBeNull();
});

test("recommends no log if each has committed entries that the other lacks", () => {
  const holder = copy("holder", [1, 1, 1], 3);
  expect(describeRecoveryLoss(holder, [current])).toContain("None of these directories");
  expect(describeRecoveryLoss(current, [holder])).toContain("None of these directories");
});
