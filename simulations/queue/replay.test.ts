// The queue schedules a trace at least as well as EASY backfill.
import { expect, test } from "vitest";
import { between, pick, seededRandom } from "../../src/kernel/random.ts";
import { replay } from "./replay.ts";
import { parseTrace, scheduleByEasy } from "./trace.ts";

test("the trace of one user has shorter waits than with EASY backfill, and most estimated starts are exact", async () => {
  const random = seededRandom("trace");
  const lines = Array.from({ length: 40 }, (_, at) =>
    [
      at + 1,
      1_000 * at + between(random, 0, 900),
      -1,
      between(random, 100, 9_000),
      pick(random, [1, 2, 4, 7, 16]),
      -1,
      -1,
      -1,
      -1,
    ].join(" "),
  );
  const trace = parseTrace(["; a comment", ...lines, "41 50000 -1 10 17 -1 -1 -1 -1"].join("\r\n"), 16, 100);
  const easy = scheduleByEasy(trace, 16);
  const result = await replay(trace, {
    processors: 16,
    cpusPerAgent: 4,
    teams: 4,
    backfill: false,
    askEvery: 1,
  });
  expect([trace.length, easy.meanWaitHours > 1]).toEqual([40, true]);
  expect(result.meanWaitHours).toBeLessThan(easy.meanWaitHours - 0.1);
  expect(result.longestWaitHours).toBeLessThan(easy.longestWaitHours + 0.05);
  const exact = result.forecasts.filter(({ errorHours }) => Math.abs(errorHours ?? 1) < 0.01);
  expect(exact.length).toBeGreaterThan(result.forecasts.length / 2);
});
