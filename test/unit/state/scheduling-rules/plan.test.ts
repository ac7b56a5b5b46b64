// Where and when a blocked demand is expected to start, on agents with 4 CPUs whose occupants the test states.
import { describe, expect, test, vi } from "vitest";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { withholdsGuarantee } from "../../../../src/state/scheduling/holds/guarantees.ts";
import { Planner } from "../../../../src/state/scheduling/holds/plan.ts";
import {
  BLOCKING_USERS_MAX,
  IDLE_HOLD_MS_MAX,
  OPEN_ENDED_TIMEOUT_MS_MIN,
  TIME_LIMIT_HORIZON_MS,
} from "../../../../src/state/scheduling/limits.ts";
import { scalars } from "../support/cluster.ts";

const NOW = 10_000_000;
const cpus = (count: number) => (count === 0 ? [] : scalars({ cpus: count }));
const countOf = (resources: readonly { value: object }[]) =>
  Reflect.get(resources[0]?.value ?? { millis: 0 }, "millis") / 1_000;
const framework = (name: string) => ({ id: name, spec: { name, principal: name } });

/** A task with that many CPUs, which its time limit ends after `ms`. */
const limited = (count: number, ms: number | null, more = {}) => ({
  framework: framework("f"),
  role: "b",
  resources: cpus(count),
  endsBy: ms === null ? null : NOW + ms,
  launchedAt: NOW,
  task: { wire: {} },
  yieldsTo: (_holdId: number) => false,
  ...more,
});
const unlimited = (count: number, ageMs = 0, more = {}) =>
  limited(count, null, { launchedAt: NOW - ageMs, ...more });
const service = (count: number) => unlimited(count, 0, { framework: framework("marathon") });
const backfill = (count: number) => unlimited(count, 0, { yieldsTo: (id: number) => id === 7 });
const partsOf = (amounts: Record<string, number>) =>
  Object.entries(amounts).map(([agentId, count]) => ({ agentId, resources: cpus(count) }));
const senior = (amounts: Record<string, number>, more = {}) => ({
  frameworkId: "f",
  parts: partsOf(amounts),
  startAt: NOW + 10,
  isOpenEnded: false,
  timeLimitMs: 20,
  ...more,
});
const gang = (count: number, more = {}) => ({ demand: { gang: {}, count, ...more } });

type Agents = Record<string, ReturnType<typeof limited>[]>;

const USUAL = {
  demand: {},
  waitedMs: 0,
  seniors: [] as object[],
  excluded: "",
  previous: undefined as object | undefined,
  cursor: { next: 0, agentIds: [] as string[] },
  debts: [] as object[],
  isGuaranteed: false,
  guarantees: {} as Record<string, number>,
  surplus: 0,
  format: FORMAT_VERSION,
};

/** The demand is for 3 CPUs in the role `a`. It cannot use the agent `x`. */
function requestOf(agents: Agents, changes: Partial<typeof USUAL> = {}) {
  const { waitedMs, excluded, debts, isGuaranteed, guarantees, surplus, format, ...rest } = {
    ...USUAL,
    ...changes,
  };
  const demand = {
    role: "a",
    resources: cpus(3),
    count: 5,
    wait: { statedAt: NOW - waitedMs, launchedAt: null },
    ...rest.demand,
  };
  const freeOn = (id: string) => (agents[id] ?? []).reduce((free, each) => free - countOf(each.resources), 4);
  const roles = ["a", "b", "c"];
  const entryOf = (id: string) => ({
    total: cpus(4),
    allocations: new Map(agents[id]?.map(({ role }) => [roles.indexOf(role), 1])),
  });
  const state = {
    format,
    allocator: {
      agents: new Map(Object.keys(agents).map((id) => [id, entryOf(id)])),
      clients: new Map(roles.map((role, at) => [at, { role }])),
    },
    frameworks: new Map(["f", "marathon"].map((name) => [name, framework(name)])),
    preemption: { statements: new Map([["protected", { protectsOtherTasks: true }]]) },
  };
  const unused = () => 1_000 * Object.keys(agents).reduce((all, id) => all + freeOn(id), 0);
  const guaranteed = new Map(Object.entries(guarantees).map(([role, count]) => [role, 1_000 * count]));
  const shares = {
    ledger: {
      state,
      room: (id: string) => cpus(freeOn(id)),
      unused,
      lacksRoom: () => false,
      mayHaveTimedTasks: (id: string) => agents[id]?.some((each) => each.endsBy !== null || each.yieldsTo(7)),
    },
    contestedGuarantees: () => guaranteed,
    wantedHeadroom: () => [...guaranteed.values()].reduce((all, each) => all + each, 0),
    surplus: () => 1_000 * surplus,
  };
  const placement = {
    fitsInto: (room: never) => countOf(room) >= countOf(demand.resources),
    allows: (id: string) => id !== "x",
    roomOn: (_: string, room: unknown) => room,
    select: () => demand.resources,
  };
  const on = (id: string) => agents[id] ?? [];
  const occupancy = { state, now: NOW, on, endingOn: on, hasGrantOn: () => false };
  const claimant = { demand, debts, rights: { isGuaranteed } };
  return {
    ...rest,
    cursor: { ...rest.cursor },
    demand,
    shares,
    occupancy,
    placement,
    claimant,
    holdId: 7,
    excluded: new Set(excluded),
    wall: NOW,
  };
}

/** Returns the held CPUs by agent, the start, and the flags. */
function plan(...args: Parameters<typeof requestOf>): string {
  const found = new Planner(requestOf(...args) as never).plan();
  if (found === null) return "never";
  const { parts, startAt, isOpenEnded, awaitsQuota, isIdle } = found;
  const flags = [isOpenEnded && "open", awaitsQuota && "quota", isIdle && "idle"].filter(Boolean);
  const start = startAt === null ? [] : [`at ${startAt - NOW}`];
  return [...parts.map(({ agentId, resources }) => agentId + countOf(resources)), ...start, ...flags].join(
    " ",
  );
}

type Case = [string, Agents, Partial<typeof USUAL>, string];
const expectPlan = (...[, agents, changes, expected]: Case) => expect(plan(agents, changes)).toBe(expected);
const on = (amounts: Record<string, number>, more = {}) => ({
  previous: { parts: partsOf(amounts), ...more },
});
const TIMEOUT = OPEN_ENDED_TIMEOUT_MS_MIN;

test.each<Case>([
  ["when enough has ended", { p: [limited(1, 30), limited(1, 10), limited(1, 20)] }, {}, "p3 at 20"],
  [
    "on the agent that is free first",
    { p: [limited(4, 20)], q: [limited(4, 10)], r: [limited(4, 30)] },
    {},
    "q3 at 10",
  ],
  ["on a free agent before one with backfill", { p: [backfill(4)], q: [] }, {}, "q3"],
  ["where only backfill is in the way", { p: [limited(4, 10)], q: [backfill(4)] }, {}, "q3"],
  ["on an agent that it may use", { x: [], p: [], q: [limited(4, 10)] }, { excluded: "p" }, "q3 at 10"],
  ["nowhere if it is too large", { p: [] }, { demand: { resources: cpus(5) } }, "never"],
  ["nowhere behind a service", { p: [service(2), limited(2, 10)] }, {}, "never"],
  [
    "at a distant time limit",
    { p: [limited(4, TIME_LIMIT_HORIZON_MS)] },
    {},
    `p3 at ${TIME_LIMIT_HORIZON_MS}`,
  ],
  [
    "at any time if the limit is beyond the horizon",
    { p: [limited(4, TIME_LIMIT_HORIZON_MS + 1)] },
    {},
    "p3 open",
  ],
  [
    "after the known ends on the way to an unknown one",
    { p: [unlimited(2), limited(2, 10)] },
    {},
    "p3 at 10 open",
  ],
  [
    "after an unknown end on the way to a known one",
    { p: [unlimited(2), limited(2, 2 * TIMEOUT)] },
    {},
    `p3 at ${2 * TIMEOUT} open`,
  ],
  [
    "at a known end before the timeout",
    { p: [unlimited(4)], q: [limited(4, TIMEOUT - 1)] },
    {},
    `q3 at ${TIMEOUT - 1}`,
  ],
  [
    "behind a young task instead of a late end",
    { p: [limited(4, TIMEOUT + 1)], q: [unlimited(4, TIMEOUT)] },
    {},
    "q3 open",
  ],
  [
    "at a late end after a long wait",
    { p: [limited(4, TIMEOUT + 1)], q: [unlimited(4)] },
    { waitedMs: 2 * TIMEOUT + 4 },
    `p3 at ${TIMEOUT + 1}`,
  ],
  ["not behind an old task", { p: [unlimited(4, TIMEOUT + 1)] }, { waitedMs: 2 * TIMEOUT }, "never"],
  ["behind a task that is yet to launch", { p: [unlimited(4, 0, { launchedAt: null })] }, {}, "p3 open"],
  [
    "behind a protected task of half its wait",
    { p: [unlimited(4, 5, { framework: framework("protected") })] },
    { waitedMs: 10 },
    "p3 open",
  ],
  [
    "not behind an older protected task",
    { p: [unlimited(4, 6, { framework: framework("protected") })] },
    { waitedMs: 10 },
    "never",
  ],
  [
    "behind the fewest tasks",
    { p: [unlimited(2), unlimited(2)], q: [unlimited(4)], r: [unlimited(2), unlimited(2)] },
    {},
    "q3 open",
  ],
  [
    "where it has its hold, if that is as good",
    { p: [unlimited(4)], q: [unlimited(2), unlimited(2)] },
    on({ q: 3 }),
    "q3 open",
  ],
  [
    "elsewhere, if that is earlier",
    { p: [limited(1, 30), limited(2, 9)], q: [limited(4, 10)] },
    on({ q: 3 }),
    "p3 at 9",
  ],
  ["elsewhere, if its agent is gone", { p: [limited(4, 10)] }, on({ q: 3 }), "p3 at 10"],
  [
    "on the agent of an earlier search",
    { p: [unlimited(4)], q: [unlimited(4)] },
    { cursor: { next: 0, agentIds: ["q"] } },
    "q3 open",
  ],
  [
    "where the earlier search has stopped",
    { p: [], q: [], r: [] },
    { cursor: { next: 2, agentIds: [] } },
    "r3",
  ],
])("a task starts %s", expectPlan);

const SMALL = { resources: cpus(2) };

test.each<Case>([
  [
    "when the last of them fits",
    { q: [limited(4, 10)], p: [limited(4, 20)], r: [limited(4, 30)] },
    gang(2),
    "p3 q3 at 20",
  ],
  ["never if one has no room", { p: [], q: [service(4)] }, gang(2), "never"],
  ["on one agent", { p: [limited(2, 10)], q: [limited(4, 20)] }, gang(2, SMALL), "p4 at 10"],
  [
    "on separate agents if they must",
    { p: [], q: [limited(4, 20)] },
    gang(2, { ...SMALL, onePerAgent: true }),
    "p2 q2 at 20",
  ],
  ["in the room that is free last", { p: [service(2)], q: [limited(4, 10)] }, gang(2, SMALL), "q4 at 10"],
  [
    "in the first room, if the start is unknown",
    { p: [service(2)], q: [unlimited(4)] },
    gang(2, SMALL),
    "p2 q2 open",
  ],
  [
    "also on an agent that they did not hold",
    { p: [limited(4, 10)], q: [limited(4, 30)], r: [limited(4, 20)] },
    { ...gang(2), ...on({ q: 3, p: 3 }) },
    "p3 r3 at 20",
  ],
])("the tasks of a gang start %s", expectPlan);

const behind = (more = {}, amounts = { p: 2 }) => ({ seniors: [senior(amounts, more)] });

test.each<Case>([
  ["leaves enough", { p: [] }, behind({}, { p: 1 }), "p3"],
  ["waits for its quota", { p: [] }, behind({ awaitsQuota: true }), "p3"],
  ["has a time limit", { p: [] }, behind(), "p3 at 30"],
  [
    "has a distant time limit",
    { p: [] },
    behind({ timeLimitMs: TIME_LIMIT_HORIZON_MS }),
    `p3 at ${TIME_LIMIT_HORIZON_MS + 10}`,
  ],
  ["has one beyond the horizon", { p: [] }, behind({ timeLimitMs: TIME_LIMIT_HORIZON_MS + 1 }), "p3 open"],
  ["has none", { p: [] }, behind({ timeLimitMs: null }), "p3 open"],
  ["may start later", { p: [] }, behind({ isOpenEnded: true }), "p3 open"],
  ["has no start", { p: [], q: [limited(4, TIMEOUT + 1)] }, behind({ startAt: null }), "p3 open"],
  [
    "starts too late",
    { p: [], q: [limited(4, TIMEOUT + 9)] },
    behind({ timeLimitMs: null }),
    `q3 at ${TIMEOUT + 9}`,
  ],
  [
    "is overdue",
    { p: [], q: [limited(4, TIMEOUT - 1)] },
    behind({ timeLimitMs: null, startAt: 0 }),
    `q3 at ${TIMEOUT - 1}`,
  ],
  ["is a service", { p: [] }, behind({ timeLimitMs: null, frameworkId: "marathon" }), "never"],
  ["has lost its framework", { p: [] }, behind({ timeLimitMs: null, frameworkId: "gone" }), "never"],
])("behind a senior hold that %s", expectPlan);

describe("quota", () => {
  const own = (count: number, ms: number | null, more = {}) => limited(count, ms, { role: "a", ...more });
  const debt = (cause: string, role: string | null, count: number) => ({
    cause,
    scope: role && { role },
    resource: "cpus",
    millis: 1_000 * count,
  });
  const AT_LIMIT = { debts: [debt("limit", "a", 2)] };
  const BUSY = { p: [limited(1, 5), own(1, 10), own(1, 20), own(1, 40)], q: [limited(4, 30)] };
  const borrowing = (surplus: number) => ({ debts: [debt("borrowing", null, 2)], surplus });
  const THREE = { p: [], q: [limited(1, 10), limited(1, 20), own(1, 30)] };

  test.each<Case>([
    [
      "a limit, whatever the agents do",
      { ...BUSY, p: BUSY.p.slice(1).concat(service(1)) },
      AT_LIMIT,
      "q3 at 20 quota",
    ],
    [
      "a limit and the agents, once it has had its quota",
      { ...BUSY, p: BUSY.p.slice(1).concat(service(1)) },
      { ...AT_LIMIT, ...on({}, { awaitsQuota: false }) },
      "q3 at 30",
    ],
    ["the tasks of its own role", BUSY, { ...AT_LIMIT, ...on({}, { awaitsQuota: true }) }, "p3 at 20 quota"],
    [
      "nothing if one debt is never paid",
      BUSY,
      { debts: [debt("limit", "a", 1), debt("limit", "a", 4)] },
      "never",
    ],
    ["nothing if its role has borrowed too much", BUSY, { debts: [debt("borrowing", "a", 1)] }, "never"],
    ["the surplus of another role", THREE, borrowing(2), "p3 at 20"],
    ["its own tasks after that surplus", THREE, borrowing(1), "p3 at 30"],
    ["nothing without a surplus", THREE, borrowing(0), "never"],
    ["no guarantee that fits beside it", THREE, { guarantees: { c: 2 } }, "p3"],
    ["a guarantee that fits later", THREE, { guarantees: { c: 3 } }, "p3 quota"],
    ["nothing if the guarantee never fits", THREE, { guarantees: { c: 4, a: 0 } }, "never"],
    ["no other guarantee within its own", THREE, { guarantees: { c: 4 }, isGuaranteed: true }, "p3"],
    ["its own role's guarantee only as headroom", THREE, { guarantees: { a: 4, c: 0 } }, "p3 quota"],
  ])("a hold waits for %s", expectPlan);

  test.each<[object, Record<string, number>, boolean]>([
    [senior({ q: 1 }), { p: 3 }, true],
    [senior({ q: 1 }, { awaitsQuota: true }), { p: 3 }, false],
    [senior({ q: 1 }, { isGuaranteed: true }), { p: 3 }, false],
    [senior({ r: 4, gone: 4 }), { p: 3 }, false],
    [senior({ p: 4, q: 1 }), { r: 3 }, false],
  ])(
    "only the unused resources of holds count against a guarantee: case %#",
    (other, amounts, isWithheld) => {
      const { shares, claimant } = requestOf({ ...THREE, r: [service(4)] }, { guarantees: { c: 2 } });
      expect(
        withholdsGuarantee(shares as never, claimant as never, partsOf(amounts) as never, [other] as never),
      ).toBe(isWithheld);
    },
  );
});

describe("a hold is idle", () => {
  const old = (user: string, more = {}) =>
    unlimited(1, IDLE_HOLD_MS_MAX + 1, { framework: framework(user), ...more });
  const idleness = (agents: Agents, changes: Partial<typeof USUAL> = {}) => {
    const { isIdle, blockingUsers } =
      new Planner(requestOf(agents, { waitedMs: NOW, ...changes }) as never).plan() ?? {};
    return [isIdle, blockingUsers];
  };
  const BLOCKED = {
    p: [old("kim"), old("lee", { task: undefined }), unlimited(1, IDLE_HOLD_MS_MAX), service(1)],
    x: [old("ann", { role: "a" }), old("bob")],
  };

  test("while it waits for an old task, and names the users of such tasks", () => {
    expect(idleness(BLOCKED, {})).toEqual([true, ["b kim"]]);
    const debts = (scope: object | null) => [{ cause: "limit", scope, resource: "cpus", millis: 1 }];
    expect(idleness(BLOCKED, { debts: debts({ role: "a" }) })).toEqual([true, ["b kim", "a ann"]]);
    expect(idleness(BLOCKED, { debts: debts(null) })).toEqual([true, ["b kim", "a ann", "b bob"]]);
  });

  test("not if younger tasks free enough, and it remembers a limited number of users", () => {
    const young = { p: [old("kim"), unlimited(3, IDLE_HOLD_MS_MAX)] };
    expect(idleness(young, on({}, { blockingUsers: ["a ann"] }))).toEqual([undefined, ["a ann"]]);
    const blockingUsers = Array.from({ length: BLOCKING_USERS_MAX }, (_, at) => `${at}`);
    expect(idleness(BLOCKED, on({}, { blockingUsers }))).toEqual([true, blockingUsers]);
  });
});

test("a search reads the tasks of no further agent that has only work without a time limit", () => {
  const request = requestOf({ p: [unlimited(4)], q: [unlimited(2), unlimited(2)], r: [limited(4, 10)] });
  const read = vi.spyOn(request.occupancy, "endingOn");
  expect(new Planner(request as never).plan()).toMatchObject({ parts: [{ agentId: "r" }] });
  expect(read.mock.calls.flat()).toEqual(["p", "r"]);
});

test("a search looks for no slots on an agent whose tasks end later than those of the best one", () => {
  const request = requestOf({ p: [limited(4, 10)], q: [limited(2, 5), limited(2, 20)] });
  const read = vi.spyOn(request.placement, "roomOn");
  expect(new Planner(request as never).plan()).toMatchObject({ parts: [{ agentId: "p" }] });
  expect(read.mock.calls.map(([agentId]) => agentId)).not.toContain("q");
});

test("a search of a large cluster stops at its limit of work, and continues there", () => {
  const crowded = Array(12_500).fill(service(0));
  const request = requestOf(
    { p: [], q: crowded, r: crowded, s: [] },
    { cursor: { next: 1, agentIds: [] }, excluded: "s" },
  );
  const planner = new Planner(request as never);
  planner.plan();
  expect([planner.work, request.cursor]).toMatchObject([25_001, { next: 3, agentIds: ["q"] }]);
});
