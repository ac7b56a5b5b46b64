// A session keeps its holder, whose rights end with the lasting token and not with a ticket.
import { expect, test } from "vitest";
import { hasLostRights, holderOf, parseHolder } from "../../../src/access/holder.ts";
import type { Principal } from "../../../src/access/principal.ts";

test.each<[Partial<Principal>, string | undefined]>([
  [{ tokenId: "login" }, "login"],
  [{ tokenId: "ticket", onlyAt: "a1", parentTokenId: "login" }, "login"],
  [{ tokenId: "ticket", onlyAt: "a1" }, undefined],
  [{ tokenId: "proxy", isForCertificate: true }, undefined],
])("the holder of %j depends on the token %s", (fields, token) => {
  const holder = holderOf({ name: "kim", role: "member", groups: ["acme:ops"], ...fields });
  expect(holder.parentTokenId).toBe(token);
  expect(parseHolder(JSON.parse(JSON.stringify(holder)))).toEqual(holder);
});

test("a removal or a demotion loses rights, and a promotion or another membership does not", () => {
  const kim = (shop?: "admin" | "developer" | "viewer"): Principal => ({
    name: "kim",
    role: "member",
    memberships: shop === undefined ? [] : [{ namespace: "shop", role: shop }],
  });
  const changes = [null, kim(), kim("viewer"), kim("developer"), kim("admin")];
  expect(changes.map((now) => hasLostRights(kim("developer"), now))).toEqual([
    true,
    true,
    true,
    false,
    false,
  ]);
  expect(hasLostRights(kim(), kim("viewer"))).toBe(false);
});
