// The fixed tables of access control: the objects of each action, the rights of each role, and the filtered lists.
import { expect, test } from "vitest";
import { parseAcls } from "../../../../src/access/acls.ts";
import { ACTIONS, type Action, aclObjectName } from "../../../../src/access/actions.ts";
import { formatMember, parseMember } from "../../../../src/access/namespaces.ts";
import { roleAllows } from "../../../../src/access/principal-roles.ts";
import { filterResponse } from "../../../../src/access/response-filter.ts";

const ALL = Object.keys(ACTIONS) as Action[];
const matching = (pattern: RegExp) => ALL.filter((action) => pattern.test(action));
const OBJECT = { role: "role", user: "user", principal: "principal", path: "path", namespace: "namespace" };

test.each<[string, RegExp, string | null]>([
  [
    "roles",
    /^(register_frameworks|reserve_.*|(create|resize)_volumes|.*_disks|.*_(weights|quotas|roles))$/,
    "role",
  ],
  ["users", /tasks|containers|container_sessions|sandboxes|^view_(frameworks|executors)/, "user"],
  ["framework_principals", /teardown/, "principal"],
  ["reserver_principals", /unreserve/, "principal"],
  ["creator_principals", /destroy_volumes/, "principal"],
  ["store_owners", /stores/, "principal"],
  ["network_owners", /networks/, "principal"],
  ["namespaces", /namespace/, "namespace"],
  ["paths", /endpoints/, "path"],
  ["services", /services/, "path"],
  ["agents", /agents/, null],
  ["machines", /maintenance/, null],
  ["resource_providers", /provider/, null],
  ["flags", /flags/, null],
  ["logs", /logs/, null],
  ["level", /level/, null],
  ["images", /images/, null],
  ["members", /change_members/, null],
  ["tokens", /tokens/, null],
])(
  "the rules with the field %s are those of the actions %s, and match an object's %s",
  (field, pattern, name) => {
    const accepting = ALL.filter(
      (action) => parseAcls({ [action]: [{ principals: "ANY", [field]: "ANY" }] }).ok,
    );
    expect(accepting).toEqual(matching(pattern));
    for (const action of accepting)
      expect([aclObjectName(action, OBJECT), aclObjectName(action, {})]).toEqual([name, null]);
  },
);

const OF_FRAMEWORKS = "register_frameworks|run_tasks|^reserve_|(create|resize)_volumes|_disks|view_roles";
const OF_OWNERS =
  "teardown|unreserve|destroy_volumes|view_(frameworks|executors|tasks|containers)|sandboxes|nested|attach|stores|networks";

test.each([
  ["admin", "lee", /./],
  ["operator", "lee", /^(?!manage_tokens|change_members)/],
  ["viewer", "kim", /^(view|get)_/],
  ["agent", "kim", /register_agents/],
  ["member", "kim", /^$/],
  ["framework", "lee", new RegExp(OF_FRAMEWORKS)],
  ["framework", "kim", new RegExp(`${OF_FRAMEWORKS}|${OF_OWNERS}`)],
] as const)("as %s, kim has exactly these actions on the objects of %s", (role, principal, pattern) => {
  expect(ALL.filter((action) => roleAllows(role, { name: "kim" }, action, { principal }))).toEqual(
    matching(pattern),
  );
});

test.each([
  [
    "view_frameworks",
    "frameworks completed_frameworks recovered_frameworks unregistered_frameworks offers inverse_offers operations",
  ],
  [
    "view_tasks",
    "tasks pending_tasks queued_tasks launched_tasks terminated_tasks completed_tasks unreachable_tasks orphan_tasks",
  ],
  ["view_executors", "executors completed_executors"],
  ["view_containers", "containers"],
  [
    "view_roles",
    "roles weight_infos total_resources allocated_resources offered_resources used_resources_full offered_resources_full",
  ],
  ["get_quotas", "infos configs"],
  ["get_maintenance_schedules", "windows"],
  ["get_maintenance_statuses", "draining_machines down_machines"],
  ["view_resource_providers", "resource_providers"],
])("%s decides on the items of %s", (permission, lists) => {
  const item = { framework_id: "f", role: "shop" };
  for (const list of lists.split(" ")) {
    const seen = (isAllowed: boolean) =>
      filterResponse(
        { canView: (each) => (each === permission) === isAllowed, framework: () => undefined },
        [item],
        list,
      );
    expect([seen(true), seen(false)], list).toEqual([[item], []]);
  }
});

test.each([
  [" Kim@a.b ", "Kim@a.b"],
  ["TOKEN:  0A1b2c3d", "token:0a1b2c3d"],
  ["Group: acme:Site Ops", "group:acme:Site Ops"],
  ...["", "a b", "a:b", "group:", "token:0a1b2c3", "token:0a1b2c3d4", "token:x0a1b2c3d", "kim\nlee"].map(
    (text) => [text, null],
  ),
])("the member %j is %j", (text, expected) => {
  const member = parseMember(text ?? "");
  expect(member && formatMember(member)).toBe(expected);
});
