// What outlasts a request: the holder of a session, and the expiry of a credential.
import { expect, test } from "vitest";
import { createExpiryGuard } from "../../../../src/access/expiry-guard.ts";
import { hasLostMembership, hasLostRights, holderOf, parseHolder } from "../../../../src/access/holder.ts";
import type { Membership } from "../../../../src/access/namespaces.ts";
import type { Principal } from "../../../../src/access/principal.ts";

const CLAIMS = {
  role: "viewer",
  groups: ["ops"],
  hasDefaultRole: true,
  tokenNamespace: "shop",
  certificateId: "c",
} as const;

test.each<[Partial<Principal>, object]>([
  [{ groups: [], isBySecret: true, memberships: [] }, {}],
  [CLAIMS, CLAIMS],
  [{ tokenId: "login" }, { parentTokenId: "login" }],
  [{ tokenId: "ticket", onlyAt: "*" }, { ticketId: "ticket" }],
  [{ tokenId: "ticket", onlyAt: "*", parentTokenId: "login" }, { parentTokenId: "login" }],
  [{ tokenId: "ticket", onlyAt: "*", isForCertificate: true }, {}],
])("the holder of %j has only %j, also after it was sent", (fields, kept) => {
  const holder = holderOf({ name: "kim", ...fields });
  expect(holder).toStrictEqual({ name: "kim", ...kept });
  expect(parseHolder(JSON.parse(JSON.stringify(holder)))).toStrictEqual(holder);
});

test("a holder needs a name and a known role, and fields of the wrong type grant nothing", () => {
  expect([null, {}, { name: 1 }, { name: "kim", role: "root" }].map(parseHolder)).toEqual([
    null,
    null,
    null,
    null,
  ]);
  const fields = {
    groups: "ops",
    hasDefaultRole: 1,
    tokenNamespace: 1,
    parentTokenId: 1,
    certificateId: 1,
    ticketId: 1,
  };
  expect(parseHolder({ name: "kim", ...fields })).toStrictEqual({ name: "kim" });
});

const member = (...memberships: Partial<Membership>[]): Principal => ({
  name: "kim",
  memberships: memberships.map((each) => ({ namespace: "shop", role: "developer", ...each })),
});

test.each<[Partial<Membership>, Partial<Membership>, boolean]>([
  [{}, {}, false],
  [{}, { namespace: "bank" }, true],
  [{}, { since: 1 }, true],
  [{}, { unixUser: "kim" }, true],
  [{ unixUser: "kim" }, {}, false],
  [{ unixUser: "kim" }, { unixUser: "kim" }, false],
  [{ unixUser: "kim" }, { unixUser: "lee" }, true],
  [{ unixUser: "kim" }, { unixUser: null }, true],
  [{ unixUser: null }, { unixUser: "kim" }, false],
])("a membership that changes from %j to %j loses rights: %s", (before, now, isLost) => {
  const other = { namespace: "lab" };
  expect(hasLostRights(member(other, before), member(other, now))).toBe(isLost);
});

test("another role or the end of all memberships loses rights", () => {
  const kim = { name: "kim" };
  expect([hasLostRights(kim, kim), hasLostRights(kim, { ...kim, role: "admin" })]).toEqual([false, true]);
  expect([hasLostMembership(member({}), kim), hasLostMembership(member({}), null)]).toEqual([true, true]);
});

test("a credential stays expired when the clock is set back, until 10,000 newer ones displace it", () => {
  const now = { wall: 5_000, monotonic: 100 };
  const hasExpired = createExpiryGuard({ wallMs: () => now.wall, monotonicMs: () => now.monotonic } as never);
  expect(hasExpired("first", 5_010)).toBe(false);
  Object.assign(now, { wall: 0, monotonic: 110 });
  expect(hasExpired("first", 5_010)).toBe(false);
  now.monotonic++;
  for (let at = 1; at < 10_000; at++) hasExpired(`${at}`, 1);
  expect([hasExpired("first", 5_010), hasExpired("first", 5_010)]).toEqual([true, true]);
  hasExpired("last", 1);
  expect(hasExpired("first", 5_010)).toBe(false);
});
