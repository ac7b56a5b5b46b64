// Who may reach a store, a secret or a framework's inventory, which all belong to a principal.
import { expect, test, vi } from "vitest";
import type { Principal } from "../../../../src/access/principal.ts";
import { authorizeOwnFramework } from "../../../../src/api/auth/own-framework.ts";
import { authorizeStore } from "../../../../src/api/store/authorization.ts";
import { authorizeSecrets } from "../../../../src/api/task-secrets/authorization.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { createClusterState } from "../../../../src/state/initial-state.ts";
import { frameworkSpec } from "../../state/support/cluster.ts";

const KIM: Principal = { name: "kim" };
const MEMBER: Principal = { ...KIM, role: "member" };
const useStores = (principal: string, more = {}) => ({
  permission: "use_stores",
  object: { principal, ...more },
});

/** @param ids OWNER/NAME */
function stateWith(ids: string[], builtInPrincipal = "services") {
  const state = { ...createClusterState(), format: FORMAT_VERSION, builtInPrincipal };
  for (const id of ids)
    state.stores.all.set(id, {
      owner: id.split("/")[0],
      name: id.split("/")[1],
      entries: new Map(),
    } as never);
  return state;
}

test.each([
  [MEMBER, "notes", ["kim/notes"], "services", false],
  [MEMBER, "notes", [], "services", false],
  [MEMBER, "notes", ["/notes"], "services", true],
  [MEMBER, "jobs", [], "services", true],
  [KIM, "notes", ["/notes"], "services", false],
  [KIM, "jobs", [], "services", false],
  [KIM, "jobs", ["/jobs"], "services", true],
  [KIM, "jobs", ["/jobs"], "", false],
  [KIM, "jobs", ["/jobs"], "kim", false],
])(
  "for %j, the store %s beside %j, with built-ins of '%s', is reserved: %s",
  (principal, name, stores, builtIn, isReserved) => {
    const authorize = vi.fn((): object | null => null);
    const context = { gate: { authorize }, master: { state: () => stateWith(stores, builtIn) } } as never;
    const reply = () =>
      authorizeStore(context, principal, { needs: ["use_stores"] } as never, { owner: "kim", name });
    expect(reply()?.body).toBe(
      isReserved ? `The store name '${name}' is reserved; choose another name` : undefined,
    );
    expect(authorize).toHaveBeenCalledWith(principal, [
      useStores("kim", builtIn === "kim" ? { workloads: "jobs" } : {}),
    ]);
    authorize.mockReturnValue({ status: 403 });
    expect(reply()).toEqual({ status: 403 });
  },
);

const CHANGE = { permission: "change_services", object: { path: "/shop/key" } };

/** @returns the refusal, or else the permissions that the secrets need */
function secrets(principal: Principal | null, claimed: string | null, names: string[], builtIn?: string) {
  const launched = [
    { type: "VALUE", value: { data: new Uint8Array(1) } },
    ...names.map((name) => ({ reference: { name } })),
  ];
  const options = {
    principal,
    framework: frameworkSpec({ principal: claimed }),
    state: stateWith(["kim/own", "/open"], builtIn),
  };
  return authorizeSecrets(launched, options, (requests) => requests as never);
}

test.each([
  [null, "kim", [], null],
  [
    null,
    "kim",
    ["open/a", "own/a"],
    "Only a framework that authenticates as 'kim' may use the secrets of that principal",
  ],
  [null, "kim", ["open/a"], [useStores("kim")]],
  [null, null, ["open/a"], [useStores("")]],
  [
    null,
    null,
    ["open/a", "secret:shop/key"],
    "Only an authenticated framework may use the secrets of a namespace",
  ],
  [KIM, "kim", ["open/a", "own/a"], [useStores("kim")]],
  [
    MEMBER,
    "kim",
    ["own/a", "open/a"],
    "A member of a namespace may not use the secrets of a store that has no owner",
  ],
  [MEMBER, "kim", ["own/a", "secret:shop/key"], [useStores("kim"), CHANGE]],
])("the client %j, whose framework claims %s, asks for %j", (principal, claimed, names, expected) => {
  expect(secrets(principal, claimed, names)).toEqual(expected);
});

test("a cluster without authentication lets any framework ask for a namespace's secret", () => {
  expect(secrets(null, null, ["secret:shop/key"], "")).toEqual([useStores(""), CHANGE]);
});

const TOKEN = { ...MEMBER, tokenNamespace: "shop" };
const register = (role: string) => ({
  permission: "register_frameworks",
  object: { role, principal: "lee" },
});

test.each([
  [null, undefined, [useStores("")]],
  [TOKEN, undefined, [useStores("kim")]],
  [KIM, {}, [useStores("")]],
  [KIM, { principal: "lee", name: "jobs" }, [useStores("lee", { workloads: "jobs" })]],
  [TOKEN, { principal: "lee" }, [useStores("lee"), register("dev")]],
  [TOKEN, { principal: "lee", roles: [] }, [useStores("lee"), register("*")]],
])("what %j needs to act for the framework %j", (client, spec, expected) => {
  const gate = { authorize: (_: unknown, requests: unknown) => requests as never };
  expect(
    authorizeOwnFramework(gate, client, spec && ({ id: "f", spec: frameworkSpec(spec) } as never)),
  ).toEqual(expected);
});
