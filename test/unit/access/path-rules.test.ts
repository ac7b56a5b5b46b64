// How view_services and change_services rules apply to the tasks, sandboxes and stores of services and jobs.

import { expect, test } from "vitest";
import { type Acls, parseAcls } from "../../../src/access/acls.ts";
import type { AclObject, Permission } from "../../../src/access/actions.ts";
import { authorize, isAllowedForAll, isVisible } from "../../../src/access/authorizer.ts";
import type { Principal } from "../../../src/access/principal.ts";
import { pathOfSecret } from "../../../src/access/service-rules.ts";
import { executorAclObject, taskAclObject } from "../../../src/access/workloads.ts";
import { workloadsOf } from "../../../src/kernel/built-in/frameworks.ts";

function parse(json: unknown): Acls {
  const parsed = parseAcls(json);
  if (!parsed.ok) throw new Error(parsed.error);
  return parsed.value;
}

const KIM: Principal = { name: "kim" };
const allow = (...services: string[]) => ({
  principals: "kim",
  services: services.length > 0 ? services : "ANY",
});
const deny = (...services: string[]) => ({ ...allow(...services), principals: "NONE" });
const serviceAt = (path: string): AclObject => ({
  workloads: "services",
  principal: "marathon",
  user: "root",
  path,
});
const BY_PATH = {
  view_services: [deny("/shop/vault"), allow("/docs/%", "/wiki")],
  change_services: [deny("/bank/%"), allow("/shop/%")],
};

test.each<[Permission, string, boolean, boolean]>([
  // Permission, path, the result with "permissive": false, and with "permissive": true.
  ["view_services", "/wiki", true, true],
  ["view_services", "/shop/web", true, true],
  ["view_services", "/shop/vault", false, false],
  ["view_services", "/bank/db", false, true],
  ["view_tasks", "/docs/site", true, true],
  ["view_tasks", "/shop/web", true, true],
  ["view_tasks", "/shop/vault", false, false],
  ["view_tasks", "/other", false, true],
  ["access_sandboxes", "/docs/site", false, true],
  ["access_sandboxes", "/shop/web", true, true],
  ["access_sandboxes", "/shop/vault", false, false],
  ["access_sandboxes", "/bank/db", false, true],
  ["kill_nested_containers", "/shop/web", false, true],
  ["kill_nested_containers", "/shop/vault", false, false],
])("%s on %s", (permission, path, ...expected) => {
  const results = [false, true].map(
    (permissive) => authorize(parse({ ...BY_PATH, permissive }), KIM, permission, serviceAt(path)).isAllowed,
  );
  expect(results).toEqual(expected);
});

test("a denial wins if the path's rule and the action's own rule disagree", () => {
  const withTasks = (users: string) => parse({ ...BY_PATH, view_tasks: [{ principals: "kim", users }] });
  expect(authorize(withTasks("NONE"), KIM, "view_tasks", serviceAt("/wiki")).isAllowed).toBe(false);
  expect(authorize(withTasks("ANY"), KIM, "view_tasks", serviceAt("/shop/vault"))).toEqual({
    isAllowed: false,
    reason: "rule 1 of view_services in the ACLs (principals NONE; services /shop/vault)",
  });
});

test.each<[string, Principal | null, AclObject, boolean]>([
  ["an anonymous client", null, serviceAt("/shop/web"), false],
  ["the framework that owns the task", { name: "marathon" }, serviceAt("/shop/web"), true],
  ["a task of another framework", KIM, { principal: "spark", path: "/shop/web" }, true],
  ["a task without a path", KIM, { workloads: "services" }, true],
])("a rule that hides all services, applied to %s", (_, principal, object, expected) => {
  expect(authorize(parse({ view_services: [deny()] }), principal, "view_tasks", object).isAllowed).toBe(
    expected,
  );
});

test("an agent applies the masters' rules after its own", () => {
  const principal = { ...KIM, serviceRules: { view: [{ isAllowed: false }], change: [] } };
  const own = parse({ view_services: [allow("/wiki")] });
  const results = ["/wiki", "/other"].map(
    (path) => authorize(own, principal, "view_tasks", serviceAt(path)).isAllowed,
  );
  expect(results).toEqual([true, false]);
});

test.each([
  [{}, true],
  [{ view_services: [deny("/bank")] }, false],
  [{ change_services: [deny("/bank")] }, false],
  [{ view_services: [allow("/shop/%"), deny("/bank")] }, false],
  [{ view_services: [{ principals: "kim", services: "NONE" }] }, false],
  [{ view_services: [{ principals: "lee", services: "NONE" }] }, true],
  [{ view_services: [allow(), deny("/bank")] }, true],
  [{ view_services: [allow()], permissive: false }, false],
])("any denied path denies access to the services' store: %j", (json, expected) => {
  expect(authorize(parse(json), KIM, "use_stores", workloadsOf({ name: "marathon" })).isAllowed).toBe(
    expected,
  );
});

test.each<[object, Permission, string, boolean]>([
  [BY_PATH, "view_frameworks", "marathon", true],
  [{ change_services: [allow("/shop/%")] }, "view_frameworks", "jobs", true],
  [BY_PATH, "view_frameworks", "spark", false],
  [BY_PATH, "view_tasks", "marathon", false],
  [{ view_services: [deny("/bank")] }, "view_frameworks", "marathon", false],
  [{ permissive: true }, "view_frameworks", "spark", true],
])("access to some path lists only the built-in frameworks: case %#", (json, permission, name, expected) => {
  expect(isVisible(parse({ permissive: false, ...json }), KIM, permission, workloadsOf({ name }))).toBe(
    expected,
  );
});

const tasks = (principals: string, users: string) => ({ principals, users });
const EXECUTOR = { name: "e", executor: { frameworkId: "f", executorId: "e", containerId: "c" } };

test.each<[object, Principal | null, Permission, boolean]>([
  [{}, null, "view_tasks", true],
  [{ permissive: false }, KIM, "view_tasks", false],
  [{}, EXECUTOR, "view_tasks", false],
  [{ permissive: false }, { ...KIM, role: "viewer" }, "view_tasks", true],
  [{}, { ...KIM, role: "framework" }, "view_tasks", false],
  [{ view_tasks: [tasks("kim", "ANY"), tasks("NONE", "ANY")] }, KIM, "view_tasks", true],
  [{ view_tasks: [tasks("lee", "ANY"), tasks("NONE", "ANY")] }, KIM, "view_tasks", false],
  [{ view_tasks: [tasks("kim", "guest"), tasks("kim", "NONE")] }, KIM, "view_tasks", false],
  [{ view_tasks: [tasks("lee", "NONE")] }, KIM, "view_tasks", true],
  [{ view_services: [deny("/bank")] }, KIM, "view_tasks", false],
  [{ view_services: [deny("/bank")] }, KIM, "use_stores", false],
  [{ view_services: [deny("/bank")] }, KIM, "view_roles", true],
  [{ launch_nested_containers_as_user: [tasks("kim", "NONE")] }, KIM, "launch_nested_containers", false],
])(
  "per-object checks are skipped only if none can fail: %j, %j, %s",
  (json, principal, permission, expected) => {
    expect(isAllowedForAll(parse(json), principal, permission)).toBe(expected);
  },
);

const UUID = "0a1b2c3d-0000-4000-8000-0123456789ab";

test.each([
  ["marathon", `shop_web.instance-${UUID}._app.1`, "/shop/web"],
  ["marathon", `web.marathon-${UUID}`, "/web"],
  ["marathon", "web", undefined],
  ["jobs", "shop.report_20240102030405abcDE.0.1", "/shop/report"],
  ["jobs", "shop.report", undefined],
  ["spark", `shop_web.instance-${UUID}._app.1`, undefined],
])("in the framework %s, the task %s has the path %s", (framework, id, path) => {
  expect(taskAclObject(workloadsOf({ name: framework }), id).path).toBe(path);
});

test.each([
  [`instance-shop_pod.instance-${UUID}`, "/shop/pod"],
  [`instance-pool.instance-${UUID}._app.1`, "/instance-pool"],
])("the executor %s has the path %s", (id, path) => {
  expect(executorAclObject(workloadsOf({ name: "marathon" }), id).path).toBe(path);
});

test.each(["shop/db/password", "//shop/db/password"])("normalizes the path of the secret %s", (source) => {
  expect(pathOfSecret(source)).toBe("/shop/db/password");
});
