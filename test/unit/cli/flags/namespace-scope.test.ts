// Relative names in a namespace.
import { expect, test } from "vitest";
import { qualifyJob, qualifyPath } from "../../../../src/host/definitions/namespace-scope.ts";
import { qualifyDefinition, qualifyJobDefinition } from "../../../../src/host/definitions/relative-names.ts";

const SHOP = { namespace: "shop" };

test.each([
  ["web", "shop/web", "shop.web"],
  ["shop", "shop/shop", "shop.shop"],
  ["shop/web", "shop/web", "shop.web"],
  ["/bank/api", "/bank/api", "bank.api"],
])("%s is the service %s and the job %s", (name, service, job) => {
  expect([qualifyPath(name, SHOP), qualifyJob(name, SHOP)]).toEqual([service, job]);
  expect([qualifyPath(name, {}), qualifyJob(name, {})]).toEqual([name, name.includes("/") ? job : name]);
});

test("a member of several namespaces must name one", () => {
  const flags = { memberOf: ["bank", "shop"] };
  expect([qualifyPath("bank/api", flags), qualifyJob("shop.report", flags)]).toEqual([
    "bank/api",
    "shop.report",
  ]);
  expect(() => qualifyPath("web", flags)).toThrow(/\(bank, shop\).*--namespace/);
});

test("ids, dependencies and secrets in files are relative", () => {
  const body = { id: "web", dependencies: ["db"], secrets: { a: { source: "token" } } };
  expect(qualifyDefinition({ kind: "app", body, place: "" }, SHOP).body).toEqual({
    id: "shop/web",
    dependencies: ["shop/db"],
    secrets: { a: { source: "shop/token" } },
  });
  const group = (fields: object) =>
    qualifyDefinition({ kind: "group", body: { ...fields }, place: "" }, SHOP).body.id;
  expect([group({ id: "shop" }), group({ id: "eu" }), group({})]).toEqual(["shop", "shop/eu", "shop/"]);
  expect(qualifyJobDefinition({ id: "b", dependencies: [{ id: "a" }] }, SHOP)).toEqual({
    id: "shop.b",
    dependencies: [{ id: "shop.a" }],
  });
});
