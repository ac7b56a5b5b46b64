// Cron expressions follow Metronome's rules in the API and crontab's for --cron. Stored schedules keep their meaning.
import { describe, expect, it } from "vitest";
import { nextRunLines } from "../../../../src/cli/commands/job/next-runs.ts";
import { renderSchedule } from "../../../../src/frameworks/jobs/api/render.ts";
import { parseSchedule } from "../../../../src/frameworks/jobs/definitions/parse.ts";
import type { Schedule } from "../../../../src/frameworks/jobs/definitions/types.ts";
import { createCalendar } from "../../../../src/frameworks/jobs/schedule/calendar.ts";
import { fromCrontab } from "../../../../src/frameworks/jobs/schedule/cron.ts";
import { fc } from "../../../support/seeded.ts";
import { schedule } from "./world.ts";

const calendar = createCalendar();
const FROM = Date.parse("2027-01-01T00:00:30Z");

function nextThree(stored: Schedule): string {
  const times: string[] = [];
  let at = calendar.next(stored, FROM);
  for (; at !== undefined && times.length < 3; at = calendar.next(stored, at))
    times.push(new Date(at).toISOString().slice(2, 16));
  return times.join(" ");
}

function posted(fields: object): Schedule {
  const parsed = parseSchedule({ id: "default", ...fields });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.error.body.details));
  return parsed.value;
}

describe("on Metronome's API", () => {
  // The times are those of cron-utils 9.0.0 with Metronome's definition.
  it.each([
    ["0 4 1-7 * MON", "27-01-04T04:00 27-02-01T04:00 27-03-01T04:00"],
    ["0 0 13 * 5", "27-08-13T00:00 28-10-13T00:00 29-04-13T00:00"],
    ["0 0 */2 * 1", "27-01-11T00:00 27-01-25T00:00 27-02-01T00:00"],
    ["0 0 L * 5", "27-04-30T00:00 27-12-31T00:00 28-03-31T00:00"],
    ["0 0/6 * * *", "27-01-01T06:00 27-01-01T12:00 27-01-01T18:00"],
    ["0 /6 * * *", "27-01-01T06:00 27-01-01T12:00 27-01-01T18:00"],
    ["5/20 * * * *", "27-01-01T00:05 27-01-01T00:25 27-01-01T00:45"],
    ["0 0 2/10 * *", "27-01-02T00:00 27-01-12T00:00 27-01-22T00:00"],
    ["0 0 * * 0/2", "27-01-02T00:00 27-01-03T00:00 27-01-05T00:00"],
    ["0 0 * * FRI-MON", "27-01-02T00:00 27-01-03T00:00 27-01-04T00:00"],
    ["0 0 * * 7-2", "27-01-03T00:00 27-01-04T00:00 27-01-05T00:00"],
    ["0 0 * * MON#2", "27-01-11T00:00 27-02-08T00:00 27-03-08T00:00"],
    ["0 0 L-3 * *", "27-01-28T00:00 27-02-25T00:00 27-03-28T00:00"],
    ["0 0 1 1 * 2028-2029", "28-01-01T00:00 29-01-01T00:00"],
    ["0 0 12 * * *", "27-01-12T00:00 27-02-12T00:00 27-03-12T00:00"],
  ])("%s runs when Metronome runs it, and is returned as written", (cron, times) => {
    const stored = posted({ cron });
    expect(nextThree(stored)).toBe(times);
    expect(renderSchedule(stored)).toEqual({
      ...schedule(cron),
      missedRuns: undefined,
      startingDeadlineSeconds: 2 ** 31 - 1,
    });
  });

  it.each([
    ["0 0 31 2 *", "a day that does not exist in that month"],
    ["0 0 * * 1/2", "write 1-6/2 or */2"],
    ["0 10/5 * * *", "write 10-23/5 or */5"],
    ["0 22-2 * * *", "22-2"],
    ["0 0 * *", "five fields"],
  ])("rejects %s", (cron, reason) => {
    expect(() => posted({ cron })).toThrow(reason);
  });
});

describe("with --cron", () => {
  const flag = (cron: string): Schedule => {
    const fields = fromCrontab(cron);
    if (!fields.ok) throw new Error(fields.error);
    return posted(fields.value);
  };

  it("either day field may match, unless one starts with *", () => {
    expect(nextThree(flag("0 4 6-7 * MON"))).toBe("27-01-04T04:00 27-01-06T04:00 27-01-07T04:00");
    expect(nextThree(flag("0 0 */2 * 1"))).toBe("27-01-11T00:00 27-01-25T00:00 27-02-01T00:00");
    expect(nextThree(flag("@weekly"))).toBe("27-01-03T00:00 27-01-10T00:00 27-01-17T00:00");
  });

  it("rejects a sixth field", () => {
    expect(() => flag("0 0 12 * * *")).toThrow("five fields");
  });
});

it("a schedule that an earlier release stored keeps its times when it is read and posted back", async () => {
  expect(nextThree(schedule("0 4 6-7 * MON"))).toBe("27-01-04T04:00 27-01-06T04:00 27-01-07T04:00");
  const days = fc.constantFrom("*", "?", "1-7", "*/2", "13,30", "30", "L", "15W", "*,1");
  const weekdays = fc.constantFrom("*", "?", "MON", "*/2", "+5", "SAT-SUN", "SUN-SUN", "1#2", "5L", "0-7");
  await fc.assert(
    fc.property(days, fc.constantFrom("*", "2", "jan-mar"), weekdays, (day, month, weekday) => {
      const stored = schedule(`0 4  ${day} ${month} ${weekday}`);
      expect(posted(renderSchedule(stored))).toEqual(stored);
    }),
    { numRuns: 300 },
  );
});

it("the CLI prints the next three runs in the schedule's time zone", () => {
  expect(nextRunLines([posted({ cron: "0 4 1-7 * MON", timezone: "Europe/Berlin" })], FROM)).toEqual([
    "next runs: Mon 2027-01-04 04:00, Mon 2027-02-01 04:00, Mon 2027-03-01 04:00 (Europe/Berlin)",
  ]);
  expect(nextRunLines([posted({ cron: "0 0 1 1 * 2020" })], FROM)).toEqual(["next runs: none"]);
});
