// Every action against every role of a member, so that no right appears or disappears unnoticed.
import { expect, test } from "vitest";
import { ACTIONS, type AclObject, type Action } from "../../../src/access/actions.ts";
import { authorize } from "../../../src/access/authorizer.ts";
import { findUnixUserDenial, membershipRules } from "../../../src/access/member-rights.ts";
import type { MemberRole, Membership } from "../../../src/access/namespaces.ts";
import type { Principal } from "../../../src/access/principal.ts";

const ALL = (Object.keys(ACTIONS) as Action[]).sort();
const words = (text: string) => text.split(/\s+/).sort();
const member = (...memberships: Membership[]): Principal => ({ name: "kim", role: "member", memberships });
const shop = (role: MemberRole, more = {}): Membership => ({ namespace: "shop", role, ...more });
const bank = (role: MemberRole, more = {}): Membership => ({ namespace: "bank", role, ...more });
const allowed = (role: MemberRole, object: AclObject) =>
  ALL.filter((action) => authorize(null, member(shop(role)), action, object).isAllowed);

const ANYWHERE = "get_endpoints get_maintenance_schedules get_maintenance_statuses";
const VIEWER = `${ANYWHERE} get_quotas view_roles view_frameworks view_executors view_tasks view_containers view_services`;
const AS_USER = `run_tasks access_sandboxes attach_containers_input attach_containers_output
  launch_nested_containers_as_user launch_nested_containers_under_parent_with_user
  launch_nested_container_sessions_as_user launch_nested_container_sessions_under_parent_with_user`;
const DEVELOPER = `${VIEWER} ${AS_USER} change_services register_frameworks teardown_frameworks use_stores
  reserve_resources unreserve_resources create_volumes destroy_volumes resize_volumes manage_networks
  wait_nested_containers kill_nested_containers remove_nested_containers`;
const ADMIN = `${DEVELOPER} manage_tokens manage_namespace_members`;

test.each<[MemberRole, AclObject, string]>([
  ["viewer", { role: "shop/batch" }, VIEWER],
  ["developer", { role: "shop/batch" }, DEVELOPER],
  ["developer", { role: "bank", path: "/shop/web" }, DEVELOPER],
  ["admin", { role: "shop" }, ADMIN],
  ["admin", { namespace: "shop" }, ADMIN],
  ["admin", { role: "shop/batch" }, `${ADMIN} update_quotas update_weights`],
  ["admin", { role: "bank/batch", principal: "kim" }, "get_endpoints"],
  ["admin", { principal: "lee" }, `${ANYWHERE} run_tasks`],
  ["admin", { role: "shop", isFormer: true }, `${ANYWHERE} run_tasks`],
  ["admin", { principal: "kim" }, `${ANYWHERE} run_tasks use_stores view_frameworks teardown_frameworks`],
])("the rights of the %s of shop on %j", (role, object, expected) => {
  expect(allowed(role, object)).toEqual(words(expected));
});

test("no member has rights to a built-in framework or its store", () => {
  const left = new Set<string>(allowed("admin", { role: "shop", workloads: "jobs" }));
  expect(words(ADMIN).filter((action) => !left.has(action))).toEqual(
    words("register_frameworks teardown_frameworks use_stores view_frameworks"),
  );
});

const TOO_LOW =
  "the role viewer in namespace 'shop' does not have use_stores, which requires the role developer";

test.each<[Principal, Action, AclObject, string]>([
  [
    member(shop("admin")),
    "use_stores",
    { role: "shop" },
    "the role admin in namespace 'shop' has use_stores",
  ],
  [{ name: "kim", role: "member" }, "get_endpoints", {}, "'kim' is not a member of any namespace"],
  [member(shop("admin")), "drain_agents", {}, "drain_agents requires a cluster-wide role"],
  [
    member(shop("admin")),
    "use_stores",
    { workloads: "jobs" },
    "the framework and store of the built-in jobs belong to no namespace",
  ],
  [member(shop("viewer")), "use_stores", {}, TOO_LOW],
  [member(bank("admin"), shop("viewer")), "use_stores", { role: "shop" }, TOO_LOW],
  [
    member(shop("viewer")),
    "run_tasks",
    { role: "bank", workloads: "jobs" },
    "'kim' has rights only within namespace 'shop'",
  ],
  [
    member(shop("viewer"), bank("admin")),
    "use_stores",
    {},
    "'kim' has rights only within namespaces 'shop', 'bank'",
  ],
  [
    member(shop("admin")),
    "update_quotas",
    { role: "shop" },
    "the role admin in namespace 'shop' has update_quotas only for its child roles",
  ],
])("a decision gives its reason: case %#", (principal, action, object, reason) => {
  expect(authorize(null, principal, action, object).reason).toBe(reason);
});

const BOUND = shop("developer", { unixUser: "kim" });

test("a bound member can neither run nor enter the tasks of another Unix user", () => {
  const denied = (object: AclObject) =>
    words(DEVELOPER).filter(
      (action) => !authorize(null, member(BOUND), action as Action, { role: "shop", ...object }).isAllowed,
    );
  expect(denied({ boundUser: "lee", user: "kim" })).toEqual(words(AS_USER));
  expect(denied({ boundUser: "kim" })).toEqual([]);
  expect(denied({ user: "kim" })).toEqual(words(AS_USER).filter((action) => action !== "run_tasks"));
});

test.each<[Principal, AclObject, boolean]>([
  [member(BOUND), { user: "lee" }, true],
  [member(BOUND), {}, false],
  [member(BOUND, bank("viewer")), { user: "lee" }, true],
  [member(BOUND, bank("developer")), { user: "lee" }, false],
  [member(BOUND, bank("developer")), { user: "lee", role: "shop" }, true],
  [{ ...member(BOUND), role: "operator" }, { user: "lee" }, false],
])(
  "without a namespace, one membership that allows the user is enough: case %#",
  (principal, object, isDenied) => {
    expect(findUnixUserDenial(principal, "run_tasks", object) !== undefined).toBe(isDenied);
  },
);

test("only the memberships that have an action become rules by path", () => {
  const kim = member(shop("developer"), bank("viewer"));
  const reason = "the role developer in namespace 'shop' has change_services";
  expect(membershipRules(kim, "change_services")).toEqual([
    { isAllowed: true, paths: ["/shop", "/shop/%"], namespace: "shop", reason },
  ]);
  expect([membershipRules(kim, "drain_agents"), membershipRules(null, "view_services")]).toEqual([[], []]);
});
