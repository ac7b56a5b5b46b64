// A master's internal metrics, from both threads.
import { expect, test } from "vitest";
import type { HistogramSnapshot } from "../../../src/kernel/histogram.ts";
import { DurationHistogram } from "../../../src/kernel/histogram.ts";
import { CycleTimes } from "../../../src/master/metrics/cycle-times.ts";
import { MasterCluster } from "./cluster.ts";
import { subscribe } from "./leader/pipeline-rig.ts";

const countOf = ({ buckets }: HistogramSnapshot) => buckets.reduce((sum, count) => sum + count, 0);

test("all masters report log metrics, and the leader also reports cycles and followers", async () => {
  const cluster = new MasterCluster(3);
  await cluster.start();
  await cluster.submit(subscribe("one"));
  await cluster.clock.advance(2_000);
  const leader = cluster.leader();
  const all = cluster.members.map(({ master }) => cluster.within(master.collectMetrics()));
  for (const [at, { member, cycles, queued, inFlight }] of (await Promise.all(all)).entries()) {
    const isLeader = cluster.members[at] === leader;
    expect([queued, inFlight]).toEqual([0, 0]);
    expect(countOf(member?.appends ?? expect.fail("the Raft thread returned no metrics"))).toBeGreaterThan(1);
    expect(member?.log.batches).toBeGreaterThan(1);
    expect(member?.log.bytes).toBeGreaterThan(100);
    expect(member?.status.followers.length).toBe(isLeader ? 2 : 0);
    expect(countOf(cycles.work) > 0).toBe(isLeader);
    expect(countOf(cycles.waits) > 0).toBe(isLeader);
  }
  expect(cluster.members.map(({ master }) => master.counts().commands.kinds.has("subscribe"))).toEqual(
    cluster.members.map((member) => member === leader),
  );
});

test("sums a cycle's slices, and measures its wait from the first request", () => {
  const times = new CycleTimes();
  times.recordRequest(100);
  times.recordRequest(110);
  times.recordSlice(120, 123, true);
  times.recordRequest(125);
  times.recordSlice(130, 131, false);
  times.recordSlice(140, 142, false);
  const { work, waits } = times.snapshot();
  expect([work.recent, waits.recent]).toEqual([
    [4, 2],
    [20, 15],
  ]);
});

test("puts each duration in its bucket, and the longest in the overflow bucket", () => {
  const durations = new DurationHistogram();
  for (const ms of [0.5, 0.6, 10_000, 10_001]) durations.add(ms);
  const { buckets, sumMs, lastMs } = durations.snapshot();
  expect(buckets.flatMap((count, at) => (count > 0 ? [[at, count]] : []))).toEqual([
    [0, 1],
    [1, 1],
    [13, 1],
    [14, 1],
  ]);
  expect([sumMs, lastMs]).toEqual([20_002.1, 10_001]);
});
