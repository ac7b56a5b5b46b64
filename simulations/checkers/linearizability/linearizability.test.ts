// Tests the linearizability checker against a brute-force search and against hand-written histories.

import { describe, expect, test } from "vitest";
import { fc } from "../../../test/support/seeded.ts";
import { History } from "./history.ts";
import { checkLinearizable, type Model, type Operation } from "./linearizability.ts";
import { type FlagsInput, flagsModel, type RegisterInput, registerModel, splitByFlag } from "./models.ts";
import { formatWitness } from "./witness.ts";

type RegisterOperation = Operation<RegisterInput<string | number | null>, string | number | null>;

const register = registerModel(0);

function write(client: string, value: number, callAt: number, returnAt: number | null): RegisterOperation {
  const response = returnAt === null ? null : { output: null, returnAt };
  return { client, key: "x", input: { kind: "write", value }, callAt, response };
}

function read(client: string, output: number, callAt: number, returnAt: number): RegisterOperation {
  return { client, key: "x", input: { kind: "read" }, callAt, response: { output, returnAt } };
}

describe("linearizable histories", () => {
  test.each<[string, RegisterOperation[]]>([
    ["none", []],
    ["sequential operations", [write("a", 1, 1, 2), read("b", 1, 3, 4)]],
    ["a read concurrent with a write returns the old value", [write("a", 1, 1, 4), read("b", 0, 2, 3)]],
    ["a read concurrent with a write returns the new value", [write("a", 1, 1, 4), read("b", 1, 2, 3)]],
    [
      "a write without a response takes effect late",
      [write("a", 1, 1, null), read("b", 0, 2, 3), read("b", 1, 4, 5)],
    ],
    ["a write without a response never takes effect", [write("a", 1, 1, null), read("b", 0, 2, 3)]],
    ["a response at the same time as the next call", [write("a", 1, 1, 2), read("b", 0, 2, 3)]],
  ])("%s", (_, history) => {
    expect(checkLinearizable(register, history)).toMatchObject({ ok: true, operations: history.length });
  });
});

describe("non-linearizable histories", () => {
  test.each<[string, RegisterOperation[]]>([
    ["a stale read", [write("a", 1, 1, 2), read("b", 0, 3, 4)]],
    ["a lost update", [write("a", 1, 1, 2), write("b", 2, 3, 4), read("c", 1, 5, 6)]],
    [
      "a write that is applied twice",
      [write("a", 1, 1, 2), write("b", 2, 3, 4), read("c", 2, 5, 6), read("c", 1, 7, 8)],
    ],
    ["a new value followed by the old one", [write("a", 1, 1, 8), read("b", 1, 2, 3), read("c", 0, 4, 5)]],
    ["a value that was never written", [write("a", 1, 1, 2), read("b", 7, 1, 2)]],
    ["a value read before its write", [read("b", 1, 1, 2), write("a", 1, 3, 4)]],
    [
      "a write without a response is observed and then undone",
      [write("a", 1, 1, null), read("b", 1, 2, 3), read("b", 0, 4, 5)],
    ],
  ])("%s", (_, history) => {
    const verdict = checkLinearizable(register, history);
    expect(verdict.ok).toBe(false);
    if (verdict.ok === false) expect(bruteForce(register, verdict.witness.operations)).toBe(false);
  });
});

type FlagHistory = History<FlagsInput, readonly string[] | null>;

test("flags: rejects a list that misses an earlier write", () => {
  const history: FlagHistory = new History();
  history.call("a", "all", { kind: "set", flag: "first" }).completed(null);
  const second = history.call("a", "all", { kind: "set", flag: "second" });
  history.call("b", "all", { kind: "list" }).completed(["second"]);
  second.completed(null);
  expect(checkLinearizable(flagsModel, history.operations()).ok).toBe(false);
  expect(checkLinearizable(registerModel(), splitByFlag(history.operations())).ok).toBe(false);
});

test("flags: only the atomic model rejects two lists that see two writes in different orders", () => {
  const history: FlagHistory = new History();
  const first = history.call("a", "all", { kind: "set", flag: "first" });
  const second = history.call("b", "all", { kind: "set", flag: "second" });
  history.call("c", "all", { kind: "list" });
  const one = history.call("d", "all", { kind: "list" });
  const other = history.call("e", "all", { kind: "list" });
  one.completed(["first"]);
  other.completed(["second"]);
  first.completed(null);
  second.completed(null);
  expect(checkLinearizable(flagsModel, history.operations()).ok).toBe(false);
  expect(checkLinearizable(registerModel(), splitByFlag(history.operations())).ok).toBe(true);
});

test("a history omits rejected calls and retains calls without a response", () => {
  const history = new History<RegisterInput<number>, number | null>();
  const rejected = history.call("a", "x", { kind: "write", value: 1 });
  history.call("b", "x", { kind: "write", value: 2 });
  const third = history.call("c", "x", { kind: "read" });
  rejected.rejected();
  rejected.completed(null);
  third.completed(2);
  expect(history.operations()).toEqual([
    { client: "b", key: "x", input: { kind: "write", value: 2 }, callAt: 2, response: null },
    { client: "c", key: "x", input: { kind: "read" }, callAt: 3, response: { output: 2, returnAt: 4 } },
  ]);
});

test("shrinks and formats the witness", () => {
  const noise = Array.from({ length: 100 }, (_, i) => [
    write("noise", 100 + i, 10 * i, 10 * i + 1),
    read("noise", 100 + i, 10 * i + 2, 10 * i + 3),
  ]).flat();
  const verdict = checkLinearizable(register, [
    ...noise,
    write("alice", 1, 2_000, 2_001),
    write("bob", 2, 2_002, 2_003),
    read("carol", 1, 2_004, 2_005),
    ...noise.map((each) => ({ ...each, key: "y" })),
  ]);
  if (verdict.ok !== false) throw new Error("expected a non-linearizable history");
  expect(verdict.witness.operations).toHaveLength(3);
  expect(`\n${formatWitness(register, verdict.witness)}\n`).toBe(`
These 3 operations on "x" are not linearizable:
    1  alice  |--|              write 1
    2  bob          |--|        write 2
    3  carol              |--|  read 1
  Longest partial linearization: 1, 2
`);
});

test("reports unknown when the search exceeds its step limit", () => {
  const verdict = checkLinearizable(register, [write("a", 1, 1, 2), read("b", 1, 3, 4)], 1);
  expect(verdict).toEqual({ ok: "unknown", key: "x", steps: 1 });
});

test("stays within the step limit with many clients and incomplete writes", () => {
  const history = longHistory();
  expect(checkLinearizable(register, history)).toMatchObject({ ok: true });
});

/** Eight clients use one register. Some writes get no response. */
function longHistory(): RegisterOperation[] {
  const operations: RegisterOperation[] = [];
  let value = 0;
  for (let i = 1; i <= 4_000; i++) {
    const client = `c${i % 8}`;
    if (i % 400 === 0) operations.push(write(client, i, 10 * i, null));
    else if (i % 2 === 0) operations.push(read(client, value, 10 * i, 10 * i + 60));
    else {
      value = i;
      operations.push(write(client, i, 10 * i, 10 * i + 60));
    }
  }
  return operations;
}

const operation = fc
  .record({
    client: fc.constantFrom("a", "b", "c"),
    input: fc.oneof(
      fc.constant({ kind: "read" } as const),
      fc.record({ kind: fc.constant("write" as const), value: fc.integer({ min: 0, max: 2 }) }),
    ),
    callAt: fc.integer({ min: 0, max: 12 }),
    response: fc.option(
      fc.record({ output: fc.integer({ min: 0, max: 2 }), took: fc.integer({ min: 0, max: 8 }) }),
      {
        freq: 6,
      },
    ),
  })
  .map(
    ({ client, input, callAt, response }): RegisterOperation => ({
      client,
      key: "x",
      input,
      callAt,
      response: response === null ? null : { output: response.output, returnAt: callAt + response.took },
    }),
  );

test("agrees with brute force on registers", async () => {
  await fc.assert(
    fc.property(fc.array(operation, { maxLength: 6 }), (history) => {
      const verdict = checkLinearizable(register, history);
      expect(verdict.ok).toBe(bruteForce(register, history));
      if (verdict.ok === false) expect(bruteForce(register, verdict.witness.operations)).toBe(false);
    }),
    { numRuns: 500 },
  );
});

const flagOperation = fc
  .record({
    input: fc.oneof(
      fc.constant({ kind: "list" } as const),
      fc.record({
        kind: fc.constantFrom("set" as const, "clear" as const, "has" as const),
        flag: fc.constantFrom("p", "q"),
      }),
    ),
    callAt: fc.integer({ min: 0, max: 12 }),
    took: fc.option(fc.integer({ min: 0, max: 8 }), { freq: 6 }),
    output: fc.subarray(["p", "q"]),
  })
  .map(({ input, callAt, took, output }) => ({
    client: "a",
    key: "all",
    input,
    callAt,
    response: took === null ? null : { output, returnAt: callAt + took },
  }));

test("agrees with brute force on flag sets, and the per-flag check has no false positives", async () => {
  await fc.assert(
    fc.property(fc.array(flagOperation, { maxLength: 5 }), (history) => {
      const verdict = checkLinearizable(flagsModel, history);
      expect(verdict.ok).toBe(bruteForce(flagsModel, history));
      if (verdict.ok === true) expect(checkLinearizable(registerModel(), splitByFlag(history)).ok).toBe(true);
    }),
    { numRuns: 500 },
  );
});

/** Tries every permutation, with every subset of the operations that have no response. */
function bruteForce<State, In, Out>(
  model: Model<State, In, Out>,
  history: readonly Operation<In, Out>[],
): boolean {
  const completed = history.filter(({ response }) => response !== null);
  const incomplete = history.filter(({ response }) => response === null);
  return subsets(incomplete).some((some) =>
    permutations([...completed, ...some]).some(
      (order) => respectsRealTime(order) && isValidSequence(model, order),
    ),
  );
}

function isValidSequence<State, In, Out>(
  model: Model<State, In, Out>,
  order: readonly Operation<In, Out>[],
): boolean {
  let state = model.initial;
  return order.every(({ input, response }) => {
    const after = model.step(state, input, response);
    if (after !== null) state = after.state;
    return after !== null;
  });
}

function respectsRealTime<In, Out>(order: readonly Operation<In, Out>[]): boolean {
  return order.every((later, i) =>
    order.slice(0, i).every(({ callAt }) => later.response === null || later.response.returnAt >= callAt),
  );
}

function subsets<Item>(items: readonly Item[]): Item[][] {
  const [first, ...rest] = items;
  if (first === undefined) return [[]];
  return subsets(rest).flatMap((some) => [some, [first, ...some]]);
}

function permutations<Item>(items: readonly Item[]): Item[][] {
  if (items.length === 0) return [[]];
  return items.flatMap((item, i) =>
    permutations([...items.slice(0, i), ...items.slice(i + 1)]).map((rest) => [item, ...rest]),
  );
}
