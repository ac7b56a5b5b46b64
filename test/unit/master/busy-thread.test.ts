// The Raft thread keeps running while the main thread is busy, up to a timeout.
import { expect, test } from "vitest";
import { asMillis } from "../../../src/kernel/ids.ts";
import { MainThreadWatchdog } from "../../../src/master/consensus/watchdog.ts";
import { MAIN_THREAD_BACKOFF_RESET_MS, MAIN_THREAD_TIMEOUT_MS } from "../../../src/master/limits.ts";
import { MasterCluster } from "./cluster.ts";
import { subscribe } from "./leader/pipeline-rig.ts";

test("a leader that is busy for seconds stays the leader and then handles queued commands", async () => {
  const cluster = new MasterCluster(3);
  await cluster.start();
  const leader = cluster.leader();
  const { term } = leader.master.status();
  leader.thread.block();
  const outcome = leader.master.submit(subscribe("waits"));
  await cluster.clock.advance(MAIN_THREAD_TIMEOUT_MS / 2);
  leader.thread.unblock();
  expect((await cluster.within(outcome)).kind).toBe("done");
  expect(cluster.leader()).toBe(leader);
  expect(leader.master.status().term).toBe(term);
});

test("a leader with an unresponsive main thread transfers leadership, and follows once it recovers", async () => {
  const cluster = new MasterCluster(3);
  await cluster.start();
  const old = cluster.leader();
  await cluster.submit(subscribe("before"));
  old.thread.block();
  const outcome = old.master.submit(subscribe("lost"));
  await cluster.clock.until(() => cluster.isLedByOther(old), 2 * MAIN_THREAD_TIMEOUT_MS);
  const next = cluster.members.find((member) => member !== old && member.master.status().ready);
  await cluster.submit(subscribe("after"), next);
  old.thread.unblock();
  expect((await cluster.within(outcome)).kind).not.toBe("done");
  await cluster.waitUntilApplied();
  expect(new Set(cluster.digests()).size).toBe(1);
  expect(cluster.members.flatMap(({ fatal }) => fatal)).toEqual([]);
});

test("the timeout doubles after a slow main thread recovers, and is reset later", () => {
  let nowMs = 0;
  const watchdog = new MainThreadWatchdog({ monotonicMs: () => asMillis(nowMs) });
  const timesOutAfter = (silentMs: number): boolean => {
    nowMs += silentMs;
    const hasTimedOut = watchdog.check() !== null;
    watchdog.onPong();
    return hasTimedOut;
  };
  expect([30_000, 30_000, 30_000].map(timesOutAfter)).toEqual([true, true, false]);
  nowMs += MAIN_THREAD_BACKOFF_RESET_MS;
  watchdog.onPong();
  expect(timesOutAfter(MAIN_THREAD_TIMEOUT_MS)).toBe(true);
});
