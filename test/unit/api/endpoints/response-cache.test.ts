// Identical queries from web UI clients share one history request, and no client gets a response older than the index
// that it names.
import { expect, test } from "vitest";
import { ResponseCache } from "../../../../src/api/endpoints/ui/response-cache.ts";

const ROLES = { path: "roles", query: { limit: "5" } };

function createCache() {
  const history = { index: 7, status: 200, queries: 0 };
  const cache = new ResponseCache({
    asOf: () => history.index,
    follow: () => () => undefined,
    query: async () => ({ status: history.status, body: String(++history.queries) }),
  });
  return { now: history, shared: cache };
}

test("runs a query once and shares its bytes among clients at the same index", async () => {
  const { now: history, shared: cache } = createCache();
  const replies = await Promise.all(Array.from({ length: 50 }, () => cache.get(ROLES, "7")));
  expect(history.queries).toBe(1);
  expect(new Set(replies.map(({ body }) => body)).size).toBe(1);
  await cache.get({ ...ROLES, query: {} }, "7");
  expect(history.queries).toBe(2);
});

test("runs the query again for a client with a newer index or none", async () => {
  const { now: history, shared: cache } = createCache();
  await cache.get(ROLES, "7");
  history.index = 8;
  await cache.get(ROLES, "8");
  expect(history.queries).toBe(2);
  for (const asOf of [undefined, "", "9", "-1", "1e3"]) await cache.get(ROLES, asOf);
  expect(history.queries).toBe(7);
});

test("does not cache errors", async () => {
  const { now: history, shared: cache } = createCache();
  history.status = 503;
  expect((await cache.get(ROLES, "7")).status).toBe(503);
  history.status = 200;
  expect((await cache.get(ROLES, "7")).status).toBe(200);
});

test("aborts a query when its last waiting client disconnects", () => {
  const signals: (AbortSignal | undefined)[] = [];
  const query = (_query: unknown, signal?: AbortSignal) => new Promise<never>(() => signals.push(signal));
  const cache = new ResponseCache({ asOf: () => 7, follow: () => () => undefined, query });
  const clients = [new AbortController(), new AbortController()];
  for (const { signal } of clients) void cache.get(ROLES, "7", signal);
  const isAborted = () => signals.map((signal) => signal?.aborted);
  clients[0]?.abort();
  expect(isAborted()).toEqual([false]);
  clients[1]?.abort();
  void cache.get(ROLES, "7");
  expect(isAborted()).toEqual([true, false]);
});
