// The sums of the ledger: amounts, consumers, rows beyond their limits, and periods that age.
import { describe, expect, test } from "vitest";
import { encodedTaskInfo } from "../../../../../src/contract/codec/encoded.ts";
import { creatorLabels } from "../../../../../src/kernel/declarations/workload.ts";
import {
  accountedUser,
  accountKey,
  consumerOf,
  labelsOf,
} from "../../../../../src/state/accounting/consumers.ts";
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
} from "../../../../../src/state/accounting/limits.ts";
import {
  addAmounts,
  addScalars,
  createLedger,
  isPositive,
  noAmounts,
  type Period,
  toRow,
} from "../../../../../src/state/accounting/model.ts";
import { addPeriods, periodsOfHolding } from "../../../../../src/state/accounting/periods.ts";
import {
  largestFirst,
  mergeNamespaces,
  mergeRows,
  totalOf,
} from "../../../../../src/state/accounting/rows.ts";
import { scalars } from "../../support/cluster.ts";
import { revocable } from "../../support/oversubscription.ts";

const row = (name: string, cpus: number, user = "kim", kind = "job") => ({
  kind,
  name,
  user,
  ...noAmounts(),
  cpus,
});
const times = <Item>(count: number, make: (at: number) => Item) =>
  Array.from({ length: count }, (_, at) => make(at));

test("revocable amounts are kept apart, and leave no field once they are gone", () => {
  const ports = { name: "cpus", meta: "", value: { kind: "ranges", ranges: [] } } as const;
  const regular = [...scalars({ cpus: 1, mem: 2, gpus: 3, disk: 9 }), ports];
  const sum = addScalars(noAmounts(), [...regular, ...revocable({ cpus: 4, mem: 5 })]);
  const doubled = { cpus: 2_000, mem: 4_000, gpus: 6_000, revocable: { cpus: 8_000, mem: 10_000 } };
  expect(toRow(row("a", 0), addAmounts(noAmounts(), sum, 2))).toEqual({ ...row("a", 0), ...doubled });
  const without = (amounts: Record<string, number>) =>
    addScalars(structuredClone(sum), [...regular, ...revocable(amounts)], -1);
  expect([without({ cpus: 4 }).revocable, without({ mem: 5 }).revocable]).toEqual([
    { cpus: 0, mem: 5_000 },
    { cpus: 4_000, mem: 0 },
  ]);
  expect(toRow(row("a", 0), without({ cpus: 4, mem: 5 }))).toStrictEqual(row("a", 0));
  const amounts = [{}, { cpus: 1 }, { mem: 1 }, { gpus: 1 }, without({ cpus: 4 })];
  expect(amounts.map((each) => isPositive({ ...noAmounts(), ...each }))).toEqual([
    false,
    true,
    true,
    true,
    true,
  ]);
});

test("a task counts toward what it declares, or else toward its framework and that principal", () => {
  const framework = (principal: string | null) => ({ id: "f", spec: { name: "spark", principal } }) as never;
  expect(consumerOf(framework("ci"), { workload: "", user: "" }, "services")).toEqual({
    kind: "framework",
    name: "spark",
    user: "ci",
  });
  const users = [
    ["services", ""],
    [null, undefined],
    ["services", "kim"],
  ] as const;
  expect(
    users.map(([principal, declared]) => accountedUser(framework(principal), declared, "services")),
  ).toEqual(["", "", "kim"]);
  const labels = [
    ["", ""],
    ["a", ""],
    ["", "a"],
  ].map(([workload = "", user = ""]) => ({ workload, user }));
  expect(labels.map((each) => accountKey(framework(null), each))).toEqual(["f", "f\na\n", "f\n\na"]);
  const start = "😀".padEnd(ACCOUNTING_NAME_CHARACTERS_MAX - 1, "a");
  expect(["b", "bc", "😀"].map((end) => accountedUser(framework(null), start + end, undefined))).toEqual([
    `${start}b`,
    `${start}b`,
    start,
  ]);
});

describe("rows", () => {
  test("are ordered by their largest share of any resource", () => {
    const rows = [{ cpus: 3, mem: 100 }, { cpus: 7 }, { gpus: 1 }, { mem: 400 }].map((each) => ({
      ...noAmounts(),
      ...each,
    }));
    expect(largestFirst(rows, (each) => each).map((each) => rows.indexOf(each))).toEqual([2, 3, 1, 0]);
    for (const name of ["cpus", "mem", "gpus"])
      expect(largestFirst([1, 2], (amount) => ({ ...noAmounts(), [name]: amount }))).toEqual([2, 1]);
  });

  test("beyond the limits lose their workload, and then their user, but not their amounts", () => {
    const named = times(ACCOUNTING_WORKLOADS_MAX, (at) => row(`${at}`, 100 + at));
    expect(mergeRows([...named, row("0", 1)])).toEqual([row("0", 101), ...named.slice(1)]);
    const sum = (cpus: number, user: string) => row("(other)", cpus, user, "");
    const further = times(ACCOUNTING_USERS_MAX, (at) => row("a", 5, `u${at}`));
    const merged = mergeRows([
      row("b", 2, "lee"),
      sum(1_000, "u0"),
      ...further,
      ...named,
      row("b", 1, "ann"),
    ]);
    expect(merged).toEqual([
      ...named.toReversed(),
      sum(1_005, "u0"),
      ...further.slice(1).map(({ user }) => sum(5, user)),
      sum(3, "(other)"),
    ]);
  });

  test("of roles without a namespace are summed beyond their limit, and a former namespace stays apart", () => {
    const of = (namespace: string, cpus: number, more = {}) => ({
      namespace,
      rows: [row("a", cpus)],
      ...more,
    });
    const [roles, namespaces] = [
      times(ACCOUNTING_ROLES_MAX, (at) => of(`${at}`, 10 + at)),
      new Map([["shop", {}]]),
    ];
    expect(mergeNamespaces([...roles, of("shop", 1), of("shop", 1)], namespaces)).toEqual([
      ...roles,
      of("shop", 2),
    ]);
    const all = [of("small", 2), ...roles, of("shop", 1), of("shop", 3, { isFormer: true })];
    expect(mergeNamespaces(all, namespaces)).toEqual([
      of("shop", 1),
      ...roles.toReversed(),
      of("(other)", 5),
    ]);
  });
});

describe("periods", () => {
  const HELD = [{ namespace: "shop", rows: [row("a", 1)] }];
  const END = Date.parse("2026-06-10T12:30Z");
  const usageOf = (periods: readonly Period[]) =>
    totalOf(periods.flatMap(({ namespaces }) => namespaces.flatMap(({ rows }) => rows))).cpus;
  /** The numbers of months, days and hours. */
  const countsOf = (periods: readonly Period[]) =>
    [(ms: number) => ms > DAY_MS, (ms: number) => ms === DAY_MS, (ms: number) => ms === HOUR_MS].map(
      (is) => periods.filter(({ from, to }) => is(to - from)).length,
    );

  test.each([
    ["2026-06-10T12:30Z", [0, 0, 0]],
    ["2026-06-08T00:00Z", [0, 0, 61]],
    ["2026-06-07T23:00Z", [0, 1, 61]],
    ["2026-04-01T00:00Z", [0, 68, 61]],
    ["2026-03-31T00:00Z", [1, 68, 61]],
  ])("of holding since %s are %j months, days and hours", (since, counts) => {
    const periods = periodsOfHolding(HELD, { from: Date.parse(since), to: END });
    expect([countsOf(periods), usageOf(periods)]).toEqual([counts, END - Date.parse(since)]);
  });

  test("of holding reach back only a little further than the ledger", () => {
    expect([
      usageOf(periodsOfHolding(HELD, { from: 0, to: END })) / DAY_MS,
      periodsOfHolding([], { from: 0, to: END }),
    ]).toEqual([496, []]);
  });

  function ledgerWith(periods: readonly Period[]) {
    const ledger = createLedger(7, 0);
    addPeriods(ledger, periods, new Map());
    return ledger;
  }
  const consecutive = (count: number, ms: number) =>
    times(count, (at) => ({ from: at * ms, to: (at + 1) * ms, namespaces: HELD }));

  test.each([
    [ACCOUNTING_HOURS_KEPT + 23, HOUR_MS, [0, 0, 72]],
    [ACCOUNTING_HOURS_KEPT + 24, HOUR_MS, [0, 1, 49]],
    [ACCOUNTING_DAYS_KEPT + 30, DAY_MS, [0, 92, 0]],
    [ACCOUNTING_DAYS_KEPT + 31, DAY_MS, [1, 62, 0]],
  ])("%i of %i ms age into %j months, days and hours, in any order", (count, ms, counts) => {
    const { periods, startedAt } = ledgerWith(consecutive(count, ms).reverse());
    expect([countsOf(periods), usageOf(periods), startedAt, periods[0]?.from]).toEqual([counts, count, 7, 0]);
  });

  test("join the longest one that contains them, and the oldest months are dropped", () => {
    const [hour, day] = [consecutive(1, HOUR_MS), consecutive(1, DAY_MS)];
    for (const both of [
      [...hour, ...day],
      [...day, ...hour],
    ])
      expect(ledgerWith(both).periods).toEqual([
        { from: 0, to: DAY_MS, namespaces: [{ namespace: "shop", rows: [row("a", 2)] }] },
      ]);
    const months = times(ACCOUNTING_MONTHS_KEPT + 1, (at) => ({
      from: Date.UTC(2025, at),
      to: Date.UTC(2025, at + 1),
      namespaces: HELD,
    }));
    expect(ledgerWith(months)).toMatchObject({ periods: months.slice(1), startedAt: Date.UTC(2025, 1) });
  });
});

test("a task's user is read in either encoding, also without a workload", () => {
  const info = { name: "t", task_id: { value: "t" }, agent_id: { value: "p" } };
  const labeled = { ...info, labels: { labels: creatorLabels("zoë") } };
  expect([info, labeled, encodedTaskInfo(labeled)].map((wire) => labelsOf({ wire } as never))).toEqual(
    ["", "zoë", "zoë"].map((user) => ({ workload: "", user })),
  );
});
