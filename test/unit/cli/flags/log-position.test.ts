// Parsing of log positions, with the clock fixed at noon local time on December 21.
import { describe, expect, it } from "vitest";
import { parseLogPositionAt } from "../../../../src/cli/flags/log-position.ts";

const NOW = new Date(2026, 11, 21, 12, 0, 0).getTime();
const MINUTE = 60_000;

function local(day: number, hour: number, minute = 0, second = 0): number {
  return new Date(2026, 11, day, hour, minute, second).getTime();
}

describe("a log position", () => {
  it("can be an index", () => {
    expect(parseLogPositionAt("120", NOW)).toEqual({ kind: "index", index: 120 });
  });

  it.each([
    ["11:05", local(21, 11, 5)],
    ["9:05:30", local(21, 9, 5, 30)],
    ["14:05", local(20, 14, 5)],
    ["2026-12-19", local(19, 0)],
    ["2026-12-19 14:05", local(19, 14, 5)],
    ["2026-12-19T14:05", local(19, 14, 5)],
    ["2026-12-19T14:05:01.250Z", Date.UTC(2026, 11, 19, 14, 5, 1, 250)],
    ["2026-12-19T14:05+02:00", Date.UTC(2026, 11, 19, 12, 5)],
    ["10m", NOW - 10 * MINUTE],
    ["90 s ago", NOW - 1.5 * MINUTE],
    ["1h30m", NOW - 90 * MINUTE],
    ["2 days", NOW - 2 * 24 * 60 * MINUTE],
    [String(NOW), NOW],
  ])("can be the time %s", (text, ms) => {
    expect(parseLogPositionAt(text, NOW)).toMatchObject({ kind: "time", ms });
  });

  it.each(["abc", "", "-5", "25:00", "2026-13-01", "2026-02-30", "10 months", "14:5", "1.5"])(
    "rejects %j and lists the valid forms",
    (text) => {
      expect(() => parseLogPositionAt(text, NOW)).toThrow(/a log index, 14:05, .* 10m/);
    },
  );
});
