import { expect, test } from "vitest";
import { type Acls, parseAcls } from "../../../src/access/acls.ts";
import type { AclObject, Permission } from "../../../src/access/actions.ts";
import { authorize } from "../../../src/access/authorizer.ts";
import type { Principal } from "../../../src/access/principal.ts";
import { taskUser } from "../../../src/access/task-user.ts";

function acls(json: unknown): Acls {
  const parsed = parseAcls(json);
  if (!parsed.ok) throw new Error(parsed.error);
  return parsed.value;
}

function isAllowed(
  rules: Acls | null,
  principal: Principal | string | null,
  permission: Permission,
  object: AclObject = {},
) {
  const resolved = typeof principal === "string" ? { name: principal } : principal;
  return authorize(rules, resolved, permission, object).isAllowed;
}

const FOO = { values: ["foo"] };
const ANY = { type: "ANY" };
const NONE = { type: "NONE" };

test("the first matching rule decides", () => {
  const rules = acls({
    teardown_frameworks: [
      { principals: NONE, framework_principals: { values: ["bank"] } },
      { principals: { values: ["ops"] }, framework_principals: ANY },
      { principals: NONE, framework_principals: ANY },
    ],
  });
  expect(isAllowed(rules, "ops", "teardown_frameworks", { principal: "bank" })).toBe(false);
  expect(isAllowed(rules, "ops", "teardown_frameworks", { principal: "web" })).toBe(true);
  expect(isAllowed(rules, "web", "teardown_frameworks", { principal: "web" })).toBe(false);
  expect(authorize(rules, { name: "web" }, "teardown_frameworks", {}).reason).toBe(
    "rule 3 of teardown_frameworks in the ACLs (principals NONE; framework_principals ANY)",
  );
});

test("a request for all services returns the rules by path", () => {
  const rules = acls({
    change_services: [
      { principals: FOO, services: { values: ["/shop/%"] } },
      { principals: { values: ["bar"] }, services: ANY },
      { principals: NONE, services: ANY },
    ],
  });
  expect(authorize(rules, { name: "foo" }, "change_services", {}).services).toEqual([
    { isAllowed: true, paths: ["/shop/%"], reason: expect.stringContaining("rule 1 of change_services") },
    { isAllowed: false, reason: expect.stringContaining("rule 3 of change_services") },
  ]);
  expect(isAllowed(rules, "foo", "change_services", { path: "/shop/web" })).toBe(true);
  expect(isAllowed(rules, "foo", "change_services", { path: "/bank" })).toBe(false);
});

test("objects of type NONE deny everything that no earlier rule allows", () => {
  const rules = acls({
    run_tasks: [
      { principals: FOO, users: { values: ["guest"] } },
      { principals: FOO, users: NONE },
    ],
  });
  expect(isAllowed(rules, "foo", "run_tasks", { user: "guest" })).toBe(true);
  expect(isAllowed(rules, "foo", "run_tasks", { user: "root" })).toBe(false);
  expect(isAllowed(rules, "bar", "run_tasks", { user: "root" })).toBe(true);
});

test("a request that matches no rule follows `permissive`, which defaults to true", () => {
  const rules = { register_frameworks: [{ principals: FOO, roles: { values: ["eng"] } }] };
  expect(isAllowed(acls(rules), "bar", "register_frameworks", { role: "eng" })).toBe(true);
  expect(
    isAllowed(acls({ ...rules, permissive: false }), "bar", "register_frameworks", { role: "eng" }),
  ).toBe(false);
  expect(
    isAllowed(acls({ ...rules, permissive: false }), "foo", "register_frameworks", { role: "eng" }),
  ).toBe(true);
});

test("a percent sign matches descendant roles but not the role itself", () => {
  const rules = acls({
    permissive: false,
    update_quotas: [{ principals: FOO, roles: { values: ["eng/%"] } }],
  });
  const allows = (role: string): boolean => isAllowed(rules, "foo", "update_quotas", { role });
  expect(["eng", "eng/ads", "eng/ads/night", "engine"].map(allows)).toEqual([false, true, true, false]);
});

test("an anonymous client matches only rules for ANY", () => {
  const rules = acls({
    permissive: false,
    view_roles: [{ principals: FOO, roles: ANY }],
    view_tasks: [{ principals: ANY, users: ANY }],
  });
  expect(isAllowed(rules, null, "view_roles", { role: "eng" })).toBe(false);
  expect(isAllowed(rules, null, "view_tasks", { user: "root" })).toBe(true);
});

test("launching a nested container requires both of Mesos' ACLs", () => {
  const rules = acls({
    launch_nested_containers_under_parent_with_user: [{ principals: ANY, users: NONE }],
  });
  expect(isAllowed(rules, "foo", "launch_nested_containers", { user: "root" })).toBe(false);
  expect(isAllowed(rules, "foo", "launch_nested_container_sessions", { user: "root" })).toBe(true);
});

test("the principal's role decides when no ACL matches", () => {
  const principal = (role: Principal["role"]): Principal => ({
    name: "kim",
    ...(role === undefined ? {} : { role }),
  });
  const allows = (role: Principal["role"], permission: Permission, object: AclObject = {}): boolean =>
    isAllowed(null, principal(role), permission, object);
  expect([allows("admin", "manage_tokens"), allows("operator", "manage_tokens")]).toEqual([true, false]);
  expect([allows("operator", "drain_agents"), allows("viewer", "drain_agents")]).toEqual([true, false]);
  expect([allows("viewer", "view_tasks"), allows("viewer", "access_sandboxes")]).toEqual([true, false]);
  expect([allows("agent", "register_agents"), allows("agent", "view_tasks")]).toEqual([true, false]);
  expect(allows("framework", "run_tasks", { user: "root" })).toBe(true);
  expect(allows("framework", "view_tasks", { principal: "kim" })).toBe(true);
  expect(allows("framework", "view_tasks", { principal: "lee" })).toBe(false);
  const rules = acls({ drain_agents: [{ principals: { values: ["kim"] }, agents: ANY }] });
  expect(isAllowed(rules, principal("viewer"), "drain_agents")).toBe(true);
});

test("an executor has full access to its own container and no other", () => {
  const executor = { frameworkId: "f", executorId: "e", containerId: "c1" };
  const allows = (id?: string): boolean =>
    isAllowed(null, { name: "e", executor }, "kill_nested_containers", id === undefined ? {} : { id });
  expect([allows("c1"), allows("c2"), allows()]).toEqual([true, false, false]);
});

test.each([
  [[], "ACLs must be a JSON object"],
  [null, "ACLs must be a JSON object"],
  ["run_tasks", "ACLs must be a JSON object"],
  [{ Run_task: [] }, "expected one of run_tasks"],
  [{ xyz: [] }, "expected one of register_frameworks, run_tasks"],
  [{ run_tasks: [null] }, 'expected the fields "principals" and "users"'],
  [{ run_tasks: [{ principals: null, users: ANY }] }, '"principals" is missing'],
  [{ run_tasks: [{ principals: ["foo", 7], users: ANY }] }, "list of strings"],
  [{ permissive: "no" }, '"permissive" must be true or false'],
  [{ run_task: [] }, 'unknown action "run_task"'],
  [{ run_tasks: {} }, '"run_tasks" must be a list of rules'],
  [{ run_tasks: [{ principals: ANY }] }, 'rule 1 of "run_tasks": "users" is missing'],
  [{ run_tasks: [{ principals: ANY, users: ANY, roles: ANY }] }, 'unknown field "roles"'],
  [{ run_tasks: [{ principals: { type: "admin" }, users: ANY }] }, 'has the type "admin"'],
  [
    { run_tasks: [{ principals: { values: [] }, users: ANY }] },
    '"principals": "values" must be a non-empty list',
  ],
  [{ run_tasks: [{ principals: 7, users: ANY }] }, '"principals": "values" must be a non-empty list'],
])("rejects an invalid ACL and names the error: %j", (json, expectedText) => {
  const parsed = parseAcls(json);
  expect(parsed.ok ? "" : parsed.error).toContain(expectedText);
});

test("bare strings and lists are equivalent to entities", () => {
  const rules = acls({ run_tasks: [{ principals: ["foo"], users: "any" }] });
  expect(rules.rules.get("run_tasks")).toEqual([
    { principals: { type: "SOME", values: ["foo"] }, objects: { type: "ANY" } },
  ]);
});

test("accepts an explicit type SOME", () => {
  const rules = acls({ run_tasks: [{ principals: { type: "SOME", ...FOO }, users: NONE }] });
  expect(["foo", "bar"].map((name) => isAllowed(rules, name, "run_tasks"))).toEqual([false, true]);
});

test.each(["as_user", "under_parent_with_user"])(
  "a container session can be denied by the ACL %s",
  (suffix) => {
    const rules = acls({
      [`launch_nested_container_sessions_${suffix}`]: [{ principals: ANY, users: NONE }],
    });
    expect(isAllowed(rules, "foo", "launch_nested_container_sessions", { user: "root" })).toBe(false);
  },
);

test("a rule applies to each of its values, and no ACLs allow everything", () => {
  const rules = acls({ run_tasks: [{ principals: ["foo", "bar"], users: NONE }] });
  expect([isAllowed(rules, "bar", "run_tasks"), isAllowed(null, "bar", "run_tasks")]).toEqual([false, true]);
});

test.each([
  [" 0:0", [], "root"],
  ["kim", [["label", "root"]], "kim"],
  [
    "kim",
    [
      ["user", "lee"],
      [" user ", "root:staff"],
    ],
    "root",
  ],
])("run_tasks for the user %j with the Docker parameters %j is checked as %s", (user, pairs, expected) => {
  expect(
    taskUser(
      user,
      pairs.map(([key = "", value = ""]) => ({ key, value })),
    ),
  ).toBe(expected);
});
