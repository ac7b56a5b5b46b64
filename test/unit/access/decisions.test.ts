// The edges of authentication and authorization, and the reasons that a refused client reads.
import { expect, test, vi } from "vitest";
import { parseAcls } from "../../../src/access/acls.ts";
import type { AclObject, Permission } from "../../../src/access/actions.ts";
import { type Authenticator, authenticate, isPasswordOrJwt } from "../../../src/access/authenticator.ts";
import { authorize, isAllowedForAll, isVisible, serviceRulesOf } from "../../../src/access/authorizer.ts";
import { authenticateRequest, findDenial, type RequestCredential } from "../../../src/access/gate.ts";
import type { Principal } from "../../../src/access/principal.ts";
import { authenticateToken, generateToken, isToken } from "../../../src/access/tokens.ts";

const digest = (text: string) => `#${text}`;
const TOKEN = generateToken({ uint32: () => 10 } as never, digest);
const AUTHENTICATOR: Authenticator = {
  digest,
  credentials: () => new Map([["kim", { hash: digest(TOKEN.text), role: null }]]) as never,
  findToken: () => ({ principal: "ci", role: null, hash: TOKEN.hash }),
  isCertificateValid: () => true,
  verifyJwt: async (token) => (token === "jwt" ? { name: "lee" } : null),
  withMemberships: (principal) => ({ ...principal, memberships: [] }),
};
const basic = (principal: string, secret: string) => ({ kind: "basic", principal, secret }) as const;
const bearer = (token: string) => ({ kind: "bearer", token }) as const;
const certificate = (role: string) =>
  ({ kind: "certificate", id: "c", name: "ops", role, expiresAt: 0 }) as const;

function acls(json: object | null) {
  const parsed = json && parseAcls(json);
  if (parsed?.ok === false) throw new Error(parsed.error);
  return parsed?.value ?? null;
}

test("a token has a fixed length, and a malformed one is not even looked up", () => {
  expect(TOKEN.text).toBe(`tepui_0000000a_${"0000000a".repeat(8)}`);
  const find = vi.fn(AUTHENTICATOR.findToken);
  for (const text of [`x${TOKEN.text}`, `${TOKEN.text}0`, ""])
    expect([isToken(text), authenticateToken(text, find, digest)]).toEqual([false, null]);
  expect(find).not.toHaveBeenCalled();
  expect(authenticateToken(TOKEN.text, find, digest)).toStrictEqual({ name: "ci", tokenId: TOKEN.id });
});

test.each([
  [basic("kim", TOKEN.text), "kim", false],
  [basic("", ` ${TOKEN.text}\n`), "ci", false],
  [basic("kim", "wrong"), null, true],
  [bearer("jwt"), "lee", true],
  [bearer("forged"), null, true],
  [certificate("admin"), "ops", false],
  [certificate("king"), null, false],
])("only a valid credential gets memberships: case %#", async (credential, name, isCheckedAgain) => {
  expect(await authenticate(AUTHENTICATOR, credential)).toEqual(
    name && expect.objectContaining({ name, memberships: [] }),
  );
  expect(isPasswordOrJwt(credential)).toBe(isCheckedAgain);
});

test.each<[RequestCredential, RegExp]>([
  ["missing", /requires authentication.*tepui login/],
  ["malformed", /neither Basic nor Bearer/],
  ["expired-certificate", /has expired.*--renew/],
  ["early-certificate", /not valid yet/],
  ["untrusted-certificate", /not from a CA/],
  [basic("kim", "wrong"), /unknown, expired or revoked/],
])("the credential %j is refused at once, with its cause", (credential, cause) => {
  expect(authenticateRequest(AUTHENTICATOR, credential, true)).toEqual({
    isAccepted: false,
    denial: { status: 401, text: expect.stringMatching(cause) },
  });
});

const KIM = { name: "kim" };
const VIEWER: Principal = { ...KIM, role: "member", memberships: [{ namespace: "shop", role: "viewer" }] };
const DEVELOPER: Principal = { ...VIEWER, memberships: [{ namespace: "shop", role: "developer" }] };
const EXECUTOR = { ...KIM, executor: { frameworkId: "f", executorId: "e", containerId: "c" } };
const TASK = { workloads: "services", path: "/shop/web", principal: "services" } as const;
const ALLOW = [{ principals: "kim", services: "ANY" }];
const DENY = [{ principals: "NONE", services: "/shop/%" }];
const byUser = (users: string) => [{ principals: "kim", users }];

test.each<[object | null, Principal | null, AclObject, boolean, string]>([
  [{ permissive: false }, null, TASK, true, "may view its environment"],
  [{ permissive: false }, KIM, TASK, true, "may view its environment"],
  [null, DEVELOPER, TASK, true, "the role developer in namespace 'shop' has view_environment"],
  [null, VIEWER, TASK, false, "the role viewer in namespace 'shop' does not have view_environment"],
  [null, { ...VIEWER, role: "agent" }, TASK, false, "requires the role developer"],
  [null, DEVELOPER, { role: "bank" }, false, "'kim' has rights only within namespace 'shop'"],
  [null, { ...KIM, role: "member" }, TASK, false, "not a member of any namespace"],
  [{ view_tasks: byUser("ANY") }, VIEWER, { role: "shop" }, true, "rule 1 of view_tasks"],
  [{ view_tasks: byUser("ANY") }, VIEWER, TASK, true, "rule 1 of view_tasks"],
  [{ view_services: ALLOW }, VIEWER, { path: "/shop/web" }, true, "rule 1 of view_services"],
  [{ view_services: ALLOW }, VIEWER, { role: "shop" }, false, "does not have view_environment"],
])("who may view an environment: case %#", (json, principal, object, isAllowed, reason) => {
  expect(authorize(acls(json), principal, "view_environment", object)).toEqual({
    isAllowed,
    reason: expect.stringContaining(reason),
  });
  if (!isAllowed || json === null)
    expect(isAllowedForAll(acls(json), principal, "view_environment")).toBe(false);
});

test.each<[object | null, Principal | null, Permission, boolean, string]>([
  [null, null, "view_tasks", true, "no ACLs are configured"],
  [null, EXECUTOR, "view_tasks", false, "only to its own container"],
  [null, { ...KIM, role: "viewer" }, "view_tasks", true, "the role viewer has view_tasks"],
  [
    null,
    { ...KIM, role: "viewer" },
    "change_services",
    false,
    "the role viewer does not have change_services",
  ],
  [
    null,
    { ...KIM, serviceRules: { view: [{ isAllowed: false }], change: [] } },
    "view_tasks",
    false,
    "a rule by path",
  ],
  [{ view_services: DENY }, null, "kill_nested_containers", false, "(principals NONE; services /shop/%)"],
  [{ view_services: DENY }, { name: "services" }, "view_tasks", true, '"permissive" is true'],
  [{ view_services: DENY, view_tasks: byUser("ANY") }, KIM, "view_tasks", false, "rule 1 of view_services"],
  [{ view_services: ALLOW, view_tasks: byUser("NONE") }, KIM, "view_tasks", false, "rule 1 of view_tasks"],
  [{ view_services: ALLOW, permissive: false }, KIM, "view_executors", true, "rule 1 of view_services"],
  [{ view_services: ALLOW, permissive: false }, KIM, "view_containers", true, "rule 1 of view_services"],
  [{ view_services: ALLOW, permissive: false }, KIM, "access_sandboxes", false, '"permissive" is false'],
  [{ change_services: ALLOW, permissive: false }, KIM, "access_sandboxes", true, "rule 1 of change_services"],
  [
    { change_services: ALLOW, permissive: false },
    KIM,
    "kill_nested_containers",
    false,
    '"permissive" is false',
  ],
  [{ change_services: DENY }, KIM, "access_sandboxes", true, '"permissive" is true'],
])("which rule decides on a service's task: case %#", (json, principal, permission, isAllowed, reason) => {
  expect(authorize(acls(json), principal, permission, TASK)).toEqual({
    isAllowed,
    reason: expect.stringContaining(reason),
  });
});

test("rules by path apply to no other object", () => {
  const rules = acls({ view_services: DENY, change_services: ALLOW, permissive: false });
  for (const object of [{ path: "/web" }, { workloads: "jobs" }] as const)
    expect(isVisible(rules, KIM, "view_tasks", object)).toBe(false);
  expect(authorize(rules, KIM, "view_services", {}).isAllowed).toBe(false);
  expect(isVisible(rules, KIM, "view_frameworks", { workloads: "jobs" })).toBe(true);
});

test("the rules by path of the ACLs precede those of the memberships", () => {
  const rules = acls({
    view_services: DENY,
    change_services: [{ principals: "lee", services: "ANY" }, ...DENY],
  });
  const expected = [
    { isAllowed: false, paths: ["/shop/%"] },
    { isAllowed: true, namespace: "shop" },
  ];
  expect(serviceRulesOf(rules, DEVELOPER)).toMatchObject({ view: expected, change: expected });
  for (const permission of ["view_services", "change_services"] as const)
    expect(authorize(rules, DEVELOPER, permission, {}).services).toMatchObject(expected);
  expect(serviceRulesOf(null, null)).toEqual({ view: [], change: [] });
  for (const principal of [null, KIM])
    expect(isAllowedForAll(acls({ permissive: false }), principal, "view_environment")).toBe(true);
  expect(isAllowedForAll(null, null, "view_tasks")).toBe(true);
});

test.each<[AclObject, string]>([
  [{ role: "bank" }, " on 'bank'"],
  [{ path: "/bank/db" }, " on '/bank/db'"],
  [{ path: "/bank/db", workloads: "services" }, ""],
])("a member's denial reveals nothing about %j", (object, name) => {
  const denial = findDenial(null, VIEWER, [
    { permission: "view_tasks", object: { ...object, id: "c1", user: "lee" } },
  ]);
  expect(denial?.text).toBe(
    `'kim' is not authorized for view_tasks${name}: 'kim' has rights only within namespace 'shop'`,
  );
});
