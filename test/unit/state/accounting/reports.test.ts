// The period, the steps and the standings of an accounting report, and what it hides from a viewer.
import { expect, test } from "vitest";
import { coverageOf } from "../../../../src/api/accounting/coverage.ts";
import { accountingReplyAt } from "../../../../src/api/accounting/endpoint.ts";
import type { AccountingViewer } from "../../../../src/api/accounting/report.ts";
import type { AccountingReport } from "../../../../src/contract/usage/accounting.ts";
import { HOUR_MS } from "../../../../src/state/accounting/limits.ts";
import { ManualClock } from "../../api/support/manual-clock.ts";
import { Shop, START_MS } from "./rig.ts";

type Hours = readonly [from: number, to: number];

function cover(periods: readonly Hours[], asked: Hours, recorded: Hours) {
  const intervalOf = ([from, to]: Hours) => ({
    from: START_MS + from * HOUR_MS,
    to: START_MS + to * HOUR_MS,
  });
  const { from: sinceMs, to: untilMs } = intervalOf(asked);
  const all = periods.map((each) => ({ ...intervalOf(each), namespaces: [] }));
  const found = coverageOf(all, { by: "job", namespace: undefined, sinceMs, untilMs }, intervalOf(recorded));
  const hours = [found.from, found.to].map((ms) => (ms - START_MS) / HOUR_MS);
  return `${hours.join("-")}: ${found.periods.length} in ${found.starts.length} ${found.step}`;
}

test("a report is rounded outward to the ledger's periods, and leaves out those that only touch it", () => {
  const periods = [
    [0, 24],
    [24, 25],
    [25, 26],
    [26, 27],
  ] as const;
  expect(cover(periods, [24, 26], [0, 27])).toBe("24-26: 2 in 2 hour");
  expect(cover(periods, [24.5, 25.5], [0, 27])).toBe("24-26: 2 in 2 hour");
  expect(cover(periods, [23, 25], [0, 27])).toBe("0-25: 2 in 2 day");
  expect(cover(periods, [-5, 99], [0.5, 26.5])).toBe("0.5-26.5: 4 in 2 day");
  expect(cover(periods, [-5, 99], [24, 27])).toBe("0-27: 4 in 2 day");
});

test.each([
  [49, "49 hour"],
  [50, "3 day"],
  [124 * 24, "124 day"],
  [124 * 24 + 1, "5 month"],
])("a chart of %i hours has the steps %s", (hours, steps) => {
  expect(cover([], [0, hours], [0, hours])).toBe(`0-${hours}: 0 in ${steps}`);
});

/** The log's last entry is two hours old. */
async function report(query: string, limits: Partial<AccountingViewer> = {}): Promise<AccountingReport> {
  const shop = new Shop();
  shop.run("train", "kim", { cpus: 3, mem: 2_048, gpus: 1 });
  shop.run("test", "lee");
  const viewer = { canViewNamespace: () => true, canViewConsumer: () => true, ...limits };
  const reply = await accountingReplyAt(
    shop.state,
    shop.now + 2 * HOUR_MS,
    new URLSearchParams(query),
    viewer,
    new ManualClock(),
  );
  return JSON.parse(String(reply.body));
}

test("running tasks count until now, in each step, and the user with less usage is first in the queue", async () => {
  const step = { cpuHours: 4, largest: [{ cpuHours: 3 }, { cpuHours: 1 }] };
  expect(await report("by=user")).toMatchObject({
    total: { cpuHours: 8, memGbHours: 4, gpuHours: 2 },
    rows: [
      { user: "kim", cpuHours: 6 },
      { user: "lee", cpuHours: 2 },
    ],
    periods: [step, step],
    standings: [
      { user: "lee", position: 1 },
      { user: "kim", position: 2 },
    ],
  });
  expect((await report("by=job")).standings).toEqual([]);
  expect((await report("namespace=Shop")).standings).toMatchObject([
    { namespace: "shop", position: 1, weight: 1 },
  ]);
});

test("a hidden workload counts without its user's name, and a hidden namespace not at all", async () => {
  expect(await report("by=user", { canViewConsumer: (_, { user }) => user === "kim" })).toMatchObject({
    rows: [{ user: "kim" }, { user: "(other)", cpuHours: 2 }],
    standings: [{ user: "kim", position: 2 }],
  });
  const nothing = { total: { cpuHours: 0 }, rows: [], standings: [] };
  expect(await report("", { canViewNamespace: () => false })).toMatchObject(nothing);
  expect(await report("namespace=bank")).toMatchObject(nothing);
});
