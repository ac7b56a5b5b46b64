// Which finished submissions are deleted.
import { expect, test } from "vitest";
import { removableRuns } from "../../../../src/frameworks/jobs/core/history.ts";
import {
  FINISHED_SUBMISSION_MS_MAX,
  FINISHED_SUBMISSIONS_MAX,
  FULL_STORE_RESULT_MS_MIN,
  RESULT_MS_MIN,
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

test("a full history displaces only its own owner's oldest submission, and only after RESULT_MS_MIN", () => {
  const state = restored(Array.from({ length: FINISHED_SUBMISSIONS_MAX }, (_, at) => run(`r${at}`, at)));
  const add = (added: Run) => {
    state.runs.set(added.id, { run: added } as never);
    addToHistory(state, added);
    return [-1, 0, 5_000].map((ms) => expiredSubmissions(state, RESULT_MS_MIN + ms));
  };
  expect(add(run("lees", 0, { createdBy: "lee" }))).toEqual([[], [], []]);
  expect(add(run("next", 2_000))).toEqual([[], ["r0"], ["r0"]]);
});

test("an owner's history goes with its last submission", () => {
  const state = restored([run("a", 1), run("b", 2)]);
  removeFromHistory(state, run("a", 1));
  removeFromHistory(state, run("b", 2, { createdBy: "lee" }));
  expect([...state.finishedSubmissions]).toEqual([["kim", new Set(["b"])]]);
  removeFromHistory(state, run("b", 2));
  expect(state.finishedSubmissions.size).toBe(0);
});

test("a crowded namespace gives up its runs after FULL_STORE_RESULT_MS_MIN, but not a job's latest success and failure", () => {
  const ofJob = ["failed", "succeeded", "succeeded"].map((outcome, at) =>
    run(`j${at}`, 0, { jobId: "lab.j", isSubmission: undefined, end: { at: 0, outcome } }),
  );
  const state = {
    ...restored([run("own", 0, { jobId: "lab.a" }), run("other", 0, { jobId: "shop.a" }), ...ofJob]),
    runsByJob: new Map([["lab.j", new Set(["j0", "j1", "j2"])]]),
  };
  const removableAt = (ms: number) =>
    removableRuns(state, (name) => name === "lab", FULL_STORE_RESULT_MS_MIN + ms).map(({ id }) => id);
  expect([-1, 0].map(removableAt)).toEqual([[], ["j1", "own"]]);
});
