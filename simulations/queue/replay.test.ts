// The queue schedules one user's trace as EASY backfill does if it takes short jobs first.
import { expect, test } from "vitest";
import { between, pick, seededRandom } from "../../src/kernel/random.ts";
import { replay } from "./replay.ts";
import { parseTrace, scheduleByEasy } from "./trace.ts";

test("the trace of one user has the waits of EASY with short jobs first, and most estimated starts are exact", async () => {
  const random = seededRandom("trace");
  const lines = Array.from({ length: 40 }, (_, at) =>
    [
      at + 1,
      1_000 * at + between(random, 0, 900),
      -1,
      between(random, 100, 9_000),
      // Only gangs: a single task would take an ordinary offer before the pass.
      pick(random, [2, 3, 4, 7, 16]),
      -1,
      -1,
      -1,
      -1,
    ].join(" "),
  );
  const trace = parseTrace(["; a comment", ...lines, "41 50000 -1 10 17 -1 -1 -1 -1"].join("\r\n"), 16, 100);
  const easy = scheduleByEasy(trace, 16, true);
  const result = await replay(trace, {
    processors: 16,
    cpusPerAgent: 4,
    teams: 4,
    backfill: false,
    askEvery: 1,
  });
  expect([trace.length, easy.meanWaitHours > 1]).toEqual([40, true]);
  expect(result.meanWaitHours).toBeCloseTo(easy.meanWaitHours, 2);
  expect(result.longestWaitHours).toBeCloseTo(easy.longestWaitHours, 1);
  const exact = result.forecasts.filter(({ errorHours }) => Math.abs(errorHours ?? 1) < 0.01);
  expect(exact.length).toBeGreaterThan(result.forecasts.length / 2);
});
