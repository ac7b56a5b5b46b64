// The outbox sends a step's actions only after its entries are persisted.
import { setImmediate as tick } from "node:timers/promises";
import { expect, it } from "vitest";
import { Outbox } from "../../../../src/frameworks/runtime/outbox.ts";
import { type Deferred, deferred } from "../../../../src/kernel/deferred.ts";
import type { UserRequest } from "../../../../src/kernel/user-request.ts";

interface Write extends Deferred<void> {
  readonly groups: readonly (readonly string[])[];
  readonly onBehalfOf: readonly UserRequest[];
}

function setUp(limits: { readonly batchEntriesMax?: number } = {}) {
  const writes: Write[] = [];
  const sent: string[] = [];
  const outbox = new Outbox<string, string>({
    persist(groups, onBehalfOf) {
      const done = deferred();
      writes.push({ ...done, groups, onBehalfOf });
      return done.promise;
    },
    send: (actions) => void sent.push(...actions),
    ...limits,
  });
  const add = (...entries: string[]) => outbox.add({ entries, actions: [`after ${entries.join("")}`] });
  return { outbox, writes, sent, add };
}

it("sends actions only after their entries and all earlier ones are persisted", async () => {
  const { writes, sent, add } = setUp();
  void add("a");
  await tick();
  const withoutEntries = add();
  await tick();
  expect(sent).toEqual([]);
  writes[0]?.resolve();
  await withoutEntries;
  expect(sent).toEqual(["after a", "after "]);
  expect(writes).toHaveLength(1);
});

it("batches the steps of one tick, and the steps made during a write", async () => {
  const { writes, add } = setUp();
  void [add("a"), add("b")];
  await tick();
  void add("c", "d");
  await tick();
  void add("e");
  expect(writes).toHaveLength(1);
  writes[0]?.resolve();
  await tick();
  expect(writes.map(({ groups }) => groups)).toEqual([
    [["a"], ["b"]],
    [["c", "d"], ["e"]],
  ]);
});

it("sends the actions of a full batch without waiting for the backlog", async () => {
  const { writes, sent, add } = setUp({ batchEntriesMax: 2 });
  void [add("a"), add("b"), add("c", "d", "e"), add("f")];
  await tick();
  writes[0]?.resolve();
  await tick();
  expect(sent).toEqual(["after a", "after b"]);
  expect(writes[1]?.groups).toEqual([["c", "d", "e"]]);
});

it("rejects pending and later steps after a failed write", async () => {
  const { outbox, writes, sent, add } = setUp();
  const first = add("a");
  await tick();
  const second = add("b");
  writes[0]?.reject(new Error("disk full"));
  await expect(first).rejects.toThrow("disk full");
  await expect(second).rejects.toThrow("disk full");
  await expect(add("c")).rejects.toBe(outbox.error);
  expect([writes.length, sent]).toEqual([1, []]);
});

it("sends nothing after it is closed, even if the write in progress succeeds", async () => {
  const { outbox, writes, sent, add } = setUp();
  const step = add("a");
  await tick();
  outbox.close();
  await expect(step).rejects.toThrow("no longer active");
  writes[0]?.resolve();
  await tick();
  expect(sent).toEqual([]);
});

it("passes audited user requests to the next write, once", async () => {
  const { outbox, writes, add } = setUp();
  const request = { principal: "ann", action: "changed job", about: ["a"] };
  outbox.audit(request);
  void add("a");
  await tick();
  void add("b");
  writes[0]?.resolve();
  await tick();
  expect(writes.map(({ onBehalfOf }) => onBehalfOf)).toEqual([[request], []]);
});
