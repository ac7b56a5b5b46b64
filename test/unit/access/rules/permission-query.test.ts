// The phrases of `tepui can-i`. A wrong one would answer another question than the user's.
import { expect, test } from "vitest";
import { parsePermissionQuery } from "../../../../src/access/permission-query.ts";

test.each([
  ["kill/stop/end task", "kill_nested_containers", "task"],
  ["see/view/get/list task", "view_tasks", "task"],
  ["read/log/logs task", "access_sandboxes", "task"],
  ["exec/enter/attach task", "launch_nested_container_sessions", "task"],
  ["run/launch/start task", "run_tasks", "user"],
  ["teardown/kill/stop/end/remove framework", "teardown_frameworks", "framework"],
  ["see/view/get/list framework", "view_frameworks", "framework"],
  ["register/run/start/subscribe framework", "register_frameworks", "role"],
  ["register/add agent", "register_agents", "none"],
  ["drain agent", "drain_agents", "none"],
  ["deactivate agent", "deactivate_agents", "none"],
  ["reactivate agent", "reactivate_agents", "none"],
  ["remove/forget/gone agent", "mark_agents_gone", "none"],
  ["release agent", "manage_tokens", "none"],
  ["see/view/get/list role", "view_roles", "role"],
  ["see/view/get/list quota", "get_quotas", "role"],
  ["set/update/change/remove quota", "update_quotas", "role"],
  ["see/view/get/list weight", "view_roles", "role"],
  ["set/update/change weight", "update_weights", "role"],
  ["reserve resource", "reserve_resources", "role"],
  ["unreserve resource", "unreserve_resources", "principal"],
  ["create volume", "create_volumes", "role"],
  ["destroy/remove volume", "destroy_volumes", "principal"],
  ["resize/grow/shrink volume", "resize_volumes", "role"],
  ["plan/schedule maintenance", "update_maintenance_schedules", "none"],
  ["start maintenance", "start_maintenances", "none"],
  ["stop/end maintenance", "stop_maintenances", "none"],
  ["see/view/get flag", "view_flags", "none"],
  ["see/view/get endpoint", "get_endpoints", "path"],
  ["add/remove/change/promote member", "change_members", "none"],
  ["use/read/see/change store", "use_stores", "principal"],
  ["create/remove/delete network", "manage_networks", "principal"],
  ["create/list/revoke token", "manage_tokens", "namespace"],
  ["list/revoke certificate", "manage_tokens", "none"],
  ["create/update/change/remove/delete namespace", "manage_namespaces", "namespace"],
  ["add/remove/change namespace-member", "manage_namespace_members", "namespace"],
  ["see/view/get/read environment", "view_environment", "path"],
  ["see/view/get/list service", "view_services", "path"],
  ["change/run/scale/restart/remove service", "change_services", "path"],
])("%s asks for %s on a %s", (phrase, permission, objectKind) => {
  const [verbs = "", noun = ""] = phrase.split(" ");
  for (const verb of verbs.split("/")) {
    expect(parsePermissionQuery([verb, noun, "a", "b"])).toEqual({ permission, objectKind, name: "a b" });
    expect(parsePermissionQuery([verb, `${noun}s`])).toEqual({ permission, objectKind, name: null });
  }
});

test("a permission without a phrase names a Unix user, and half a phrase names nothing", () => {
  expect(parsePermissionQuery(["View-Executors", "kim"])).toEqual({
    permission: "view_executors",
    objectKind: "user",
    name: "kim",
  });
  expect([[], ["kill"], ["", "task"], ["ki", "task"]].map(parsePermissionQuery)).toEqual([
    null,
    null,
    null,
    null,
  ]);
});
