// When a master's state counts as recent, with a scripted leader and quorum.
import { expect, test, vi } from "vitest";
import { StateAge } from "../../../../../src/api/auth/state-age.ts";
import { CATCH_UP_POLL_MS, CATCH_UP_RETRY_MS, CATCH_UP_TIMEOUT_MS } from "../../../../../src/api/limits.ts";
import { ACCESS_STATE_AGE_MS_MAX } from "../../../../../src/contract/auth/limits.ts";
import { VirtualClock } from "../../../agents/rig/virtual-clock.ts";

/** The master has applied all of its 5 entries, and the leader has committed no more. */
function setUp(isLeading: boolean) {
  const clock = new VirtualClock();
  const own = { isLeading, lastIndex: 5, appliedIndex: 5, leader: "m1" as string | null, commitIndex: 5 };
  const confirmRead = vi.fn(async () => true);
  const commitIndexWithin = vi.fn(async (_: number) =>
    own.leader === null ? null : { index: own.commitIndex, requestedAt: clock.monotonicMs() },
  );
  const context = { clock, master: { status: () => own, confirmRead }, isLeading: () => own.isLeading };
  const age = new StateAge(context as never, { commitIndexWithin } as never);
  /** Returns the result and how long it took. */
  async function timed(promise: Promise<boolean>) {
    const start = clock.monotonicMs();
    const result = promise.then((value) => [value, clock.monotonicMs() - start]);
    await clock.advance(2 * CATCH_UP_TIMEOUT_MS);
    return result;
  }
  return { clock, own, confirmRead, commitIndexWithin, age, timed };
}

test("a state has been current once it was confirmed, or has applied a new entry", async () => {
  const [confirmed, following] = [setUp(false), setUp(false)];
  expect(confirmed.age.wasCurrent).toBe(false);
  await confirmed.age.confirm();
  following.own.appliedIndex++;
  expect([confirmed.age.wasCurrent, following.age.wasCurrent]).toEqual([true, true]);
});

test.each([true, false])(
  "a confirmation is shared, and renewed after half of its time (leader: %s)",
  async (leads) => {
    const { age, clock, confirmRead, commitIndexWithin } = setUp(leads);
    const rounds = () =>
      [confirmRead.mock.calls.length, commitIndexWithin.mock.calls.length].at(leads ? 0 : 1);
    expect(await Promise.all([age.confirm(), age.confirm()])).toEqual([true, true]);
    await clock.advance(ACCESS_STATE_AGE_MS_MAX / 2);
    age.keepRecent();
    expect([await age.confirm(), rounds()]).toEqual([true, 1]);
    await clock.advance(1);
    age.keepRecent();
    await clock.advance(ACCESS_STATE_AGE_MS_MAX);
    expect([age.isRecent, rounds()]).toEqual([true, 2]);
    expect([await age.confirm(0), rounds()]).toEqual([true, 3]);
    await clock.advance(ACCESS_STATE_AGE_MS_MAX + 1);
    expect(age.isRecent).toBe(false);
  },
);

test("a follower waits until it has applied the leader's commit index", async () => {
  const { age, clock, own, timed } = setUp(false);
  own.commitIndex = 6;
  clock.after(CATCH_UP_POLL_MS + 1, () => own.appliedIndex++);
  expect(await timed(age.confirm())).toEqual([true, 2 * CATCH_UP_POLL_MS]);
});

test("a follower that stays behind gives up, and then asks for a new commit index", async () => {
  const { age, own, commitIndexWithin, timed } = setUp(false);
  own.commitIndex = 6;
  expect(await timed(age.confirm())).toEqual([false, CATCH_UP_TIMEOUT_MS]);
  expect(commitIndexWithin.mock.calls).toEqual([[0]]);
  own.commitIndex = 5;
  expect(await timed(age.confirm())).toEqual([true, 0]);
});

test("without a leader, only the first request waits, until a confirmation succeeds again", async () => {
  const { age, own, commitIndexWithin, timed } = setUp(false);
  for (const _ of ["first outage", "second outage"]) {
    commitIndexWithin.mockClear();
    own.leader = null;
    expect(await timed(age.confirm())).toEqual([false, CATCH_UP_TIMEOUT_MS]);
    expect(await timed(age.confirm())).toEqual([false, 0]);
    expect(commitIndexWithin).toHaveBeenCalledTimes(CATCH_UP_TIMEOUT_MS / CATCH_UP_RETRY_MS);
    own.leader = "m1";
    expect(await timed(age.confirm())).toEqual([true, 0]);
  }
});

test("a leader repeats a round that took too long, and stops when it has no quorum or is deposed", async () => {
  const { age, clock, own, confirmRead, timed } = setUp(true);
  confirmRead.mockResolvedValueOnce(false);
  expect([await age.confirmAsLeader(), age.isRecent]).toEqual([false, false]);
  confirmRead.mockImplementationOnce(
    () => new Promise((resolve) => clock.after(ACCESS_STATE_AGE_MS_MAX + 2, () => resolve(true))),
  );
  age.keepRecent();
  await clock.advance(ACCESS_STATE_AGE_MS_MAX + 1);
  expect(await timed(age.confirmAsLeader())).toEqual([true, 1]);
  expect(confirmRead).toHaveBeenCalledTimes(3);
  own.isLeading = false;
  expect(await age.confirmAsLeader()).toBe(false);
});

test("a late response of the previous leader does not replace a newer confirmation", async () => {
  const { age, clock, own, commitIndexWithin } = setUp(false);
  const late = { index: 5, requestedAt: clock.monotonicMs() };
  commitIndexWithin.mockReturnValueOnce(
    new Promise((resolve) => clock.after(2 * ACCESS_STATE_AGE_MS_MAX + 1, () => resolve(late))),
  );
  age.keepRecent();
  await clock.advance(2 * ACCESS_STATE_AGE_MS_MAX);
  own.isLeading = true;
  await age.confirm();
  await clock.advance(1);
  own.appliedIndex = 0;
  expect(age.isRecent).toBe(true);
});
