// The bounds of the exceptions that let work use held resources, and of a hold's life without its demand.
import { expect, test } from "vitest";
import { asMillis } from "../../../../src/kernel/ids.ts";
import type { ClusterState } from "../../../../src/state/model.ts";
import { delaysTolerably, passesIdleHold } from "../../../../src/state/scheduling/holds/exceptions.ts";
import { withholdsGuarantee } from "../../../../src/state/scheduling/holds/guarantees.ts";
import { staleHolds } from "../../../../src/state/scheduling/holds/holds.ts";
import { type Waiting, waitingKey } from "../../../../src/state/scheduling/shares/waiting.ts";
import { scalars } from "../support/cluster.ts";

const [MINUTE, HOUR, WEEK] = [60_000, 3_600_000, 604_800_000];

/** These functions read only a few fields of their arguments. */
const partial = <Value>(fields: object) => fields as Value;
const others = (count: number) => Array.from({ length: count }, (_, i) => `lab user${i}`);
const kims = (timeLimitMs?: number) =>
  partial<Waiting>({
    framework: { id: "f", spec: { principal: null } },
    demand: { name: "train", role: "lab/batch", owner: "kim", resources: scalars({ cpus: 1 }), timeLimitMs },
  });

test.each([
  ["nothing passes a hold that is not idle", {}, MINUTE, false],
  ["a user passes an idle hold once without a time limit", { isIdle: true }, undefined, true],
  ["but not twice", { isIdle: true, blockingUsers: ["lab kim"] }, undefined, false],
  ["a time limit of a week always passes", { isIdle: true, blockingUsers: ["lab kim"] }, WEEK, true],
  ["a longer one counts as none", { isIdle: true, blockingUsers: ["lab kim"] }, WEEK + 1, false],
  ["the 64th user passes", { isIdle: true, blockingUsers: others(63) }, undefined, true],
  ["the 65th does not", { isIdle: true, blockingUsers: others(64) }, undefined, false],
])("%s", (_, hold, timeLimitMs, passes) => {
  expect(passesIdleHold(partial({}), kims(timeLimitMs), partial(hold))).toBe(passes);
});

test.each([
  ["work may delay a holder until 12 hours after it stalled", {}, 10 * HOUR, true],
  ["but no longer", {}, 10 * HOUR + 1, false],
  ["and not without a time limit", {}, undefined, false],
  ["nothing delays a guarantee", { isGuaranteed: true }, MINUTE, false],
  ["or a holder outside of the queue's order", { ranks: false }, MINUTE, false],
  ["the team's usage must allow the delay", { mayDelay: false }, MINUTE, false],
  ["five minutes fit beside any hold without a start", { isOpenEnded: true, ranks: false }, 5 * MINUTE, true],
  ["more do not", { isOpenEnded: true, ranks: false }, 5 * MINUTE + 1, false],
])("%s", (_, changes, timeLimitMs, isTolerated) => {
  const { ranks, mayDelay, ...hold } = { ranks: true, mayDelay: true, stalledAt: HOUR, ...changes };
  const order = { ranks: () => ranks, mayDelay: () => mayDelay };
  expect(delaysTolerably(partial(order), kims(timeLimitMs), partial(hold), asMillis(3 * HOUR))).toBe(
    isTolerated,
  );
});

test("a hold ends with its turn, and outlives a disconnected framework's demand by 30 seconds", () => {
  const { framework, demand } = kims();
  const hold = { frameworkId: "f", key: waitingKey(framework.id, demand), standing: { turn: 1 } };
  const dropped = [
    { demand, at: 1_000 },
    { demand: { ...demand, name: "other" }, at: 20_000 },
  ];
  const statements = new Map([["f", { dropped }]]);
  const state = partial<ClusterState>({ preemption: { holds: new Map([[1, hold]]), statements } });
  const staleAt = (ms: number, ...waiting: object[]) => staleHolds(state, partial(waiting), asMillis(ms));
  expect([staleAt(30_999), staleAt(31_000), staleAt(31_000, hold)]).toEqual([[], [hold], []]);
  expect(staleAt(1_000, { ...hold, standing: { turn: 2 } })).toEqual([hold]);
  statements.clear();
  expect(staleAt(1_000)).toEqual([hold]);
});

test("holds leave the unused resources that guarantees need", () => {
  // Two agents have 4 free CPUs each, of which guarantees need 3.
  const state = { allocator: { agents: new Set(["a", "b"]) } };
  const shares = {
    wantedHeadroom: () => 3_000,
    ledger: { state, unused: () => 8_000, room: () => scalars({ cpus: 4 }) },
  };
  const partsOf = (held: Record<string, number>) =>
    Object.entries(held).map(([agentId, cpus]) => ({ agentId, resources: scalars({ cpus }) }));
  const withholds = (held: Record<string, number>, seniors: object[] = [], isGuaranteed = false) =>
    withholdsGuarantee(
      partial(shares),
      partial({ ...kims(), rights: { isGuaranteed } }),
      partial(partsOf(held)),
      partial(seniors),
    );
  expect(withholds({ a: 4, b: 2 })).toBe(true);
  expect(withholds({ a: 4, b: 2 }, [], true)).toBe(false);
  expect(withholds({ a: 9, b: 1, removed: 4 })).toBe(false);
  const parts = partsOf({ a: 4, b: 2 });
  expect(withholds({ b: 1 }, [{ parts }])).toBe(true);
  expect(withholds({ removed: 1 }, [{ parts }])).toBe(false);
  expect(
    withholds({ b: 1 }, [
      { parts, awaitsQuota: true },
      { parts, isGuaranteed: true },
    ]),
  ).toBe(false);
});
