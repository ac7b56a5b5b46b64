// Maps the claims of an OpenID Connect token to a principal and a role.
import { expect, test } from "vitest";
import { callerOfPerson, readRoleRule } from "../../../src/access/people.ts";
import { present } from "../../../src/kernel/assert.ts";

const rules = (principal: string, ...roles: string[]) => ({
  principal,
  roles: roles.map((text) => present(readRoleRule(text) ?? undefined, text)),
});

test.each([
  [{ groups: ["staff", "admins"] }, "admin"],
  [{ groups: "devs" }, "operator"],
  [{ "https://acme.example/roles": ["ci"] }, "framework"],
  [{ realm_access: { roles: ["watchers"] } }, "agent"],
  [{ groups: ["admin"] }, "viewer"],
  [{}, "viewer"],
])("maps %j to %s", (claims, role) => {
  const people = rules(
    "email",
    "groups:admins=admin",
    "groups:devs=operator",
    "https://acme.example/roles:ci=framework",
    "realm_access.roles:watchers=agent",
  );
  expect(callerOfPerson({ email: "kim@example.org", ...claims }, people)).toMatchObject({
    name: "kim@example.org",
    role,
  });
});

test("rejects a missing or malformed name claim and an unverified email address", () => {
  const people = rules("email", "*=admin");
  for (const claims of [{}, { email: 7 }, { email: "a b" }, { email: "agent:a1" }, { email: "" }])
    expect(callerOfPerson(claims, people), JSON.stringify(claims)).toBeNull();
  expect(callerOfPerson({ email: "kim@example.org", email_verified: false }, people)).toBeNull();
  expect(callerOfPerson({ email: "kim@example.org" }, people)?.role).toBe("admin");
});

test("rejects an invalid role rule", () => {
  for (const text of ["admins=admin", "groups:admins", "groups:admins=root", ":x=admin", "=admin", ""])
    expect(readRoleRule(text), text).toBeNull();
});

test("ignores `email_verified` if another claim holds the name, and tolerates a null claim", () => {
  const claims = { sub: "kim", email_verified: false, realm: null };
  expect(callerOfPerson(claims, rules("sub", "realm.roles:ops=admin", " *=operator "))).toEqual({
    name: "kim",
    role: "operator",
    isBySecret: true,
  });
});
