// Lists the next runs of a job's schedules, so that the user can check a cron expression.

import { parseSchedule } from "../../../frameworks/jobs/definitions/parse.ts";
import type { Schedule } from "../../../frameworks/jobs/definitions/types.ts";
import { createCalendar } from "../../../frameworks/jobs/schedule/calendar.ts";
import { TimeZone } from "../../../frameworks/jobs/schedule/time-zone.ts";

const NEXT_RUNS = 3;

/** One line for each enabled schedule: `next runs: Mon 2027-01-04 04:00, … (Europe/Berlin)`. */
export function nextRunLines(schedules: readonly Schedule[], nowMs: number): readonly string[] {
  return schedules
    .filter(({ enabled }) => enabled)
    .map((schedule) => {
      const label = schedules.length === 1 ? "next runs" : `next runs of ${schedule.id}`;
      const zone = new TimeZone(schedule.timezone);
      const times = nextRuns(schedule, nowMs).map((at) => localTime(zone.toLocal(at)));
      return `${label}: ${times.length === 0 ? "none" : `${times.join(", ")} (${schedule.timezone})`}`;
    });
}

/** Like `nextRunLines`, for schedules from an API response. */
export function nextRunLinesOfResponse(schedules: readonly unknown[], nowMs: number): readonly string[] {
  const read = schedules.map((schedule) => parseSchedule(schedule));
  return nextRunLines(
    read.flatMap((each) => (each.ok ? [each.value] : [])),
    nowMs,
  );
}

function nextRuns(schedule: Schedule, nowMs: number): readonly number[] {
  const calendar = createCalendar();
  const started = calendar.resolveStart(schedule, nowMs);
  const times: number[] = [];
  let at = calendar.next(started, nowMs - 1);
  while (at !== undefined && times.push(at) < NEXT_RUNS) at = calendar.next(started, at);
  return times;
}

function localTime(ms: number): string {
  const date = new Date(ms);
  const time = date.toISOString().slice(0, "yyyy-mm-ddThh:mm:ss".length).replace("T", " ");
  return `${date.toUTCString().slice(0, 3)} ${time.replace(/:00$/, "")}`;
}
