// Parsing of log positions, with the clock fixed at noon local time on December 21.
import { describe, expect, it } from "vitest";
import { parseLogPosition, parseWallTime } from "../../../../src/cli/flags/log-position.ts";
import { type LogSpan, resolvePosition } from "../../../../src/host/log-position/resolve.ts";

const NOW = new Date(2026, 11, 21, 12, 0, 0).getTime();
const MINUTE = 60_000;

function local(day: number, hour: number, minute = 0, second = 0): number {
  return new Date(2026, 11, day, hour, minute, second).getTime();
}

describe("a log position", () => {
  it("can be an index", () => {
    expect(parseLogPosition("120")).toEqual({ kind: "index", index: 120 });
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
    [" 2026-07-19 2:05 pm america/new_york\r\n", Date.UTC(2026, 6, 19, 18, 5)],
    ["2026-07-19 14:05 America/New_York", Date.UTC(2026, 6, 19, 18, 5)],
    ["2026-12-19t14:05:01,5-0330", Date.UTC(2026, 11, 19, 17, 35, 1, 500)],
    ["10m", NOW - 10 * MINUTE],
    ["90 s ago", NOW - 1.5 * MINUTE],
    ["1h30m", NOW - 90 * MINUTE],
    ["2 days", NOW - 2 * 24 * 60 * MINUTE],
    [String(NOW), NOW],
  ])("can be the time %s", (text, ms) => {
    expect(parseWallTime(text, NOW)).toBe(ms);
  });

  it.each([
    "abc",
    "",
    "-5",
    "25:00",
    "2026-13-01",
    "2026-02-30",
    "10 months",
    "14:5",
    "1.5",
    "03:12 IST",
    "03:12 Mars/Olympus",
    "03:12+25",
  ])("rejects %j and lists the valid forms", (text) => {
    expect(() => parseLogPosition(text)).toThrow(/a log index, 14:05, .* 10m/);
  });
});

describe("in a recording that ends at 03:18 in Berlin, just after daylight saving time has started", () => {
  const end = Date.parse("2026-03-29T01:18Z");
  const lasting = (minutes: number): LogSpan => ({
    first: { index: 10, wall: end - minutes * MINUTE },
    last: { index: 90, wall: end },
    now: null,
    zone: "Europe/Berlin",
  });
  const [short, long] = [lasting(15), lasting(5_000)];

  it.each([
    ["03:12", "2026-03-29 03:12:00 +02:00", "inside", long],
    ["01:12 utc", "2026-03-29 03:12:00 +02:00", "inside", long],
    ["10m", "2026-03-29 03:08:00 +02:00", "inside", long],
    ["22:00", "2026-03-28 22:00:00 +01:00", "inside", long],
    ["03:28", "2026-03-29 03:28:00 +02:00", "after", long],
    ["09:00", "2026-03-29 09:00:00 +02:00", "after", short],
    ["22:00", "2026-03-28 22:00:00 +01:00", "before", short],
    ["999999999999d", "1970-01-01", "before", short],
    ["91", "ends at entry 90, 2026-03-29 03:18:00 +02:00", "after", short],
    ["9", "starts at entry 10, 2026-03-29 03:03:00 +02:00", "before", short],
  ])("%s gives %s", (text, notice, place, span) => {
    expect(resolvePosition(parseLogPosition(text), span)).toMatchObject({
      place,
      notice: expect.stringContaining(notice),
    });
  });

  it("counts from the current time while the master runs", () => {
    const running = { ...long, now: end + 5 * MINUTE };
    expect(resolvePosition(parseLogPosition("10m"), running).notice).toContain("03-29 03:13");
    expect(resolvePosition(parseLogPosition("03:28"), running).notice).toContain("03-28 03:28");
  });

  it("ends a range after its start", () => {
    expect(resolvePosition(parseLogPosition("09:00"), long, end - MINUTE).notice).toContain("03-29 09:00");
  });
});
