import { expect, test } from "vitest";
import { parseFutureTime } from "../../../../src/cli/flags/future-time.ts";

// In Berlin, daylight saving time begins in the following night.
const parse = (text: string) => parseFutureTime(text, Date.parse("2027-03-27T11:00:30Z"), "Europe/Berlin");

test.each([
  [" NOW ", "27T11:00:30"],
  ["1.5h", "27T12:30:30"],
  ["+10m", "27T11:10:30"],
  ["in 2 days", "29T11:00:30"],
  ["22:00", "27T21:00:00"],
  ["12:00", "27T11:00:00"],
  ["9:00", "28T07:00:00"],
  ["2027-03-30T22:00:00Z", "30T22:00:00"],
])("%s", (text, expected) => expect(parse(text)).toBe(Date.parse(`2027-03-${expected}Z`)));

test("refuses the past and other text", () => {
  expect(() => parse("2026-03-30 22:00")).toThrow("in the past");
  for (const text of ["", "22", "-1h", "tonight"]) expect(() => parse(text)).toThrow("It must be now");
});
