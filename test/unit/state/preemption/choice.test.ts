// The choice among the possible victims on one agent, with a claimant whose debts and protections the test states.
import { expect, test, vi } from "vitest";
import { type Resources, scalarOf } from "../../../../src/allocator/index.ts";
import {
  chooseVictims,
  comparePlans,
  sortCandidates,
} from "../../../../src/state/scheduling/victims/victims.ts";
import { scalars } from "../support/cluster.ts";

const [DYING, EVICTED] = [{ reason: null }, { reason: { kind: "backfill" } }];
const MEMORY = { resources: scalars({ mem: 1 }), total: scalars({ mem: 1 }) };
const ROLES = { compareRoles: (a: string, b: string) => Number(b === "greedy") - Number(a === "greedy") };

function candidate(cpus: number, more = {}) {
  const resources = scalars({ cpus });
  return {
    role: "dev",
    tasks: ["t"],
    resources,
    total: resources,
    reason: { kind: "priority" },
    priority: 1,
    gangSize: 0,
    lostWork: 1,
    launchedAt: 5,
    ...more,
  };
}

/** The claimant must free `debt` CPUs within `scope`, and at most `budget` tasks may stop. @returns the victims' positions */
function choose(
  candidates: object[],
  missing: number,
  { debt = 0, scope = null as string | null, budget = 9, acceptsLess = false } = {},
) {
  const used = { paid: 0, stopped: 0 };
  const unpaidDebts = () => (used.paid < debt ? [{ scope, resource: "cpus" }] : []);
  const charge = (role: string, total: Resources, change: number) => {
    if (role === (scope ?? role))
      used.paid -= (change * scalarOf(total, "cpus")) / scalarOf(scalars({ cpus: 1 }), "cpus");
  };
  const count = (_: unknown, change: number) => {
    used.stopped -= change;
  };
  const ledger = {
    charge,
    pathOf: (role: string) => [role],
    budgetsOf: () => ({ count, allows: () => used.stopped < budget }),
  };
  const protectionOf = vi.fn((role: string, ..._: unknown[]) => (role === "guaranteed" ? "guarantee" : null));
  const choice = {
    claimant: { ...ROLES, ledger, debts: unpaidDebts(), unpaidDebts, protectionOf },
    placement: { usable: (all: Resources) => all },
    protectedBy: new Set(),
  };
  const victims = chooseVictims(
    choice as never,
    [...candidates] as never,
    missing === 0 ? [] : scalars({ cpus: missing }),
    acceptsLess,
  );
  expect(used, "the ledger is unchanged").toEqual({ paid: 0, stopped: 0 });
  return {
    victims: victims?.map((each) => candidates.indexOf(each)).join(""),
    protectedBy: [...choice.protectedBy],
    protectionOf,
  };
}

const ONE = () => candidate(1);

test.each([
  ["nobody if nothing is missing", [ONE()], 0, {}, ""],
  ["nobody if all are too few", [ONE()], 2, {}, undefined],
  ["a part if that is accepted", [candidate(1, MEMORY), ONE()], 2, { acceptsLess: true }, "1"],
  ["no useless part", [candidate(1, MEMORY)], 2, { acceptsLess: true }, undefined],
  ["the preferred ones", [ONE(), ONE(), candidate(1, DYING)], 2, {}, "20"],
  ["no victim that a later one makes unnecessary", [ONE(), ONE(), candidate(3)], 4, {}, "02"],
  ["the larger one of two", [ONE(), candidate(2, { priority: 2 })], 2, {}, "1"],
  ["one task in place of two", [candidate(1, DYING), ONE(), candidate(2, { lostWork: 2 })], 2, {}, "2"],
  [
    "one task of the last one's priority",
    [ONE(), ONE(), candidate(1, { priority: 2 }), candidate(3, { priority: 2 })],
    3,
    {},
    "3",
  ],
  ["two, if the one has a higher priority", [ONE(), ONE(), candidate(2, { priority: 2 })], 2, {}, "01"],
  ["two, if the one is a gang", [ONE(), ONE(), candidate(2, { gangSize: 2 })], 2, {}, "01"],
  ["two, if the one loses more work", [ONE(), ONE(), candidate(2, { lostWork: 3 })], 2, {}, "01"],
  ["two, if the one is protected", [ONE(), ONE(), candidate(2, { role: "guaranteed" })], 2, {}, "01"],
  ["enough to pay a debt", [candidate(1, MEMORY), ONE(), ONE(), ONE()], 1, { debt: 2, budget: 2 }, "12"],
  ["no more than a debt needs", [ONE(), ONE(), candidate(3)], 0, { debt: 4 }, "02"],
  [
    "only within the debt's role",
    [ONE(), candidate(1, { role: "own" })],
    0,
    { debt: 1, scope: "own", budget: 1 },
    "1",
  ],
  ["nobody if the debt remains", [ONE()], 1, { debt: 2 }, undefined],
  [
    "dying and evicted tasks despite their budget",
    [candidate(1, DYING), candidate(1, EVICTED)],
    2,
    { budget: 0 },
    "01",
  ],
])("chooses %s", (_, candidates, missing, options, expected) => {
  expect(choose(candidates, missing, options).victims).toBe(expected);
});

test("reports the protections that it has met, and asks about the resources that it lacks", () => {
  const result = choose([candidate(1, { role: "guaranteed" }), ONE(), candidate(1, { gangSize: 2 })], 2, {
    budget: 1,
    debt: 1,
  });
  expect(result).toMatchObject({ victims: undefined, protectedBy: ["guarantee", "budget"] });
  expect(result.protectionOf.mock.calls.slice(1).map((args) => args.slice(2))).toEqual([
    [["cpus", "cpus"], false],
    [["cpus"], true],
  ]);
});

/** Each one is preferred to all later ones. */
function expectOrder(changes: object[], isBefore: (a: never, b: never) => boolean): void {
  const all = changes.map((each) => candidate(1, each) as never);
  for (const [at, a] of all.entries())
    for (const b of all.slice(at + 1))
      expect([isBefore(a, b), isBefore(b, a)], `${at}`).toEqual([true, false]);
}

const TIERS = [
  { ...DYING, priority: 9 },
  { ...EVICTED, priority: 8 },
  { role: "greedy", priority: 7 },
  { priority: 0, gangSize: 9, lostWork: 9 },
];

test("candidates are ordered by tier, gang, lost work and age", () => {
  const rest = [
    { launchedAt: 6 },
    {},
    { lostWork: 2, launchedAt: 7 },
    { gangSize: 2, lostWork: 0 },
    { gangSize: 3, lostWork: 0 },
  ];
  expectOrder([...TIERS, ...rest], (a, b) => sortCandidates(ROLES as never, [b, a])[0] === a);
});

test("plans are ordered by their last victim's tier, lost work, tasks and age, after one without victims", () => {
  const compare = (a: object[], b: object[]) =>
    comparePlans(ROLES as never, { victims: a } as never, { victims: b } as never);
  const rest = [{ launchedAt: 6 }, {}, { tasks: ["t", "u"], launchedAt: 7 }, { lostWork: 2 }];
  expectOrder([...TIERS, ...rest], (a, b) => compare([ONE(), ONE(), a], [ONE(), ONE(), b]) < 0);
  expect([compare([], [ONE()]), compare([ONE()], [])]).toEqual([-1, 1]);
});
