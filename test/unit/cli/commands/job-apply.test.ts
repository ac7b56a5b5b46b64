// The requests and previews of `tepui job apply`.
import { expect, test } from "vitest";
import { activeRunNotices } from "../../../../src/cli/commands/job/apply.ts";
import { diffJob, preserveIntervalStart, summarizeJob } from "../../../../src/host/definitions/job-plan.ts";
import { job, schedule } from "../../frameworks/jobs/world.ts";

test("an interval without a start time keeps its original start unless the interval changes", () => {
  const startedInterval = "R/2026-12-24T18:00:00.000Z/PT1H";
  const sentSchedules = (interval: string) => {
    const { cron: _, ...times } = { ...schedule("* * * * *"), interval };
    const definition = job("a", { schedules: [times] });
    const before = { schedules: [{ id: times.id, interval: startedInterval }] };
    return preserveIntervalStart({ definition, body: { id: "a" }, chronos: undefined }, before).body
      .schedules;
  };
  expect(sentSchedules("R//PT1H")).toMatchObject([{ interval: startedInterval }]);
  expect(sentSchedules("R//PT2H")).toMatchObject([{ interval: "R//PT2H" }]);
});

test("the change for a new job lists the fields of its run", () => {
  const fields = diffJob(job("a"), undefined)?.fields ?? [];
  expect(fields).toContainEqual({ field: "cmd", after: "true" });
  expect(fields).toContainEqual({ field: "instances", after: 1 });
});

test("the preview summarizes a new job's command and schedule", () => {
  expect([
    summarizeJob(job("a")),
    summarizeJob(job("a", { run: { instances: 3 }, schedules: [schedule("0 3 * * *")] })),
    summarizeJob(job("a", { dependencies: [{ id: "b" }] })),
  ]).toEqual([
    "1 task of true, on demand",
    "3 tasks of true, on schedule 0 3 * * * (UTC)",
    "1 task of true, after /b",
  ]);
});

test("an update says that active runs keep the old definition", () => {
  const notices = (field: string, activeRuns: readonly object[]) =>
    activeRunNotices([{ id: "a", activeRuns }], [{ id: "a", kind: "changed", fields: [{ field }] }]);
  expect(notices("run.cpus", [{}])).toEqual([
    expect.stringContaining("job stop /a, then tepui job start /a"),
  ]);
  expect([notices("run.cpus", []), notices("description", [{}])]).toEqual([[], []]);
});
