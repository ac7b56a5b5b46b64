// Which requests wait for a recent state before their credentials count.
import { expect, test } from "vitest";
import type { Principal } from "../../../../../src/access/principal.ts";
import { dependsOnState, mayDiagnose, withCurrentState } from "../../../../../src/api/auth/current-gate.ts";
import { NOT_CAUGHT_UP } from "../../../../../src/api/auth/state-age.ts";
import { err, ok } from "../../../../../src/kernel/result.ts";

const TOKEN = { authorization: `Bearer tepui_${"0".repeat(8)}_${"0".repeat(64)}` };
const [STATUS, AGENT] = ["/tepui/v1/status", "/tepui/v1/agent"];
const KIM = ok({ name: "kim", role: "viewer", tokenId: "t" });
const UNKNOWN = err({ status: 401 });
const USUAL = {
  url: "/flags",
  headers: {},
  isLeading: false,
  isRecent: false,
  isPublic: false,
  confirms: true,
};

/** Returns the steps of one request, and its result. */
async function judge(identity: object, changes: Partial<typeof USUAL>) {
  const { url, headers, isLeading, isRecent, isPublic, confirms } = { ...USUAL, ...changes };
  const steps: string[] = [];
  const step = <Value>(name: string, value: Value) => {
    steps.push(name);
    return value;
  };
  const age = {
    isRecent,
    isRecentForDiagnosis: true,
    keepRecent: () => step("renew", undefined),
    confirm: async (ms?: number) => step(ms === 0 ? "catch up" : "confirm", confirms),
    confirmAsLeader: async () => step("lead", true),
  };
  const inner = {
    authenticate: (_: unknown, asPublic: boolean) => step(asPublic ? "public" : "check", identity),
  };
  const gate = withCurrentState(inner as never, age as never, { isLeading: () => isLeading } as never);
  const result = await gate.authenticate({ url, headers } as never, isPublic);
  return { steps: steps.join(", "), result };
}

test.each<[object, Partial<typeof USUAL>, string]>([
  [KIM, { isPublic: true }, "public"],
  [ok(null), {}, "check"],
  [ok({ name: "root", role: "admin" }), {}, "check"],
  [KIM, { isRecent: true }, "check, renew"],
  [KIM, {}, "check, renew, confirm, check"],
  [KIM, { url: STATUS }, "check, renew"],
  [KIM, { url: "/api/v1" }, "check, lead, check"],
  [KIM, { url: "/state?a=b" }, "check, lead, check"],
  [KIM, { url: "/state?from=here" }, "check, renew, confirm, check"],
  [KIM, { url: AGENT }, "check"],
  [KIM, { url: AGENT, isLeading: true }, "check, lead, check"],
  [UNKNOWN, {}, "check"],
  [UNKNOWN, { headers: { authorization: "Bearer jwt" } }, "check"],
  [err({ status: 429 }), { headers: TOKEN }, "check"],
  [UNKNOWN, { headers: TOKEN, isLeading: true, isRecent: true }, "check"],
  [UNKNOWN, { headers: TOKEN, isLeading: true }, "check, catch up, check"],
  [UNKNOWN, { headers: TOKEN, isRecent: true }, "check, catch up, check"],
])("%j with %j takes the steps: %s", async (identity, request, steps) => {
  expect(await judge(identity, request)).toEqual({ steps, result: identity });
  expect(await judge(Promise.resolve(identity), request)).toEqual({ steps, result: identity });
});

test("a master that cannot catch up refuses, and tells the client to retry", async () => {
  expect((await judge(KIM, { confirms: false })).result).toEqual(err(NOT_CAUGHT_UP));
  expect(NOT_CAUGHT_UP).toMatchObject({
    status: 503,
    body: expect.stringMatching(/no leader .* admin's certificate/),
  });
  expect(NOT_CAUGHT_UP.headers.slice(0, 2)).toEqual(["Retry-After", "1"]);
});

test.each<[Partial<Principal>, boolean]>([
  [{ role: "admin", memberships: [] }, false],
  [{ role: "admin", tokenId: "t" }, true],
  [{ role: "admin", certificateId: "c" }, true],
  [{ role: "viewer" }, false],
  [{ role: "viewer", memberships: [] }, true],
  [{ role: "viewer", hasDefaultRole: true }, true],
  [{ role: "member" }, true],
  [{ role: "framework" }, true],
  [{}, true],
])("the rights of %j depend on the state: %s", (fields, depends) => {
  expect(dependsOnState({ name: "kim", ...fields })).toBe(depends);
});

const [RECENT, OLD, SNAPSHOT] = [{ isRecentForDiagnosis: true }, { wasCurrent: true }, {}];
const may = (fields: Partial<Principal>, url: string, age: object) =>
  mayDiagnose({ name: "kim", ...fields }, { url } as never, age as never);

test("only the pages that diagnose a master are served from an older state", () => {
  const pages = [
    "/metrics",
    "/metrics/snapshot",
    STATUS,
    "/tepui/v1/reachability",
    "/tepui/v1/history/live?a=b",
  ];
  pages.push("/tepui/v1/history/masters", `/tepui/v1/pass/masters/m1${STATUS}`);
  const others = ["/state", "/tepui/v1/history/lives", "/state?/tepui/v1/history/live"];
  others.push(`/tepui/v1/pass/masters/m1/state?${STATUS}`, `/tepui/v1/pass/masters/m1?${STATUS}`);
  expect([...pages, ...others].filter((url) => may({ role: "viewer" }, url, RECENT))).toEqual(pages);
});

test.each<[Partial<Principal>, string, object, boolean]>([
  [{ role: "member" }, STATUS, RECENT, false],
  [{ role: "operator" }, STATUS, OLD, false],
  [{ role: "admin", tokenId: "t" }, "/metrics", OLD, true],
  [{ role: "admin", tokenId: "t" }, STATUS, SNAPSHOT, false],
  [{ role: "admin", certificateId: "c" }, "/metrics", SNAPSHOT, true],
  [{}, STATUS, SNAPSHOT, true],
  [{}, "/metrics", OLD, false],
  [{ tokenId: "t" }, STATUS, OLD, false],
])("%j may read %s on the state %j: %s", (fields, url, age, expected) => {
  expect(may(fields, url, age)).toBe(expected);
});
