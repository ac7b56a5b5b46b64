// Identical queries from web UI clients share one history request, and no client gets a response older than the index
// that it names.
import { expect, test } from "vitest";
import { SharedAnswers } from "../../../src/api/ui/shared-answers.ts";

const ROLES = { path: "roles", query: { limit: "5" } };

function reader() {
  const now = { index: 7, status: 200, asked: 0 };
  const shared = new SharedAnswers({
    asOf: () => now.index,
    follow: () => () => undefined,
    ask: async () => ({ status: now.status, body: String(++now.asked) }),
  });
  return { now, shared };
}

test("runs a query once and shares its bytes among clients at the same index", async () => {
  const { now, shared } = reader();
  const replies = await Promise.all(Array.from({ length: 50 }, () => shared.to(ROLES, "7")));
  expect(now.asked).toBe(1);
  expect(new Set(replies.map(({ body }) => body)).size).toBe(1);
  await shared.to({ ...ROLES, query: {} }, "7");
  expect(now.asked).toBe(2);
});

test("runs the query again for a client with a newer index or none", async () => {
  const { now, shared } = reader();
  await shared.to(ROLES, "7");
  now.index = 8;
  await shared.to(ROLES, "8");
  expect(now.asked).toBe(2);
  for (const asOf of [undefined, "", "9", "-1", "1e3"]) await shared.to(ROLES, asOf);
  expect(now.asked).toBe(7);
});

test("does not cache errors", async () => {
  const { now, shared } = reader();
  now.status = 503;
  expect((await shared.to(ROLES, "7")).status).toBe(503);
  now.status = 200;
  expect((await shared.to(ROLES, "7")).status).toBe(200);
});

test("aborts a query when its last waiting client disconnects", () => {
  const overs: (AbortSignal | undefined)[] = [];
  const ask = (_question: unknown, over?: AbortSignal) => new Promise<never>(() => overs.push(over));
  const shared = new SharedAnswers({ asOf: () => 7, follow: () => () => undefined, ask });
  const askers = [new AbortController(), new AbortController()];
  for (const { signal } of askers) void shared.to(ROLES, "7", signal);
  const isOver = () => overs.map((over) => over?.aborted);
  askers[0]?.abort();
  expect(isOver()).toEqual([false]);
  askers[1]?.abort();
  void shared.to(ROLES, "7");
  expect(isOver()).toEqual([true, false]);
});
