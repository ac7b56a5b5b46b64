import { expect, test } from "vitest";
import { type Acls, readAcls } from "../../../src/access/acls.ts";
import type { Permission, Subject } from "../../../src/access/actions.ts";
import type { Caller } from "../../../src/access/callers.ts";
import { verdictOn } from "../../../src/access/verdicts.ts";

function acls(json: unknown): Acls {
  const read = readAcls(json);
  if (!read.ok) throw new Error(read.error);
  return read.value;
}

function isAllowed(
  rules: Acls | null,
  caller: Caller | string | null,
  what: Permission,
  subject: Subject = {},
) {
  const who = typeof caller === "string" ? { name: caller } : caller;
  return verdictOn(rules, who, what, subject).isAllowed;
}

const FOO = { values: ["foo"] };
const ANY = { type: "ANY" };
const NONE = { type: "NONE" };

test("the first rule that is about it decides, whoever comes after", () => {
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
  expect(verdictOn(rules, { name: "web" }, "teardown_frameworks", {}).reason).toBe(
    "rule 3 of teardown_frameworks in the ACLs (principals NONE; framework_principals ANY)",
  );
});

test("about all services it says what holds for each, by its path", () => {
  const rules = acls({
    change_services: [
      { principals: FOO, services: { values: ["/shop/%"] } },
      { principals: { values: ["bar"] }, services: ANY },
      { principals: NONE, services: ANY },
    ],
  });
  expect(verdictOn(rules, { name: "foo" }, "change_services", {}).services).toEqual([
    { isAllowed: true, paths: ["/shop/%"], reason: expect.stringContaining("rule 1 of change_services") },
    { isAllowed: false, reason: expect.stringContaining("rule 3 of change_services") },
  ]);
  expect(isAllowed(rules, "foo", "change_services", { path: "/shop/web" })).toBe(true);
  expect(isAllowed(rules, "foo", "change_services", { path: "/bank" })).toBe(false);
});

test("NONE among the objects forbids all but what an earlier rule allows", () => {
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

test("what no rule is about follows `permissive`, and is allowed without a word on it", () => {
  const rules = { register_frameworks: [{ principals: FOO, roles: { values: ["eng"] } }] };
  expect(isAllowed(acls(rules), "bar", "register_frameworks", { role: "eng" })).toBe(true);
  expect(
    isAllowed(acls({ ...rules, permissive: false }), "bar", "register_frameworks", { role: "eng" }),
  ).toBe(false);
  expect(
    isAllowed(acls({ ...rules, permissive: false }), "foo", "register_frameworks", { role: "eng" }),
  ).toBe(true);
});

test("a percent sign stands for the roles below, not for the role itself", () => {
  const rules = acls({
    permissive: false,
    update_quotas: [{ principals: FOO, roles: { values: ["eng/%"] } }],
  });
  const may = (role: string): boolean => isAllowed(rules, "foo", "update_quotas", { role });
  expect(["eng", "eng/ads", "eng/ads/night", "engine"].map(may)).toEqual([false, true, true, false]);
});

test("whoever is not known is covered by rules for ANY only", () => {
  const rules = acls({
    permissive: false,
    view_roles: [{ principals: FOO, roles: ANY }],
    view_tasks: [{ principals: ANY, users: ANY }],
  });
  expect(isAllowed(rules, null, "view_roles", { role: "eng" })).toBe(false);
  expect(isAllowed(rules, null, "view_tasks", { user: "root" })).toBe(true);
});

test("launching a container in another one needs both of Mesos' rules", () => {
  const rules = acls({
    launch_nested_containers_under_parent_with_user: [{ principals: ANY, users: NONE }],
  });
  expect(isAllowed(rules, "foo", "launch_nested_containers", { user: "root" })).toBe(false);
  expect(isAllowed(rules, "foo", "launch_nested_container_sessions", { user: "root" })).toBe(true);
});

test("roles stand in where no ACL says anything", () => {
  const caller = (role: Caller["role"]): Caller => ({ name: "kim", ...(role === undefined ? {} : { role }) });
  const may = (role: Caller["role"], what: Permission, subject: Subject = {}): boolean =>
    isAllowed(null, caller(role), what, subject);
  expect([may("admin", "manage_tokens"), may("operator", "manage_tokens")]).toEqual([true, false]);
  expect([may("operator", "drain_agents"), may("viewer", "drain_agents")]).toEqual([true, false]);
  expect([may("viewer", "view_tasks"), may("viewer", "access_sandboxes")]).toEqual([true, false]);
  expect([may("agent", "register_agents"), may("agent", "view_tasks")]).toEqual([true, false]);
  expect(may("framework", "run_tasks", { user: "root" })).toBe(true);
  expect(may("framework", "view_tasks", { principal: "kim" })).toBe(true);
  expect(may("framework", "view_tasks", { principal: "lee" })).toBe(false);
  const rules = acls({ drain_agents: [{ principals: { values: ["kim"] }, agents: ANY }] });
  expect(isAllowed(rules, caller("viewer"), "drain_agents")).toBe(true);
});

test("an executor may do everything in its own container, and nothing elsewhere", () => {
  const executor = { frameworkId: "f", executorId: "e", containerId: "c1" };
  const may = (id?: string): boolean =>
    isAllowed(null, { name: "e", executor }, "kill_nested_containers", id === undefined ? {} : { id });
  expect([may("c1"), may("c2"), may()]).toEqual([true, false, false]);
});

test.each([
  [[], "ACLs are a JSON object"],
  [{ permissive: "no" }, '"permissive" is true or false'],
  [{ run_task: [] }, '"run_task" is no kind of action'],
  [{ run_tasks: {} }, '"run_tasks" is no list of rules'],
  [{ run_tasks: [{ principals: ANY }] }, 'rule 1 of "run_tasks": "users" is missing'],
  [{ run_tasks: [{ principals: ANY, users: ANY, roles: ANY }] }, '"roles" does not belong there'],
  [{ run_tasks: [{ principals: { type: "admin" }, users: ANY }] }, 'has the type "admin"'],
  [{ run_tasks: [{ principals: { values: [] }, users: ANY }] }, '"principals" names nothing'],
  [{ run_tasks: [{ principals: 7, users: ANY }] }, '"principals" names nothing'],
])("an ACL that is none is refused by name: %j", (json, words) => {
  const read = readAcls(json);
  expect(read.ok ? "" : read.error).toContain(words);
});

test("bare words and lists say the same as entities", () => {
  const rules = acls({ run_tasks: [{ principals: ["foo"], users: "any" }] });
  expect(rules.rules.get("run_tasks")).toEqual([
    { principals: { type: "SOME", values: ["foo"] }, objects: { type: "ANY" } },
  ]);
});
