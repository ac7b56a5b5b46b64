// Identical queries from web UI clients share one history request, and no client gets a response older than the index
// that it names.
import { expect, test } from "vitest";
import { ResponseCache } from "../../../../src/api/endpoints/ui/response-cache.ts";

const ROLES = { path: "roles", query: { limit: "5" } };

function reader() {
  const now = { index: 7, status: 200, queries: 0 };
  const shared = new ResponseCache({
    asOf: () => now.index,
    follow: () => () => undefined,
    query: async () => ({ status: now.status, body: String(++now.queries) }),
  });
  return { now, shared };
}

test("runs a query once and shares its bytes among clients at the same index", async () => {
  const { now, shared } = reader();
  const replies = await Promise.all(Array.from({ length: 50 }, () => shared.get(ROLES, "7")));
  expect(now.queries).toBe(1);
  expect(new Set(replies.map(({ body }) => body)).size).toBe(1);
  await shared.get({ ...ROLES, query: {} }, "7");
  expect(now.queries).toBe(2);
});

test("runs the query again for a client with a newer index or none", async () => {
  const { now, shared } = reader();
  await shared.get(ROLES, "7");
  now.index = 8;
  await shared.get(ROLES, "8");
  expect(now.queries).toBe(2);
  for (const asOf of [undefined, "", "9", "-1", "1e3"]) await shared.get(ROLES, asOf);
  expect(now.queries).toBe(7);
});

test("does not cache errors", async () => {
  const { now, shared } = reader();
  now.status = 503;
  expect((await shared.get(ROLES, "7")).status).toBe(503);
  now.status = 200;
  expect((await shared.get(ROLES, "7")).status).toBe(200);
});

test("aborts a query when its last waiting client disconnects", () => {
  const overs: (AbortSignal | undefined)[] = [];
  const ask = (_query: unknown, signal?: AbortSignal) => new Promise<never>(() => overs.push(signal));
  const shared = new ResponseCache({ asOf: () => 7, follow: () => () => undefined, query: ask });
  const clients = [new AbortController(), new AbortController()];
  for (const { signal } of clients) void shared.get(ROLES, "7", signal);
  const isAborted = () => overs.map((signal) => signal?.aborted);
  clients[0]?.abort();
  expect(isAborted()).toEqual([false]);
  clients[1]?.abort();
  void shared.get(ROLES, "7");
  expect(isAborted()).toEqual([true, false]);
});
