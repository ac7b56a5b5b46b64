// The ledger covers a year within its limits, and its totals stay exact beyond them.
import { expect, test } from "vitest";
import { ACCOUNTING_REPORT_ROWS_MAX } from "../../../../src/api/accounting/limits.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { asId, asMillis } from "../../../../src/kernel/ids.ts";
import {
  ACCOUNTING_DAYS_KEPT,
  ACCOUNTING_HOURS_KEPT,
  ACCOUNTING_MONTHS_KEPT,
  ACCOUNTING_NAME_CHARACTERS_MAX,
  ACCOUNTING_ROLES_MAX,
  ACCOUNTING_USERS_MAX,
  ACCOUNTING_WORKLOADS_MAX,
  DAY_MS,
  HOUR_MS,
} from "../../../../src/state/accounting/limits.ts";
import { OTHER } from "../../../../src/state/accounting/model.ts";
import { lengthOf } from "../../../../src/state/accounting/periods.ts";
import { MERGED_ROWS_MAX, mergeNamespaces, totalOf } from "../../../../src/state/accounting/rows.ts";
import type { Event } from "../../../../src/state/events.ts";
import { evolve } from "../../../../src/state/evolve.ts";
import { statusOf } from "../support/cluster.ts";
import { declaredTask, hoursByJob, reportOf, Shop, START_MS } from "./rig.ts";

/** Runs a task for 360 ms, which is 0.0001 hours, without the test cluster's checks. */
function runBriefly(
  shop: Shop,
  role: string,
  name: string,
  user: string,
  amounts = { cpus: 1, gpus: 0 },
): void {
  const { frameworkId, agentId } = shop;
  const { taskId, resources, wire } = declaredTask(agentId, "t", `/${role}/${name}`, user, amounts);
  const task = { frameworkId, agentId, taskId };
  const apply = (event: Event) =>
    evolve(shop.state, event, asMillis(shop.now), asMillis(shop.now + shop.wallOffsetMs));
  const used = resources.filter(({ name }) => name === "cpus" || amounts.gpus > 0);
  apply({ kind: "TaskLaunched", ...task, role: asId(role), resources: used, wire, executor: null });
  shop.wait(360);
  apply({
    kind: "TaskStatusUpdated",
    ...task,
    status: statusOf("TASK_FINISHED", null, 0),
    latestState: "TASK_FINISHED",
  });
}

function withRoles(): Shop {
  const shop = new Shop();
  shop.subscribe({ roles: [asId("shop"), asId("bank")], principal: "ci" }, shop.frameworkId);
  return shop;
}

test("endless job names cost only their own namespace the names of its smallest jobs", async () => {
  const shop = withRoles();
  const count = 12_000;
  runBriefly(shop, "bank", "tiny", "lee", { cpus: 0.01, gpus: 0 });
  runBriefly(shop, "shop", "gpu", "kim", { cpus: 0.01, gpus: 1 });
  for (let at = 0; at < count; at++) runBriefly(shop, "shop", `job-${at}`, at % 4 === 0 ? "kim" : "sam");
  const { ended, periods, accounts } = assertDefined(shop.state.ledger, "the ledger");
  expect(accounts.size).toBe(0);
  expect(ended.get("shop")?.length).toBeLessThan(2 * MERGED_ROWS_MAX);
  expect(periods[0]?.namespaces.map(({ rows }) => rows.length)).toEqual([1, ACCOUNTING_WORKLOADS_MAX + 2]);
  expect(await hoursByJob(shop)).toMatchObject({ "/bank/tiny": 0.000001, "/shop/gpu": 0.000001 });
  const { rows } = await reportOf(shop, "by=user");
  expect(Object.fromEntries(rows.map(({ user, cpuHours }) => [user, cpuHours]))).toEqual({
    kim: 0.300001,
    sam: 0.9,
    lee: 0.000001,
  });
});

test("endless and very long user names are bounded too", async () => {
  const shop = withRoles();
  for (let at = 0; at < 1_000; at++) runBriefly(shop, "shop", "job", `${at}`.padEnd(300, "x"));
  shop.wait(HOUR_MS);
  shop.touch();
  const { rows, total } = await reportOf(shop, "by=user");
  expect([rows.length, total.cpuHours]).toEqual([ACCOUNTING_WORKLOADS_MAX + ACCOUNTING_USERS_MAX + 1, 0.1]);
  expect([rows[0]?.user, rows[1]?.user?.length]).toEqual([OTHER, ACCOUNTING_NAME_CHARACTERS_MAX]);
});

test("roles without a namespace cannot displace a namespace", () => {
  const rowsOf = (cpus: number) => [{ kind: "job", name: "/a", user: "", cpus, mem: 0, gpus: 0 }];
  const roles = Array.from({ length: 1_000 }, (_, at) => ({ namespace: `role-${at}`, rows: rowsOf(10) }));
  const merged = mergeNamespaces(
    [...roles, { namespace: "bank", rows: rowsOf(1) }],
    new Map([["bank", true]]),
  );
  expect([merged.length, merged[0]?.namespace, merged.at(-1)?.namespace]).toEqual([
    ACCOUNTING_ROLES_MAX + 2,
    "bank",
    OTHER,
  ]);
  expect(totalOf(merged.flatMap(({ rows }) => rows)).cpus).toBe(10_001);
});

test("a report sums its smallest rows", async () => {
  const shop = new Shop();
  const row = { kind: "job", user: "", cpus: 1_000 * HOUR_MS, mem: 0, gpus: 0 };
  const many = Array.from({ length: ACCOUNTING_REPORT_ROWS_MAX + 3 }, (_, at) => ({
    ...row,
    name: `/${at}`,
  }));
  const period = { from: START_MS, to: START_MS + HOUR_MS, namespaces: [{ namespace: "shop", rows: many }] };
  assertDefined(shop.state.ledger, "the ledger").periods = [period];
  const { rows } = await reportOf(shop, "by=job");
  expect([rows.length, rows.at(-1)]).toMatchObject([
    ACCOUNTING_REPORT_ROWS_MAX + 1,
    { name: OTHER, cpuHours: 3 },
  ]);
});

test.each([
  ["an entry every 17 hours", 17],
  ["no entries", 600 * 24],
])("keeps hours, then days, then months for more than a year, with %s", async (_, stepHours) => {
  const shop = new Shop();
  shop.run("web");
  const end = shop.now + (600 * 24 + 5) * HOUR_MS;
  while (shop.now < end) {
    shop.wait(Math.min(stepHours * HOUR_MS, end - shop.now));
    shop.touch();
  }
  const lengths = shop.state.ledger?.periods.map(lengthOf) ?? [];
  expect(lengths.filter((ms) => ms > DAY_MS)).toHaveLength(ACCOUNTING_MONTHS_KEPT);
  expect(lengths.length).toBeLessThan(
    ACCOUNTING_HOURS_KEPT + 24 + ACCOUNTING_DAYS_KEPT + 31 + ACCOUNTING_MONTHS_KEPT,
  );
  const expected = [
    ["since=48h", "2027-08-22T05:00", "2027-08-24T05:00", "hour"],
    ["since=7d", "2027-08-17T00:00", "2027-08-24T05:00", "day"],
    ["since=60d", "2027-06-25T00:00", "2027-08-24T05:00", "day"],
    ["since=1y", "2026-08-01T00:00", "2027-08-24T05:00", "month"],
    ["since=5y", "2026-06-01T00:00", "2027-08-24T05:00", "month"],
    ["since=2027-07&until=2027-08", "2027-07-01T00:00", "2027-08-01T00:00", "day"],
    ["since=2027-02-10&until=2027-02-11", "2027-02-01T00:00", "2027-03-01T00:00", "month"],
  ];
  for (const [query, ...coverage] of expected) {
    const { from, to, step, total, periods } = await reportOf(shop, query);
    expect([from.slice(0, 16), to.slice(0, 16), step], query).toEqual(coverage);
    const hours = (Date.parse(to) - Date.parse(from)) / HOUR_MS;
    expect([total.cpuHours, periods.reduce((sum, each) => sum + each.cpuHours, 0)], query).toEqual([
      hours,
      hours,
    ]);
  }
});
