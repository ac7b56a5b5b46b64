// During an upgrade a process of dc2333f2 may become active and evaluate the schedules that this version stored.
// Guards: nothing.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parseSchedule } from "../../../src/frameworks/jobs/definitions/parse.ts";
import { createCalendar } from "../../../src/frameworks/jobs/schedule/calendar.ts";
import { unpackVersion } from "../../support/old-version.ts";

test("dc2333f2 runs a new schedule at the same times, or not at all if five fields cannot express it", async () => {
  const directory = await mkdtemp(join(tmpdir(), "tepui-cron-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  await unpackVersion("dc2333f2", directory);
  const old: { createCalendar: typeof createCalendar } = await import(
    join(directory, "src/frameworks/jobs/calendar.ts")
  );
  const nextRuns = (cron: string) => {
    const read = parseSchedule({ id: "s", cron });
    if (!read.ok) throw new Error(`${cron} is refused`);
    return [createCalendar(), old.createCalendar()].map((calendar) =>
      calendar.next(read.value, Date.parse("2027-01-01T00:00Z")),
    );
  };
  expect(nextRuns("0 4 1-7 * MON")).toEqual(Array(2).fill(Date.parse("2027-01-04T04:00Z")));
  expect(nextRuns("0 0/6 * * *")).toEqual(Array(2).fill(Date.parse("2027-01-01T06:00Z")));
  expect(nextRuns("0 0 1 1 * 2030")).toEqual([Date.parse("2030-01-01T00:00Z"), undefined]);
});
