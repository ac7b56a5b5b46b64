// What a client may view, change and launch in the built-in frameworks, and what its refusal says.
import { expect, test, vi } from "vitest";
import { allBut, memberOfShop, only, rightsWith } from "../support/rights.ts";

const NOTHING = { users: [], secrets: [], volumes: [] };
const memberships = [
  { namespace: "bank", role: "admin" },
  { namespace: "shop", role: "viewer" },
] as const;
const LIMITED = { memberships, view: only("/shop/%", "/bank/%", "/wiki"), change: only("/shop/own") };

test("one denied path ends the right to all paths", () => {
  for (const grant of [only("/shop"), allBut("/bank")]) {
    expect(rightsWith({ view: grant })).toMatchObject({
      mayViewAll: false,
      mayChangeAll: true,
      isMember: false,
      namespaces: [],
    });
    expect(rightsWith({ change: grant, memberships })).toMatchObject({
      mayViewAll: true,
      mayChangeAll: false,
      isMember: false,
    });
  }
  const holder = { name: "kim" };
  expect(rightsWith({ ...LIMITED, holder })).toMatchObject({
    isMember: true,
    namespaces: ["bank", "shop"],
    holder,
    client: { memberships },
  });
});

test("confidential values are hidden only where the client is merely a namespace's viewer", () => {
  const paths = ["/shop/web", "/shop/own", "/bank/db", "/wiki", "/hidden"];
  expect(paths.filter(rightsWith(LIMITED).isRedacted)).toEqual(["/shop/web"]);
  expect(paths.filter(rightsWith(LIMITED).mayViewSecret)).toEqual(["/shop/own", "/bank/db", "/wiki"]);
  expect(paths.filter(rightsWith({ memberships, change: only() }).isRedacted)).toEqual([]);
});

test.each([
  [{ change: allBut("/a") }, "/a", "rule 2"],
  [{ change: { rules: [{ isAllowed: false }], denial: "x" }, memberships }, "/a", "an ACL rule denies it"],
  [{ change: only() }, "/a", "no ACL rule allows this path, and kim has no role"],
  [LIMITED, "/a", "'kim' is a member only of namespaces 'bank', 'shop'"],
  [{ ...LIMITED, memberships: memberships.slice(1) }, "/a", "'kim' is a member only of namespace 'shop'"],
  [LIMITED, "/shop/a", "'kim' has the role viewer in namespace 'shop', and this requires the role developer"],
  [{ change: allBut("/b"), memberships }, "/a", undefined],
])("a refusal gives its cause: case %#", (options, path, cause) => {
  expect(rightsWith(options).checkChange(path)?.body.message).toBe(
    cause && `Permission denied (change_services ${path}): ${cause}`,
  );
});

test.each([
  [{}, undefined],
  [{ change: allBut("/shopping/a") }, undefined],
  [{ change: only("/shop/%") }, undefined],
  [{ change: only("/shop/a") }, "change_services /shop/%"],
  [{ change: allBut("/shop/a") }, "change_services /shop/a"],
  [{ view: allBut("/shop/a") }, "view_services /shop/a"],
])("one denied path ends the right to all below /shop: case %#", (options, permission) => {
  expect(rightsWith(options).checkAllBelow("/shop")?.body.message).toEqual(
    permission && expect.stringContaining(`(${permission})`),
  );
});

test.each([
  [only("/shop/%"), { secrets: ["shop/a"], volumes: ["shop/v"] }, undefined],
  [only("/shop/%"), { secrets: ["shop/a", "bank/a"] }, "secret bank/a needs change_services /bank/a"],
  [only("/shop/%"), { secrets: ["shop/../bank/a"] }, "secret shop/../bank/a"],
  [only("/shop/%"), { secrets: ["bank/../shop/a"] }, "secret bank/../shop/a"],
  [only("/shop/%"), { volumes: ["bank/v"] }, "volume bank/v needs change_services /bank/v"],
  [only("/shop/%"), { volumes: ["v"] }, "volume v is outside any group"],
  [allBut("/bank"), { volumes: ["v"] }, "on all paths): rule 2"],
  [only("/"), { volumes: ["v"] }, undefined],
])("a launch needs the paths of its secrets and volumes: case %#", (change, needs, cause) => {
  expect(rightsWith({ change }).checkLaunch({ ...NOTHING, ...needs })?.body.message).toEqual(
    cause && expect.stringContaining(cause),
  );
});

test("a launch is refused until the masters were asked about each user, which happens once", async () => {
  const runAs = vi.fn(async () => undefined);
  const [rights, both] = [rightsWith({ runAs }), { ...NOTHING, users: ["a", "b"] }];
  await rights.loadUserVerdicts({ ...NOTHING, users: ["a"] });
  expect(rights.hasUserVerdicts(both)).toBe(false);
  expect(rights.checkLaunch(both)).toMatchObject({
    status: 503,
    body: { message: expect.stringContaining("try again") },
  });
  await rights.loadUserVerdicts(both);
  expect([rights.hasUserVerdicts(both), rights.checkLaunch(both), runAs.mock.calls]).toEqual([
    true,
    undefined,
    [["a"], ["b"]],
  ]);
});

test("a binding to a Unix user applies within its namespace", () => {
  const rights = memberOfShop("developer", { unixUser: "kim" });
  const refusal = (path: string, user: string) =>
    rights.checkLaunch({ ...NOTHING, usersByPath: [[path, user]] })?.body.message;
  expect([refusal("/shop/a", "kim"), refusal("/bank/a", "lee")]).toEqual([undefined, undefined]);
  expect(refusal("/shop/a", "lee")).toContain("(run_tasks lee): 'kim' is bound to the Unix user kim");
  expect([
    rights.isBoundIn("/shop/a"),
    rights.isBoundIn("/bank"),
    memberOfShop("admin").isBoundIn("/shop"),
  ]).toEqual([true, false, false]);
});
