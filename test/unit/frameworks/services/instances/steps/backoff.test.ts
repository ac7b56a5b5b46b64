// How long the launches of a failing version wait, and what is recorded about its failures.
import { describe, expect, test } from "vitest";
import {
  clearDelay,
  delayLaunches,
  delayRepairs,
  recordOutgoingExit,
  resetStaleDelay,
} from "../../../../../../src/frameworks/services/core/instances/backoff.ts";
import {
  isDelayed,
  mayLaunch,
  nextDelayEnd,
  repairsDelayedUntil,
} from "../../../../../../src/frameworks/services/core/instances/delays.ts";
import {
  recordFailure,
  recordRecovery,
} from "../../../../../../src/frameworks/services/core/instances/failures.ts";
import {
  FAILURE_HOSTS_MAX,
  REFUSED_LAUNCH_DELAY_MS_MIN,
  STABLE_MS_MAX,
  STABLE_MS_MIN,
} from "../../../../../../src/frameworks/services/core/limits.ts";
import type { Instance, InstanceTask } from "../../../../../../src/frameworks/services/model.ts";
import { placeAt } from "../../placement/samples.ts";
import { bareCore, HEALTHY, ID, idOf, NOTHING, NOW, UNHEALTHY } from "./bare-core.ts";

const BACKOFF = { backoffSeconds: 1, backoffFactor: 2, maxLaunchDelaySeconds: 5 };
const OLD = { specVersion: "v1" };

describe("the backoff", () => {
  /** Returns the end of the delay after a failure at each of the times. */
  function delayEnds(times: readonly number[], fields = {}, isRefused = false) {
    const { core, add, setTime } = bareCore({ ...BACKOFF, ...fields });
    return times.map((ms) => {
      delayLaunches(setTime(ms), add("a"), isRefused);
      return nextDelayEnd(core, ID) - NOW;
    });
  }

  test("grows to its maximum, counts the failures during a delay as one, and resets after a quiet time", () => {
    expect(delayEnds([0, 999, 1_000, 3_000, 7_000, 16_999])).toEqual([
      1_000, 1_000, 3_000, 7_000, 12_000, 21_999,
    ]);
    expect(delayEnds([0, 6_000])).toEqual([1_000, 7_000]);
    expect(delayEnds([0, 0], { backoffSeconds: 0 })).toEqual([Infinity, 2]);
    expect(delayEnds([0], {}, true)).toEqual([REFUSED_LAUNCH_DELAY_MS_MIN]);
  });

  test("is stored, ends at its time, and can be cleared once", () => {
    const { core, v2, add, take, setTime } = bareCore(BACKOFF);
    delayLaunches(core, add("a"), false);
    expect(core.entries).toEqual([
      { kind: "delay", id: ID, value: { specVersion: "v2", ms: 1_000, until: NOW + 1_000 } },
    ]);
    expect([1_000, 999].map((ms) => [isDelayed(setTime(ms), v2), mayLaunch(core, ID)])).toEqual([
      [false, true],
      [true, false],
    ]);
    expect([clearDelay(core, ID), clearDelay(core, ID), mayLaunch(core, ID)]).toEqual([true, false, true]);
    expect(take()).toEqual({ ...NOTHING, saved: ["delay", "no delay"], offerRequests: 1 });
    delayLaunches(core, add("a"), false);
    core.state.specs.delete(ID);
    expect([clearDelay(core, ID), take().offerRequests]).toEqual([true, 0]);
  });

  test.each([
    ["v2", "v2", true, true],
    ["v1", "v2", false, true],
    ["v1", "v2", true, false],
    ["v2", undefined, false, false],
    ["v0", "v2", false, false],
  ])("of %s, with the target %s (update: %s), is kept: %s", (specVersion, target, isReplacing, isKept) => {
    const { core, v2 } = bareCore();
    core.state.delays.set(ID, { specVersion, ms: 1, until: NOW + 1 });
    resetStaleDelay(core, ID, { spec: target === undefined ? undefined : v2, isReplacing });
    expect(core.state.delays.has(ID)).toBe(isKept);
  });
});

describe("in an update", () => {
  test("the outgoing version has a backoff of its own", () => {
    const { core, v1, v2, add, progress, setTime } = bareCore({}, BACKOFF);
    for (const specVersion of ["v0", "v1"]) delayLaunches(core, add("a", { specVersion }), false);
    const ends = [0, 999, 1_000, 3_000, 7_000].map((ms) => {
      delayRepairs(setTime(ms), v1, 2);
      return nextDelayEnd(core, ID) - NOW;
    });
    expect(ends).toEqual([1_000, 1_000, 3_000, 7_000, 12_000]);
    expect(progress.repairDelays.get(ID)).toEqual({ ms: 5_000, until: NOW + 12_000, failures: 8 });
    expect([11_999, 12_000].map((ms) => [isDelayed(setTime(ms), v1), isDelayed(core, v2)])).toEqual([
      [true, false],
      [false, false],
    ]);
  });

  test("offers are wanted only for the queued instances whose version is not delayed", () => {
    const { core, v1, v2, add, progress } = bareCore({}, {});
    const results = [mayLaunch(core, ID)];
    delayRepairs(core, v1);
    for (const specVersion of ["v0", "v1", "v2"]) {
      add(specVersion, { specVersion, condition: "Scheduled" });
      results.push(mayLaunch(core, ID));
    }
    expect(results).toEqual([false, false, false, true]);
    const delayedIn = (phase: string) => progress.repairWaits.set(ID, { phase }) && isDelayed(core, v2);
    expect(["waiting", "yielding"].map(delayedIn)).toEqual([false, true]);
  });

  const STABLE = { startedAt: NOW - STABLE_MS_MIN };
  test.each<[Partial<Instance>, Partial<InstanceTask>, number | undefined]>([
    [OLD, STABLE, undefined],
    [OLD, { ...STABLE, ...HEALTHY, isReady: true }, undefined],
    [OLD, { startedAt: STABLE.startedAt + 1 }, 2],
    [OLD, {}, 2],
    [OLD, { ...STABLE, ...UNHEALTHY }, 2],
    [OLD, { ...STABLE, isReady: false }, 2],
    [{ ...OLD, goal: "Stopped" }, {}, 1],
    [{ specVersion: "v0" }, {}, 1],
    [{}, {}, 1],
  ])("the exit of %j with the task %j changes one failure to %s", (fields, task, failures) => {
    const { core, add, progress } = bareCore({}, {});
    progress.repairDelays.set(ID, { ms: 1, until: NOW, failures: 1 });
    recordOutgoingExit(core, add("a", fields, STABLE, task));
    expect(progress.repairDelays.get(ID)?.failures).toBe(failures);
  });

  test("a deleted service has no backoff for repairs", () => {
    const { core, add } = bareCore();
    core.state.specs.delete(ID);
    for (const task of [STABLE, {}]) recordOutgoingExit(core, add("a", {}, task));
    expect(repairsDelayedUntil(core, ID)).toBeUndefined();
  });
});

describe("a failure", () => {
  function failing() {
    const rig = bareCore();
    function fail(fields: Partial<Instance> = {}, state = "TASK_FAILED") {
      recordFailure(rig.core, rig.add("a", { since: NOW, ...fields }), {
        taskId: `${idOf("a")}.c0.1`,
        state,
        message: "m",
      });
      return rig.core.state.lastFailures.get(ID) as { streak?: object; neverStarted?: true };
    }
    return { ...rig, fail };
  }

  test("is stored with its place, unless the service is deleted", () => {
    const { core, fail } = failing();
    const streak = { count: 1, stableAfterMs: STABLE_MS_MIN };
    const value = {
      taskId: `${idOf("a")}.c0.1`,
      state: "TASK_FAILED",
      message: "m",
      agentId: "h1",
      host: "h1",
      specVersion: "v2",
      at: NOW,
      crashes: 1,
      oomKills: 0,
      streak,
    };
    expect(fail()).toStrictEqual(value);
    expect(core.entries).toEqual([{ kind: "failure", id: ID, value }]);
    expect(fail({ place: undefined } as never)).toMatchObject({ agentId: "", host: "" });
    core.state.specs.delete(ID);
    core.state.lastFailures.delete(ID);
    expect(fail()).toBeUndefined();
  });

  test.each<[Partial<Instance>, object]>([
    [{ since: NOW - 20_000 }, { count: 2, stableAfterMs: 60_000 }],
    [{ since: NOW - STABLE_MS_MAX + 1 }, { count: 2, stableAfterMs: STABLE_MS_MAX }],
    [
      { since: NOW - STABLE_MS_MAX, place: placeAt("h2") },
      { count: 1, stableAfterMs: STABLE_MS_MAX },
    ],
    [
      { since: 0, condition: "Killing" },
      { count: 2, stableAfterMs: STABLE_MS_MIN },
    ],
    [OLD, { count: 1, stableAfterMs: STABLE_MS_MIN }],
  ])("of %j after another gives the streak %j", (fields, streak) => {
    const { fail } = failing();
    fail();
    expect(fail(fields).streak).toStrictEqual(streak);
  });

  test("lists the latest hosts of its streak, which a lost task ends", () => {
    const { fail } = failing();
    const streaks = [..."abacdefg"].map((host) => fail({ place: placeAt(host) }).streak);
    expect(streaks[2]).toMatchObject({ count: 3, hosts: ["b", "a"] });
    expect(streaks[7]).toMatchObject({ hosts: [..."fedcab"].slice(0, FAILURE_HOSTS_MAX) });
    expect(fail({ place: placeAt("a") }, "TASK_LOST").streak).toBeUndefined();
    const states = ["TASK_ERROR", "TASK_FINISHED", "TASK_KILLED"];
    expect(states.map((state) => fail({}, state).streak)).toEqual(
      [1, 2, 3].map((count) => ({ count, stableAfterMs: STABLE_MS_MIN })),
    );
  });

  test("says whether the task never started", () => {
    const { fail } = failing();
    const conditions = ["Provisioned", "Staging", "Starting"] as const;
    expect(conditions.map((condition) => fail({ condition }).neverStarted)).toEqual([true, true, undefined]);
    expect(fail({ condition: "Staging" }, "TASK_ERROR").neverStarted).toBeUndefined();
  });

  test.each<[Partial<Instance> | undefined, number | undefined]>([
    [undefined, 0],
    [{ since: NOW + 5 }, 5],
    [{ condition: "Scheduled", outcome: "complete" }, 0],
    [{ condition: "Staging" }, 10],
    [{ condition: "Scheduled", outcome: "failed" }, undefined],
  ])("is recovered from once its instance %j has been stable from %s ms", (fields, ms) => {
    const { core, add, fail, get, take, setTime } = failing();
    add("other");
    fail();
    if (fields === undefined) core.state.deleteInstance(get("a") as Instance);
    else add("a", fields);
    recordRecovery(setTime(10), ID);
    expect(take().timers).toEqual(ms === undefined ? [] : [STABLE_MS_MIN + ms]);
    recordRecovery(setTime(STABLE_MS_MIN + (ms ?? 1e9)), ID);
    expect("streak" in (core.state.lastFailures.get(ID) ?? {})).toBe(ms === undefined || ms === 10);
  });
});
