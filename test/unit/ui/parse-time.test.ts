// Tests the times that a user can type into the timeline.
import { expect, test } from "vitest";
import { parseTime } from "../../../web/src/timeline/parse-time.ts";

const now = Date.parse("2026-03-29T10:00:00Z");
const context = { zone: "Europe/Berlin", reference: now, now };

test.each([
  ["03:12", "2026-03-29T01:12:00Z", 60_000],
  // Daylight saving time started at 02:00 on this day.
  [" 1.12 ", "2026-03-29T00:12:00Z", 60_000],
  ["3:12:30 PM", "2026-03-28T14:12:30Z", 1_000],
  ["12:05am", "2026-03-28T23:05:00Z", 60_000],
  ["2026-1-5 03:12", "2026-01-05T02:12:00Z", 60_000],
  ["2026-01-05T03:12:00Z", "2026-01-05T03:12:00Z", 1],
])("parses %j", (text, time, length) => {
  const start = Date.parse(time);
  expect(parseTime(text, context)).toEqual({ start, end: start + length - 1 });
});

test.each(["", "yesterday-ish", "24:00", "3:60", "13:00 pm", "2026-02-30 03:12"])("rejects %j", (text) => {
  expect(parseTime(text, context)).toBeNull();
});
