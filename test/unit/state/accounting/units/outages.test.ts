// What a task is charged for the time in which no master ran, and when an hour's usage becomes final.
import { describe, expect, test } from "vitest";
import { EXIT_CODE_LABEL } from "../../../../../src/kernel/declarations/launch-failure.ts";
import { advanceLedger, markFormerNamespace, usageUntil } from "../../../../../src/state/accounting/hours.ts";
import {
  ACCOUNTING_OUTAGE_MS_MAX,
  HOUR_MS,
  OPEN_OUTAGES_MAX,
  OUTAGE_CORRECTION_MS,
  PENDING_UPDATES_MS,
} from "../../../../../src/state/accounting/limits.ts";
import { createLedger, noAmounts, type Period } from "../../../../../src/state/accounting/model.ts";
import {
  chargeAdoptedTask,
  chargeOutage,
  correctOutages,
} from "../../../../../src/state/accounting/outages.ts";
import { totalOf } from "../../../../../src/state/accounting/rows.ts";
import { scalars } from "../../support/cluster.ts";
import { revocable } from "../../support/oversubscription.ts";

const HOUR = 1_000 * HOUR_MS;
/** An outage of 100 ms ends at this wall-clock time. */
const END = HOUR + 1_000;
const TASK = { agentId: "p", role: "shop/a", resources: scalars({ cpus: 1 }), wire: {} };
const cpuMs = (periods: readonly Period[]) =>
  totalOf(periods.flatMap(({ namespaces }) => namespaces.flatMap(({ rows }) => rows))).cpus / 1_000;

/** One account holds 2 CPUs from now on. */
function setUp(agent: object | null = {}) {
  const ledger = createLedger(0, HOUR);
  const account = {
    consumer: { kind: "job", name: "a", user: "" },
    holders: 2,
    held: { ...noAmounts(), cpus: 2_000 },
    used: noAmounts(),
    since: 50,
  };
  ledger.accounts.set("shop", new Map([["f", account]]));
  const state = {
    ledger,
    time: 50,
    wall: END,
    namespaces: new Map(),
    agents: new Map(agent && [["p", agent]]),
  };
  const advance = (ms: number, wall = state.wall + ms) => {
    advanceLedger(state as never, ledger, state.time + ms, wall);
    Object.assign(state, { time: state.time + ms, wall });
  };
  return {
    state: state as never,
    ledger,
    account,
    advance,
    used: () => cpuMs(usageUntil(state as never, ledger, state.time)),
  };
}

test("an outage is charged to all that runs, unless it is too long to be true", () => {
  const results = [100, ACCOUNTING_OUTAGE_MS_MAX, ACCOUNTING_OUTAGE_MS_MAX + 1].map((ms) => {
    const { state, used } = setUp();
    chargeOutage(state, ms);
    return used() / ms;
  });
  expect(results).toEqual([2, 2, 0]);
});

test("an outage stays open to corrections for a while, and only a few do", () => {
  const { state, ledger, advance, used } = setUp();
  ledger.accounts.get("shop")?.set("g", { ...setUp().account });
  for (let at = 1; at <= OPEN_OUTAGES_MAX; at++) chargeOutage(state, at);
  expect([ledger.outages.length, ledger.periods, used()]).toEqual([OPEN_OUTAGES_MAX, [], 4 * 36]);
  chargeOutage(state, 100);
  expect([ledger.outages, cpuMs(ledger.periods), used()]).toEqual([
    [{ from: END - 100, to: END, correctableUntil: 50 + OUTAGE_CORRECTION_MS }],
    4 * 36,
    4 * 136,
  ]);
  advance(OUTAGE_CORRECTION_MS - 1, END + HOUR_MS);
  expect([ledger.outages.length, ledger.charges.size]).toEqual([1, 2]);
  advance(1, END + 2 * HOUR_MS);
  expect([ledger.outages.length, ledger.charges.size, cpuMs(ledger.periods)]).toEqual([
    0,
    0,
    4 * (136 + OUTAGE_CORRECTION_MS),
  ]);
});

describe("a task that ends after an outage of 100 ms", () => {
  const ended = (state: string, wire: object | string = {}, ms = 30) => ({ state, wire, at: END - 100 + ms });
  const RETURNED = { reregisteredAt: END };

  test.each<[object | undefined, object | null, number, number]>([
    [ended("TASK_FINISHED"), {}, 0, 30],
    [ended("TASK_KILLED", { source: "SOURCE_AGENT" }), {}, 0, 30],
    [ended("TASK_KILLED", ""), {}, 0, 30],
    [ended("TASK_FAILED", { labels: { labels: [{ key: EXIT_CODE_LABEL, value: "1" }] } }), {}, 0, 30],
    [ended("TASK_FINISHED", {}, -5), {}, 0, 0],
    [ended("TASK_FINISHED", {}, 105), {}, 0, 100],
    [ended("TASK_FAILED"), {}, 0, 0],
    [ended("TASK_GONE"), null, 0, 0],
    [ended("TASK_KILLED", { source: "SOURCE_MASTER" }), {}, 0, 0],
    [undefined, RETURNED, PENDING_UPDATES_MS, 0],
    [undefined, RETURNED, PENDING_UPDATES_MS + 1, 100],
    [undefined, { reregisteredAt: END - 1 }, 2 * PENDING_UPDATES_MS, 0],
    [undefined, {}, 2 * PENDING_UPDATES_MS, 0],
  ])("with the status %j, on the agent %j, %i ms later, is charged %i ms", (status, agent, laterMs, ms) => {
    const { state, ledger, used } = setUp(agent);
    chargeOutage(state, 100);
    correctOutages(
      { ...(state as object), wall: END + laterMs } as never,
      ledger,
      "f",
      TASK as never,
      END - 1,
      status as never,
    );
    expect([used() - 100, ledger.charges.size]).toEqual([ms, ms === 30 ? 2 : 1]);
  });

  test.each<[string, object, number, number]>([
    ["f", { resources: scalars({ cpus: 2 }) }, 0, 0],
    ["f", {}, END, 200],
    ["g", {}, 0, 200],
    ["f", { role: "bank" }, 0, 200],
    ...[scalars({ cpus: 3 }), scalars({ cpus: 1, mem: 1 }), scalars({ cpus: 1, gpus: 1 })].map(
      (resources): [string, object, number, number] => ["f", { resources }, 0, 200],
    ),
    ...[{ cpus: 1 }, { mem: 1 }].map((each): [string, object, number, number] => [
      "f",
      { resources: [...TASK.resources, ...revocable(each)] },
      0,
      200,
    ]),
  ])("is refunded only what its account was charged for it: case %#", (key, task, startedAt, ms) => {
    const { state, ledger, used } = setUp();
    chargeOutage(state, 100);
    correctOutages(state, ledger, key, { ...TASK, ...task } as never, startedAt, undefined);
    expect(used()).toBe(ms);
  });
});

test.each<[object, object, object, number]>([
  [{}, {}, {}, 30],
  [{}, {}, { at: 0 }, 100],
  [
    { restore: { at: END, backupAt: 0 } },
    {},
    { at: END - ACCOUNTING_OUTAGE_MS_MAX },
    ACCOUNTING_OUTAGE_MS_MAX,
  ],
  [{ restore: { at: END, backupAt: 0 } }, {}, { at: END - ACCOUNTING_OUTAGE_MS_MAX - 1 }, 0],
  [{}, {}, { at: END }, 0],
  [{}, {}, { uuid: "u" }, 0],
  [{}, {}, { state: "TASK_STAGING" }, 0],
  [{}, { launchedAt: END - 1 }, {}, 0],
  [{}, { agentId: "unknown" }, {}, 0],
  [{ agents: new Map([["p", {}]]) }, {}, {}, 0],
  [{ restore: undefined }, {}, {}, 0],
  [{ ledger: undefined }, {}, {}, 0],
])("a task that a backup lacks is charged from its last report: case %#", (changes, task, status, ms) => {
  const { state, ledger, used } = setUp({ inventory: {} });
  const restored = { ...(state as object), restore: { at: END, backupAt: END - 100 }, ...changes } as never;
  const running = { state: "TASK_RUNNING", uuid: null, at: END - 30, ...status } as never;
  const framework = { id: "f", spec: { name: "f", principal: null } } as never;
  for (const _ of [1, 2])
    chargeAdoptedTask(restored, framework, { ...TASK, launchedAt: END, ...task } as never, running);
  expect([used(), ledger.charges.size]).toEqual([2 * ms, Math.min(1, ms)]);
});

describe("an hour ends", () => {
  const LEFT = HOUR + HOUR_MS - END;

  test.each<[number, number | undefined, number, number[]]>([
    [LEFT - 1, undefined, 0, []],
    [LEFT, undefined, 1, [LEFT]],
    [LEFT + HOUR_MS + 5, undefined, 2, [LEFT, HOUR_MS, 5]],
    [LEFT, END, 0, [LEFT]],
    [5, HOUR, 0, []],
    [5, HOUR - 1, -1, [5]],
    [5, HOUR + HOUR_MS, 1, [5]],
  ])("after %i ms, with the wall clock at %s, moves %i hours and stores %j", (ms, wall, hours, stored) => {
    const { ledger, advance, used } = setUp();
    advance(ms, wall);
    expect([(ledger.hour - HOUR) / HOUR_MS, ledger.periods.map((each) => cpuMs([each]) / 2), used()]).toEqual(
      [hours, stored, 2 * ms],
    );
  });

  test("without a period if nothing was used, and with the accounts that were closed in it", () => {
    const { ledger, account, advance, used } = setUp();
    account.held.cpus = 0;
    advance(2 * HOUR_MS);
    expect(ledger.periods).toEqual([]);
    ledger.ended.set("bank", [{ ...account.consumer, ...noAmounts(), cpus: 7_000 }]);
    Object.assign(account.used, { mem: 1, gpus: 1, revocable: { cpus: 1, mem: 1 } });
    advance(HOUR_MS);
    expect([used(), ledger.ended.size, account.used]).toStrictEqual([7, 0, noAmounts()]);
  });

  test("early for a namespace whose name is reused", () => {
    const { state, ledger, account, advance } = setUp();
    ledger.accounts.set("bank", new Map([["f", structuredClone(account)]]));
    advance(5);
    chargeOutage(state, 100);
    markFormerNamespace(state, "shop");
    const rows = ledger.periods.flatMap(({ namespaces }) => namespaces);
    expect(rows.map(({ namespace, isFormer, rows }) => [namespace, isFormer, totalOf(rows).cpus])).toEqual([
      ["shop", true, 210_000],
      ["bank", undefined, 210_000],
    ]);
  });
});
