// A short run of `npm run endure`.
// Guards: nothing.
import { expect, test } from "vitest";
import { endure } from "../../endurance/endure.ts";

test("a busy cluster loses no task with dashboards, jobs, clock jumps, a misconfigured agent and a killed leader", async () => {
  const report = await endure({
    seconds: 1,
    idleTasks: 1_000,
    realTasks: 10,
    jobTasks: 200,
    dashboards: 2,
    busyLoops: 2,
    log: () => undefined,
  });
  expect(report).toMatchObject({
    complaints: [],
    leadersGivenUp: 0,
    leadersKilled: 1,
    wrongFlagsRefused: 1,
  });
  expect(report.jobs).toBeGreaterThan(0);
  expect(report.answersRead).toBeGreaterThan(0);
});
