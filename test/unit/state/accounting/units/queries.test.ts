// How the parameters of an accounting report are read, and how its period is rounded and summed.
import { expect, test } from "vitest";
import { coverageOf } from "../../../../../src/api/accounting/coverage.ts";
import { ACCOUNTING_CHART_ROWS } from "../../../../../src/api/accounting/limits.ts";
import { parseAccountingQuery } from "../../../../../src/api/accounting/query.ts";
import { buildReport } from "../../../../../src/api/accounting/report.ts";
import { err, ok } from "../../../../../src/kernel/result.ts";
import { DAY_MS, HOUR_MS } from "../../../../../src/state/accounting/limits.ts";
import { createLedger, noAmounts } from "../../../../../src/state/accounting/model.ts";

const NOW = Date.parse("2026-12-21T14:30Z");
const parse = (parameters: Record<string, string>) =>
  parseAccountingQuery(new URLSearchParams(parameters), NOW);
const FORMATS =
  "expecting a duration such as 12h, 7d or 1y, or a time in UTC such as 2026-12, 2026-12-21 or 2026-12-21T14:00";

test.each([
  ["2026-11", "2026-11-01T00:00Z"],
  [" 2026-11-30 ", "2026-11-30T00:00Z"],
  ["2026-11-02t03:04", "2026-11-02T03:04Z"],
  ["2026-11-02 03:04:05 utc", "2026-11-02T03:04:05Z"],
  ["2026-11-02T03:04:05.678z", "2026-11-02T03:04:05.678Z"],
  ["2026-11-02T03:04+01:30", "2026-11-02T01:34Z"],
  ["2026-11-02T03:04-01:00", "2026-11-02T04:04Z"],
  ["1700000000000", "2023-11-14T22:13:20Z"],
  ["12h", "2026-12-21T02:30Z"],
  ["10W", "2026-10-12T14:30Z"],
  ["1 week", "2026-12-14T14:30Z"],
  ["2 weeks", "2026-12-07T14:30Z"],
  ["1y", "2025-12-21T14:30Z"],
  ["1year", "2025-12-21T14:30Z"],
  ["2years", "2024-12-21T14:30Z"],
])("the time %s is %s", (text, time) => {
  expect(parse({ since: text })).toMatchObject(ok({ sinceMs: Date.parse(time) }));
  expect(parse({ since: "9y", until: text })).toMatchObject(ok({ untilMs: Date.parse(time) }));
});

test.each([
  "2026-02-30",
  "x2026-11",
  "2026-11x",
  "2026-11-02T03",
  "2026-11-02T25:00",
  "x1700000000000",
  "1700000000000x",
  "x1w",
  "1wx",
])("%s is no time", (text) => {
  expect([parse({ since: text }), parse({ until: text })]).toEqual(
    ["since", "until"].map((name) => err(`Invalid ${name} '${text}': ${FORMATS}`)),
  );
});

test("a query has defaults, ignores case, and names what is wrong", () => {
  const usual = { by: "namespace", sinceMs: NOW - 7 * DAY_MS, untilMs: Infinity, namespace: undefined };
  expect([parse({ by: " ", namespace: "" }), parse({ by: "User", namespace: "Shop", until: "NOW" })]).toEqual(
    [ok(usual), ok({ ...usual, by: "user", namespace: "shop" })],
  );
  expect(
    [{ from: "1d" }, { by: "team" }, { since: "1d", until: "24h" }, { since: "2027-01" }].map(parse as never),
  ).toEqual([
    err("Unknown parameter 'from': expecting since, until, by, namespace"),
    err("Invalid by 'team': expecting namespace, user, job"),
    err("The period is empty: since '1d' is not before '24h'"),
    err("The period is empty: since '2027-01' is not before 'now'"),
  ]);
});

/** In hours. The ledger has the first day as a whole, and then three hours. */
test.each<[number, number, number, number, string]>([
  [24, 26, 0, 99, "24 to 26: 2 periods, 2 of hour"],
  [24.5, 25.5, 0, 99, "24 to 26: 2 periods, 2 of hour"],
  [23, 25, 0, 99, "0 to 25: 2 periods, 2 of day"],
  [2, 3, 0, 99, "0 to 24: 1 periods, 1 of day"],
  [24, Infinity, 24.5, 26.5, "24.5 to 26.5: 3 periods, 3 of hour"],
  [24, Infinity, 25, 27, "24 to 27: 3 periods, 3 of hour"],
  [30.5, 31.5, 0, 99, "30 to 32: 0 periods, 2 of hour"],
  [30, 32, 40, 99, "32 to 32: 0 periods, 1 of hour"],
  [24, Infinity, 0, 73, "24 to 73: 3 periods, 49 of hour"],
  [24, Infinity, 0, 74, "24 to 74: 3 periods, 3 of day"],
  [24, Infinity, 0, 3_000, "24 to 3000: 3 periods, 124 of day"],
  [24, Infinity, 0, 3_001, "24 to 3001: 3 periods, 5 of month"],
])("a query from %d to %d, recorded from %d to %d, covers %s", (since, until, start, now, expected) => {
  const all = [
    [0, 24],
    [24, 25],
    [25, 26],
    [26, 27],
  ].map(([from = 0, to = 0]) => ({ from: from * HOUR_MS, to: to * HOUR_MS, namespaces: [] }));
  const query = { sinceMs: since * HOUR_MS, untilMs: until * HOUR_MS } as never;
  const { from, to, periods, step, starts } = coverageOf(all, query, {
    from: start * HOUR_MS,
    to: now * HOUR_MS,
  });
  expect(`${from / HOUR_MS} to ${to / HOUR_MS}: ${periods.length} periods, ${starts.length} of ${step}`).toBe(
    expected,
  );
});

test("a report converts to hours, hides what the viewer may not see, and charts its largest rows", async () => {
  const unit = 1_000 * HOUR_MS;
  const row = (name: string, cpus: number, more = {}) => ({
    kind: "job",
    name,
    user: "kim",
    ...noAmounts(),
    cpus: cpus * unit,
    ...more,
  });
  const all = {
    user: "",
    mem: 2_048 * unit,
    gpus: 3 * unit,
    revocable: { cpus: 4 * unit, mem: 5_120 * unit },
  };
  const rowsOf = [
    { shop: [row("a", 1, all), row("hidden", 2)], bank: [row("a", 9)] },
    { shop: [..."bcdef"].map((name) => row(name, 1)) },
  ];
  const periods = rowsOf.map((each, at) => ({
    from: at * HOUR_MS,
    to: (at + 1) * HOUR_MS,
    namespaces: Object.entries(each).map(([namespace, rows]) => ({ namespace, rows })),
  }));
  const source = {
    ledger: { ...createLedger(0, HOUR_MS), periods },
    time: 5,
    wall: 2 * HOUR_MS - 2,
    now: 7,
  } as never;
  const viewer = {
    canViewNamespace: ({ namespace }: { namespace: string }) => namespace === "shop",
    canViewConsumer: (_: string, { name }: { name: string }) => name !== "hidden",
  };
  const report = (by: string, namespace?: string) =>
    buildReport(source, { by, sinceMs: 0, untilMs: Infinity, namespace } as never, viewer, async () => {});
  const hours = { cpuHours: 1, memGbHours: 2, gpuHours: 3, revocableCpuHours: 4, revocableMemGbHours: 5 };
  const byJob = await report("job");
  expect(byJob).toMatchObject({
    total: { ...hours, cpuHours: 8 },
    to: "1970-01-01T02:00:00.000Z",
    periods: [{ cpuHours: 3 }, { cpuHours: 5 }],
  });
  const other = {
    namespace: "shop",
    kind: "",
    name: "(other)",
    user: "(other)",
    cpuHours: 2,
    memGbHours: 0,
    gpuHours: 0,
  };
  expect(byJob.rows.slice(0, 2)).toEqual([
    { namespace: "shop", kind: "job", name: "a", user: null, ...hours },
    other,
  ]);
  expect(byJob.periods.map(({ largest }) => largest.map(({ cpuHours }) => cpuHours).join(""))).toEqual(
    ["12000", "00111"].map((each) => each.slice(0, ACCOUNTING_CHART_ROWS)),
  );
  expect((await report("user")).rows.map((each) => Object.values(each).slice(0, 2))).toEqual([
    [null, 1],
    ["kim", 5],
    ["(other)", 2],
  ]);
  expect([(await report("namespace")).rows, (await report("job", "bank")).rows]).toEqual([
    [{ namespace: "shop", ...hours, cpuHours: 8 }],
    [],
  ]);
});
