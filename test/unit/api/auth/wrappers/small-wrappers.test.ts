// Rate limits, the origins of tickets, and the gate of a cluster without authentication.
import { expect, test, vi } from "vitest";
import { ALLOW_ALL_GATE, requestsForAll, whenAuthenticated } from "../../../../../src/api/auth/gate.ts";
import { withRateLimits } from "../../../../../src/api/auth/rate-limited-gate.ts";
import { TicketOrigins } from "../../../../../src/api/auth/ticket-origins.ts";
import { withPrincipal } from "../../../../../src/api/auth/with-principal.ts";
import { TICKET_ORIGINS_MAX } from "../../../../../src/api/limits.ts";
import { err, ok } from "../../../../../src/kernel/result.ts";
import { settled, VirtualClock } from "../../../agents/rig/virtual-clock.ts";

const KIM = ok({ name: "kim" });
const gateOf = (identity: object) => ({ ...ALLOW_ALL_GATE, authenticate: () => identity as never });

function limited(identity: object, delay: number | null, isPublic = false) {
  const [clock, delayMs] = [new VirtualClock(), vi.fn(() => delay)];
  const gate = withRateLimits(gateOf(identity), { delayMs } as never, clock);
  return { result: gate.authenticate({} as never, isPublic), counted: delayMs.mock.calls, clock };
}

test("a call within its rate passes at once, and failed or public calls are not counted", () => {
  expect(limited(KIM, 0)).toMatchObject({ result: KIM, counted: [["kim", 0]] });
  expect(limited(ok(null), 0)).toMatchObject({ result: ok(null), counted: [[null, 0]] });
  expect(limited(err("unknown"), null)).toMatchObject({ result: err("unknown"), counted: [] });
  expect(limited(KIM, null, true)).toMatchObject({ result: KIM, counted: [] });
});

test("a call above its rate waits, and is refused if too many wait", async () => {
  const { result, clock } = limited(KIM, 30);
  const end = Promise.resolve(result).then((identity) => [identity, clock.monotonicMs()]);
  await clock.advance(100);
  expect(await end).toEqual([KIM, 30]);
  const body = expect.stringContaining("exceeded its rate limit (--rate-limits)");
  expect(await limited(Promise.resolve(KIM), null).result).toEqual(
    err({ status: 429, headers: expect.arrayContaining(["Retry-After", "1"]), body }),
  );
});

test("a ticket ends with a change of its password or role, and the least recently checked origin is forgotten", async () => {
  const credentials = new Map([["kim", { hash: "a", role: "admin" }]]);
  const findToken = (id: string) => (id === "foreign" ? {} : null);
  const origins = new TicketOrigins({ credentials: () => credentials, findToken } as never);
  const add = (id: string, principal = "kim") => origins.add(id, { kind: "basic", principal, secret: "" });
  const ended = (...ids: string[]) => Promise.all(ids.map((id) => origins.hasEnded(id)));
  for (let at = 0; at < TICKET_ORIGINS_MAX; at++) add(`${at}`);
  expect(await ended("0", "foreign", "expired")).toEqual([false, false, true]);
  add("of-lee", "lee");
  credentials.set("lee", { hash: "a", role: "admin" });
  expect(await ended("0", "1", "2", "of-lee")).toEqual([false, true, false, true]);
  for (const changed of [
    { hash: "b", role: "admin" },
    { hash: "a", role: "viewer" },
  ]) {
    credentials.set("kim", changed);
    expect(await ended("0")).toEqual([true]);
  }
  credentials.clear();
  expect(await ended("0")).toEqual([true]);
});

test("without authentication, everything is allowed", async () => {
  const [gate, request] = [ALLOW_ALL_GATE, { permission: "run_tasks", object: {} } as const];
  expect([gate.isSecured, gate.acls(), await gate.refresh({ name: "kim" })]).toEqual([
    false,
    null,
    { name: "kim" },
  ]);
  expect([gate.canView(null, request), gate.canViewAll(null, "view_tasks")]).toEqual([true, true]);
  expect(gate.decide(null, request)).toEqual({ isAllowed: true, reason: "authentication is disabled" });
});

test("a handler runs after a slow authentication only if the client is still there", async () => {
  const [onError, onIdentity] = [vi.fn(), vi.fn()];
  const ask = (identity: object, destroyed: boolean) =>
    whenAuthenticated(gateOf(identity), { socket: { destroyed } } as never, false, onError, onIdentity);
  ask(Promise.resolve(ok(null)), true);
  ask(Promise.resolve(KIM), false);
  ask(Promise.reject("failed"), false);
  await settled();
  expect([onIdentity.mock.calls, onError.mock.calls]).toEqual([[[KIM]], [["failed"]]]);
});

test("only get_endpoints is checked for a path, and a filtered response needs no permission", () => {
  const needs = ["get_endpoints", "view_flags"] as const;
  const objectsOf = (spec: object, path?: string) =>
    requestsForAll(spec as never, path).map(({ object }) => object);
  expect(objectsOf({ needs }, "/a")).toStrictEqual([{ path: "/a" }, {}]);
  expect(objectsOf({ needs })).toStrictEqual([{}, {}]);
  expect(objectsOf({ needs, filtersResponse: true })).toEqual([]);
});

test("a command records who asked, and the master is otherwise unchanged", () => {
  const master = {
    id: "m1",
    submit: (command: object) => command,
    state() {
      return this === master;
    },
  };
  const wrapped = withPrincipal(master as never, { name: "kim" });
  expect(wrapped.submit({ kind: "preempt" })).toEqual({ kind: "preempt", askedBy: "kim" });
  expect([wrapped.state(), Reflect.get(wrapped, "id")]).toEqual([true, "m1"]);
  expect(withPrincipal(master as never, null)).toBe(master);
});
