// Which finished submissions are deleted.
import { expect, test } from "vitest";
import {
  FINISHED_SUBMISSION_MS_MAX,
  FINISHED_SUBMISSIONS_MAX,
} from "../../../../src/frameworks/jobs/core/limits.ts";
import type { JobsState, Run } from "../../../../src/frameworks/jobs/core/model.ts";
import {
  addToHistory,
  expiredSubmissions,
  removeFromHistory,
  restoreHistory,
} from "../../../../src/frameworks/jobs/core/submissions/retention.ts";

const run = (id: string, at: number, more = {}) =>
  ({ id, createdBy: "kim", createdAt: 1, isSubmission: true, end: { at }, ...more }) as unknown as Run;

function restored(runs: Run[]): JobsState {
  const state = {
    finishedSubmissions: new Map(),
    runs: new Map(runs.map((each) => [each.id, { run: each }])),
  } as never;
  restoreHistory(state, runs);
  return state;
}

test("submissions expire in the order of their ends, and active ones and other runs never do", () => {
  const others = [run("active", 0, { end: undefined }), run("scheduled", 0, { isSubmission: undefined })];
  const state = restored([run("late", 30), run("early", 10), run("skewed", 90, { skewMs: 70 }), ...others]);
  const expiredAt = (ms: number) => expiredSubmissions(state, FINISHED_SUBMISSION_MS_MAX + ms);
  expect([9, 10, 30].map(expiredAt)).toEqual([[], ["early"], ["early", "skewed", "late"]]);
  state.runs.clear();
  expect(expiredAt(30)).toEqual([]);
});

test("a full history displaces only its own owner's oldest submission", () => {
  const state = restored(Array.from({ length: FINISHED_SUBMISSIONS_MAX }, (_, at) => run(`r${at}`, at)));
  expect(addToHistory(state, run("lees", 0, { createdBy: "lee" }))).toEqual([]);
  expect(addToHistory(state, run("next", 0))).toEqual(["r0"]);
});

test("an owner's history goes with its last submission", () => {
  const state = restored([run("a", 1), run("b", 2)]);
  removeFromHistory(state, run("a", 1));
  removeFromHistory(state, run("b", 2, { createdBy: "lee" }));
  expect([...state.finishedSubmissions]).toEqual([["kim", new Set(["b"])]]);
  removeFromHistory(state, run("b", 2));
  expect(state.finishedSubmissions.size).toBe(0);
});
