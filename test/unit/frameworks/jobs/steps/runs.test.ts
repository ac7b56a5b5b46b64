// Single steps in the life of a run: its creation, its stop, its end, a retry, and its removal from the history.
import { describe, expect, test } from "vitest";
import {
  expiredRuns,
  removedRunReason,
  surplusRuns,
} from "../../../../../src/frameworks/jobs/core/history.ts";
import { NO_DEADLINE } from "../../../../../src/frameworks/jobs/core/launch-deadline.ts";
import {
  CLOCK_AHEAD_MS_MAX,
  FINISHED_RUNS_MAX,
  FINISHED_SUBMISSION_MS_MAX,
  HISTORY_CHECK_MS,
  LARGE_JOB_RUNS,
  RESULT_MS_MIN,
} from "../../../../../src/frameworks/jobs/core/limits.ts";
import type { Job, Run, RunState, Task } from "../../../../../src/frameworks/jobs/core/model.ts";
import { retryRun } from "../../../../../src/frameworks/jobs/core/retry.ts";
import {
  activeRuns,
  addRun,
  createRun,
  deleteRun,
  endingReason,
  failedBy,
  finishAttempt,
  handleLaunchTimeout,
  isEnding,
  launchableCount,
  refreshWantedRoles,
  startDependents,
  stopRun,
} from "../../../../../src/frameworks/jobs/core/runs.ts";
import { NO_PROGRESS, newState, type Step, setTask } from "../../../../../src/frameworks/jobs/core/step.ts";
import { watchPredecessors } from "../../../../../src/frameworks/jobs/core/submissions/predecessors.ts";
import { createCalendar } from "../../../../../src/frameworks/jobs/schedule/calendar.ts";
import { NO_NAMESPACES } from "../../../../../src/frameworks/shared/definitions/namespaces.ts";
import { seededRandom } from "../../../../../src/kernel/random.ts";
import { err } from "../../../../../src/kernel/result.ts";
import { job, START_MS as NOW } from "../world.ts";

const REQUEST = { cause: { kind: "request" } } as const;
const SCHEDULED = { cause: { kind: "dependencies" } } as const;
const [STOPPED, BY_USER] = [{ outcome: "stopped" }, { cause: "user" }] as const;
const calendar = createCalendar();
const taskOf = (index: number, phase: string, more = {}) =>
  ({ index, phase, attempt: 1, failures: 2, lost: 3, state: "TASK_FAILED", agentId: "p", ...more }) as Task;

/** The job `j` exists. */
function setUp(work: object = {}) {
  const [state, store] = [newState(), { isFull: false, displaced: [] as string[], created: 0 }];
  const room = {
    namespaces: NO_NAMESPACES,
    isFull: () => store.isFull,
    allowsOverlap: () => !store.isFull,
    onCreated: () => store.created++,
    onFinished: () => store.displaced,
  };
  const ports = { calendar, random: seededRandom(1) };
  const step = {
    state,
    room,
    ports,
    nowMs: NOW,
    wallMs: NOW,
    user: "kim",
    writes: [],
    actions: [],
  } as unknown as Step;
  function define(id: string, fields: Parameters<typeof job>[1] = {}): Job {
    const defined = { definition: job(id, fields), progress: { ...NO_PROGRESS, createdBy: "lee" } };
    state.jobs.set(id, defined);
    for (const each of fields.dependencies ?? [])
      state.dependents.set(each.id, (state.dependents.get(each.id) ?? new Set()).add(id));
    return defined;
  }
  const own = define("j", { run: work });
  /** The phases are those of its tasks. */
  function add(id: string, fields: Partial<Run> = {}, ...phases: string[]): RunState {
    const usual = {
      id,
      jobId: "j",
      work: own.definition.run,
      createdAt: NOW - 5,
      launchBy: NO_DEADLINE,
      ...REQUEST,
    };
    const runState = addRun(state, { ...usual, ...fields });
    for (const [index, phase] of phases.entries()) setTask(runState, taskOf(index, phase), NOW);
    return runState;
  }
  const written = () =>
    step.writes
      .splice(0)
      .map(({ kind, value }) => (value === undefined ? `no ${kind}` : kind))
      .join();
  const setTime = (ms: number) => Object.assign(step, { nowMs: NOW + ms, wallMs: NOW + ms });
  const end = (runState: RunState, phase = "succeeded") => finishAttempt(step, runState, taskOf(0, phase));
  const progress = (id = "j") => state.jobs.get(id)?.progress;
  return { step, state, store, own, define, add, written, setTime, end, progress };
}

describe("a new run", () => {
  test("is stored, waits for offers of its role, and belongs to its requester or else to the job's creator", () => {
    const { step, state, store, own, written } = setUp({ role: "lab", maxLaunchDelay: 2 });
    state.offerControl.addRole("lab");
    const run = createRun(step, own, REQUEST);
    const names = {
      id: expect.stringMatching(/^20260301000000[0-9A-Za-z]{5}$/),
      jobId: "j",
      createdBy: "kim",
    };
    expect(run).toStrictEqual({
      ...names,
      work: own.definition.run,
      createdAt: NOW,
      launchBy: NOW + 2_000,
      ...REQUEST,
    });
    expect([
      written(),
      store.created,
      [...state.waiting],
      [...state.wantedRoles],
      state.offerControl.isRequested("lab"),
    ]).toEqual(["run", 1, [run.id], ["lab"], true]);
    expect(state.alarms).toEqual([{ at: NOW + 2_000, kind: "launch-deadline", runId: run.id }]);
    state.wantedRoles.add("old");
    refreshWantedRoles(state);
    expect([[...state.wantedRoles], createRun(step, own, SCHEDULED).createdBy]).toEqual([["lab"], "lee"]);
    expect(createRun(step, { ...own, progress: NO_PROGRESS }, SCHEDULED)).not.toHaveProperty("createdBy");
  });

  test.each([
    [-1_000, 0],
    [1_000, 1_000],
    [CLOCK_AHEAD_MS_MAX - 1_000, CLOCK_AHEAD_MS_MAX - 1_000],
    [CLOCK_AHEAD_MS_MAX, 0],
  ])("after a run from %i ms ahead has an id from %i ms ahead", (lastMs, ms) => {
    const { step, own, add } = setUp();
    add(`${calendar.formatTimestamp(NOW + lastMs)}aaaaa`);
    add("0");
    expect(createRun(step, own, REQUEST).id.slice(0, -5)).toBe(calendar.formatTimestamp(NOW + ms));
  });

  test("takes no id that is in use, and takes the recorded one in a replay", () => {
    const { step, own } = setUp();
    const create = (ports: object) =>
      createRun({ ...step, ports: { ...step.ports, ...ports } }, own, REQUEST).id;
    expect(create({ random: seededRandom(2) })).not.toBe(create({ random: seededRandom(2) }));
    expect(create({ recordedRunId: () => "recorded" })).toBe("recorded");
  });

  test("waits for the runs that it replaces", () => {
    const { step, state, own, add, end } = setUp();
    const [first, second] = [add("a", {}, "live"), add("b", {}, "live")];
    add("ended", { replaces: ["a"], end: { ...STOPPED, at: NOW } });
    const { id } = createRun(step, own, { ...SCHEDULED, replaces: ["a", "b", "deleted"] });
    end(first);
    expect([[...state.waiting], [...state.replacements], activeRuns(state, "j").length]).toEqual([
      [],
      [["j", new Set([id])]],
      2,
    ]);
    end(second);
    expect([...state.waiting]).toEqual([id]);
    end(state.runs.get(id) as RunState);
    expect([state.replacements.size, activeRuns(state, "other")]).toEqual([0, []]);
  });

  test("that nobody has requested waits for an earlier writer of its volume", () => {
    const { step, define } = setUp();
    const writer = define("db", {
      labels: { TEPUI_SHARED_VOLUMES: "false" },
      run: { volumes: [{ name: "data", containerPath: "d", mode: "RW" }] } as never,
    });
    const [first, second] = [createRun(step, writer, REQUEST), createRun(step, writer, REQUEST)];
    expect([second.replaces, createRun(step, writer, SCHEDULED).replaces]).toEqual([
      undefined,
      [first.id, second.id],
    ]);
  });
});

test.each<[object, string[], number, boolean]>([
  [{}, [], 3, false],
  [{}, ["live", "waiting"], 2, false],
  [{ parallel: 2 }, ["live", "waiting"], 1, false],
  [{}, ["succeeded", "failed", "live"], 0, false],
  [{ gang: true }, [], 3, false],
  [{ gang: true }, ["live", "live", "succeeded"], 0, false],
  [{ gang: true }, ["live", "waiting", "succeeded"], 0, true],
  [{ gang: true }, ["waiting", "waiting", "succeeded"], 3, true],
  [{ gang: true }, ["succeeded", "succeeded", "succeeded"], 0, false],
])(
  "a run of three with %j and the tasks %j may launch %i, and must end its tasks: %s",
  (work, phases, count, ends) => {
    const runState = setUp({ instances: 3, ...work }).add("r", {}, ...phases);
    expect([launchableCount(runState), isEnding(runState)]).toEqual([count, ends]);
  },
);

describe("a stop", () => {
  test("kills the live tasks once, and the run ends after them", () => {
    const { step, state, add, written, end, progress } = setUp({ instances: 4 });
    const runState = add("r", {}, "live", "waiting", "failed");
    state.waiting.put(runState.run);
    expect(endingReason(runState)).toEqual({ cause: "gang-member-ended" });
    stopRun(step, runState, STOPPED, BY_USER);
    stopRun(step, runState, { outcome: "failed" }, { cause: "update" });
    expect(step.actions).toEqual([{ kind: "kill", taskId: "j_r.0.1", agentId: "p", reason: BY_USER }]);
    expect([written(), state.waiting.size, isEnding(runState), endingReason(runState)]).toEqual([
      "run",
      0,
      true,
      BY_USER,
    ]);
    end(runState, "stopped");
    expect([runState.run.end, progress()]).toMatchObject([
      { ...STOPPED, at: NOW },
      { failureCount: 1, stoppedCount: 1, lastFailureAt: NOW },
    ]);
    expect(endingReason(add("older", { stopping: STOPPED }))).toEqual({ cause: "framework" });
  });

  test("ends a run without tasks at once, and changes nothing in one that has ended", () => {
    const { step, add, written, end } = setUp();
    const [idle, ended] = [add("a"), add("b", { end: { outcome: "failed", at: 1 } })];
    stopRun(step, ended, STOPPED, BY_USER);
    end(ended);
    expect([written(), ended.run.end?.at]).toEqual(["task", 1]);
    stopRun(step, idle, STOPPED, BY_USER);
    expect(written()).toBe("run,run,progress");
  });

  test.each<[Partial<Run>, string[], number | undefined, string | number]>([
    [{}, [], 2, "no task could be launched within 2 s"],
    [{ isSubmission: true }, [], 9, "no task could be launched within 2 s"],
    [
      { replaces: ["gone", "earlier"] },
      [],
      1,
      "no task could be launched within 2 s, because run earlier had not finished",
    ],
    [{}, [], 3, NOW + 3_000],
    [{}, [], undefined, NO_DEADLINE],
    [{}, ["waiting"], 3, NOW + 2_000],
    [{ end: { ...STOPPED, at: 1 } }, [], 3, NOW + 2_000],
    [{ launchBy: NO_DEADLINE }, [], 2, NO_DEADLINE],
  ])(
    "at the launch deadline of %j with the tasks %j, if the job now allows %s s: %s",
    (fields, phases, maxLaunchDelay, expected) => {
      const { step, state, add } = setUp({ maxLaunchDelay });
      add("earlier");
      const runState = add("r", { createdAt: NOW, launchBy: NOW + 2_000, ...fields }, ...phases);
      handleLaunchTimeout(step, runState);
      const failure = {
        end: { outcome: "failed", message: expected, cause: "launch-deadline" },
        kill: { cause: "start-timeout" },
      };
      expect(runState.run).toMatchObject(typeof expected === "string" ? failure : { launchBy: expected });
      expect([
        runState.run.stopping !== undefined,
        state.alarms.some(({ at }) => at === NOW + 3_000),
      ]).toEqual([typeof expected === "string", expected === NOW + 3_000]);
    },
  );
});

describe("the end of a task", () => {
  test("sets a timer for its retry only if that is in the future", () => {
    const { step, state, add } = setUp();
    const runState = add("r", {}, "live");
    const waitingAfter = (ms: number) => {
      finishAttempt(step, runState, taskOf(0, "waiting", { retryAt: NOW + ms }));
      return state.waiting.size;
    };
    expect([[0, 1].map(waitingAfter), state.alarms]).toEqual([
      [1, 0],
      [{ at: NOW + 1, kind: "retry", runId: "r", index: 0 }],
    ]);
  });

  test.each<[string[], string, object, object]>([
    [["live"], "succeeded", { outcome: "succeeded" }, { successCount: 1, lastSuccessAt: NOW }],
    [
      ["live"],
      "failed",
      { outcome: "failed", message: "TASK_FAILED" },
      { failureCount: 1, lastFailureAt: NOW },
    ],
    [
      ["live", "failed", "failed"],
      "succeeded",
      { outcome: "failed", message: "2 of 3 tasks failed; task 1: TASK_FAILED" },
      { failureCount: 1, lastFailureAt: NOW },
    ],
  ])("among %j as %s gives the run its result", (phases, phase, result, counts) => {
    const { add, end, progress } = setUp({ instances: phases.length });
    const runState = add("r", {}, ...phases);
    end(runState, phase);
    expect([runState.run.end, progress()]).toStrictEqual([
      { ...result, at: NOW },
      { ...NO_PROGRESS, createdBy: "lee", ...counts },
    ]);
  });

  test("gives a failed run its message and its cause", () => {
    expect(failedBy(taskOf(0, "failed", { message: "m", cause: "out-of-memory" }), "p: ")).toEqual({
      outcome: "failed",
      message: "p: m",
      cause: "out-of-memory",
    });
    expect(failedBy(undefined, "p")).toStrictEqual({ outcome: "failed", message: "p" });
  });

  test("frees the successors of a success, and has those of a failure reviewed", () => {
    const { state, add, end } = setUp();
    const [a, b, c] = [add("a"), add("b"), add("c")];
    const [first, second] = [add("1", { after: ["a", "b"] }), add("2", { after: ["c", "deleted"] })];
    for (const { run } of [first, second]) watchPredecessors(state, run, NOW);
    state.alarms.length = 0;
    end(a);
    expect([first.run.after, first.run.deferredMs, state.waiting.size]).toEqual([["b"], undefined, 0]);
    end(b);
    end(c, "failed");
    expect([first.run.after, first.run.deferredMs, [...state.waiting]]).toEqual([undefined, 5, ["1"]]);
    expect(state.alarms).toEqual([{ at: NOW, kind: "predecessors", runId: "2" }]);
  });

  test.each<[Partial<Run>, string[]]>([
    [{}, ["submitted", "r"]],
    [{ isSubmission: true }, ["r"]],
    [{ jobId: "deleted" }, ["submitted", "displaced"]],
  ])("of the run %j leaves the runs %j", (fields, ids) => {
    const { state, store, add, end, setTime } = setUp();
    end(add("submitted", { isSubmission: true }));
    store.displaced.push(add("displaced").run.id);
    setTime(FINISHED_SUBMISSION_MS_MAX);
    end(add("r", fields));
    expect([...state.runs.keys()]).toEqual(ids);
  });
});

describe("a dependent job", () => {
  function withDependent(more = {}) {
    const rig = setUp();
    rig.define("d", { dependencies: [{ id: "j" }, { id: "k", ...more }] });
    const succeed = (jobId: string, runId?: string) => {
      startDependents(rig.step, jobId, runId);
      return activeRuns(rig.state, "d").map(
        ({ run }) => `${run.cause.kind} ${run.work.env.TEPUI_PARENT_RUNS}`,
      );
    };
    return { ...rig, succeed, skips: () => rig.progress("d")?.skips?.map(({ reason }) => reason) };
  }

  test("starts when all its parents have succeeded, and learns their latest runs", () => {
    const { succeed, progress, add, end, skips } = withDependent();
    end(add("1"));
    expect([succeed("j", "2"), progress("d")]).toMatchObject([[], { met: ["j"], metRuns: [["j", "2"]] }]);
    expect([succeed("k", "3"), progress("d")]).toMatchObject([
      ["dependencies j=2 k=3"],
      { met: [], metRuns: [] },
    ]);
    expect([succeed("j", "4"), succeed("j"), succeed("k", "5")].at(-1)).toEqual([
      "dependencies j=2 k=3",
      "dependencies k=5",
    ]);
    expect(skips()).toBeUndefined();
    end(add("6"), "failed");
    expect(skips()).toEqual(["dependency-failed"]);
  });

  test("gets no second run in a full store, and none with a disabled dependency", () => {
    const [full, disabled] = [withDependent(), withDependent({ enabled: false })];
    full.store.isFull = true;
    full.state.dependents.get("j")?.add("deleted");
    for (const { succeed } of [full, disabled]) for (const id of "jkjk") succeed(id, "1");
    expect([full, disabled].map(({ state, skips }) => [state.runs.size, skips()])).toEqual([
      [1, ["store-full"]],
      [0, undefined],
    ]);
  });
});

describe("a retry", () => {
  const [FAILED, SUCCEEDED] = [
    { end: { outcome: "failed", at: 1 } },
    { end: { outcome: "succeeded", at: 1 } },
  ] as const;
  const cannot = (reason: string) => ({ kind: "cannot-retry", reason: `run r ${reason}` });

  test.each<[Partial<Run>, string, boolean, object]>([
    [{ id: "other" }, "failed", false, { kind: "run-not-found" }],
    [{ jobId: "deleted", ...FAILED }, "failed", false, { kind: "run-not-found" }],
    [{ stopping: STOPPED }, "failed", false, cannot("has not finished")],
    [{}, "failed", true, cannot("has not finished")],
    [{}, "live", false, cannot("has no failed tasks")],
    [SUCCEEDED, "succeeded", false, cannot("has no failed tasks")],
    [
      { ...FAILED, after: ["x"] },
      "failed",
      false,
      { kind: "conflict", reason: "cannot start after run x, which does not exist" },
    ],
  ])("of %j with a %s task (all: %s) is refused", (fields, phase, all, rejection) => {
    const { step, own, add, written } = setUp();
    add("r", fields, phase);
    expect([retryRun(step, "r", { work: own.definition.run, all }, 0), written()]).toEqual([
      err(rejection),
      "",
    ]);
  });

  test.each<[Partial<Run>, boolean, boolean, number[]]>([
    [{}, false, false, [2, 4]],
    [FAILED, false, false, [2, 3, 4]],
    [FAILED, false, true, [1, 2, 3, 4]],
    [SUCCEEDED, true, false, [1, 2, 3, 4]],
  ])(
    "of %j (all: %s, gang: %s) resets the tasks %j before it stores the run",
    (fields, all, gang, indexes) => {
      const { step, own, add } = setUp({ instances: 5, gang });
      add("r", fields, "live", "succeeded", "failed", "waiting", "stopped");
      retryRun(step, "r", { work: own.definition.run, all }, 0);
      const tasks = indexes.map((index) => ({
        index,
        value: { phase: "waiting", attempt: 1, failures: 0, lost: 0 },
      }));
      expect(step.writes).toMatchObject([
        ...tasks,
        { kind: "run", value: expect.not.objectContaining({ idBase: 0 }) },
      ]);
    },
  );

  test("takes a submission out of the history, with the new work and without its stop", () => {
    const { step, state, own, add } = setUp();
    const work = { ...own.definition.run, mem: 64 };
    const runState = add("r", { jobId: "none", isSubmission: true, launchBy: 1, replaces: ["a"] }, "waiting");
    const { replaces: _, ...before } = runState.run;
    stopRun(step, runState, STOPPED, BY_USER);
    expect(retryRun(step, "r", { work, all: false }, 7)).toEqual({
      ok: true,
      value: { ...before, work, launchBy: NO_DEADLINE, idBase: 7 },
    });
    expect([state.finishedSubmissions.size, [...state.waiting]]).toEqual([0, ["r"]]);
    add("earlier");
    const late = add("late", { ...FAILED, after: ["earlier"] }, "succeeded");
    retryRun(step, "late", { work, all: false }, 0);
    expect([late.run.end?.outcome, state.successors.get("earlier")]).toEqual([
      "succeeded",
      new Set(["late"]),
    ]);
  });
});

describe("the history", () => {
  /** The runs have ended one per millisecond, the first one last. */
  function withHistory(count: number, fields: Partial<Run> = SCHEDULED) {
    const rig = setUp();
    const runs = Array.from(
      { length: count },
      (_, at) => rig.add(`${at}`, { end: { outcome: "succeeded", at: NOW - at }, ...fields }).run,
    );
    return { ...rig, runs };
  }

  test("keeps a job's latest successes and its latest other ends, and requested runs for a day", () => {
    const { step, add, end, state } = withHistory(FINISHED_RUNS_MAX + 2);
    for (let at = 0; at <= FINISHED_RUNS_MAX; at++) add(`active ${at}`, SCHEDULED);
    add("failed", { ...SCHEDULED, end: { outcome: "failed", at: 0 } });
    expect([surplusRuns(step, "j"), surplusRuns(step, "other")]).toEqual([["11", "10"], []]);
    end(add("new", SCHEDULED));
    expect(["8", "9"].map((id) => state.runs.has(id))).toEqual([true, false]);
    const { setTime } = withHistory(FINISHED_RUNS_MAX + 2, REQUEST);
    expect([12, 11].map((ms) => surplusRuns(setTime(RESULT_MS_MIN - ms), "j"))).toEqual([[], ["11"]]);
  });

  test("in a full store, gives up one older run of the same outcome for the one that has finished", () => {
    const { step, store, runs, add } = withHistory(3);
    const failed = add("failed", { ...SCHEDULED, end: { outcome: "failed", at: 0 } }).run;
    expect(surplusRuns(step, "j", runs[0])).toEqual([]);
    store.isFull = true;
    expect([runs[0], runs[2], failed, undefined].map((finished) => surplusRuns(step, "j", finished))).toEqual(
      [["2"], ["1"], [], []],
    );
  });

  test.each([
    [LARGE_JOB_RUNS, REQUEST, false, true],
    [LARGE_JOB_RUNS + 1, REQUEST, false, false],
    [LARGE_JOB_RUNS + 1, REQUEST, true, true],
    [LARGE_JOB_RUNS + 1, SCHEDULED, false, true],
  ])("of %i runs is searched at the end of %j (full: %s): %s", (count, cause, isFull, isSearched) => {
    const { step, store, runs } = withHistory(count);
    store.isFull = isFull;
    expect([
      surplusRuns(step, "j", { ...(runs[0] as Run), ...cause }).length > 0,
      surplusRuns(step, "j").length > 0,
    ]).toEqual([isSearched, true]);
  });

  test("is checked periodically, and a removed run's id gets an explanation", () => {
    const { setTime } = withHistory(FINISHED_RUNS_MAX + 1);
    expect([0, HISTORY_CHECK_MS - 1, HISTORY_CHECK_MS].map((ms) => expiredRuns(setTime(ms)))).toEqual([
      ["10"],
      [],
      ["10"],
    ]);
    expect(["web", "20260301000000abcde"].map(removedRunReason)).toEqual([
      undefined,
      "it has finished and was removed, or the id is wrong. The history keeps each user's last 1000 submissions for 7 days " +
        "and each job's last 10 runs, or fewer if it is full",
    ]);
  });

  test("loses every trace of a deleted run, and its tasks' keys later", () => {
    const { step, state, add, end, written } = setUp();
    const [first, second] = [
      add("a", { after: ["x", "y"] }),
      add("b", { isSubmission: true, jobId: "none" }),
    ];
    add("c");
    state.successors.set("x", new Set(["a", "c"])).set("a", new Set());
    state.waiting.put(first.run);
    for (const id of ["a", "unknown"]) deleteRun(step, id);
    expect([
      written(),
      state.alarms,
      state.waiting.size,
      [...state.successors],
      [...state.runsByJob],
    ]).toEqual(["no run", [], 0, [["x", new Set("c")]], [["j", new Set("c")]]]);
    end(second);
    for (const id of "bc") deleteRun(step, id);
    expect([state.runs.size, state.runsByJob.size, state.finishedSubmissions.size]).toEqual([0, 0, 0]);
    expect([state.orphanedTasks, state.alarms]).toEqual([
      [{ runId: "b", index: 0 }],
      [{ at: NOW, kind: "delete-orphans" }],
    ]);
  });
});
