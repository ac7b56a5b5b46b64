// Filters responses for a client that may not view everything.
import { expect, test } from "vitest";
import type { AclObject, Permission } from "../../../src/access/actions.ts";
import { filterResponse } from "../../../src/access/response-filter.ts";

function filterWith(...permissions: readonly Permission[]) {
  const viewer = {
    canView: (permission: Permission) => permissions.includes(permission),
    framework: () => undefined,
  };
  return (response: unknown, name = "") => filterResponse(viewer, response, name);
}

test("standalone containers require an additional permission", () => {
  const own = { container_id: { value: "alone" } };
  const tasks = { container_id: { value: "task" }, framework_id: { value: "f" } };
  expect(filterWith("view_containers")({ containers: [own, tasks] })).toEqual({ containers: [tasks] });
  // It could be nested in a task's container, which has no framework id either.
  expect(filterWith("view_standalone_containers")({ containers: [own] })).toEqual({ containers: [] });
  expect(filterWith("view_containers", "view_standalone_containers")([own], "containers")).toEqual([own]);
  const older = [
    { container_id: "alone", framework_id: "" },
    { container_id: "task", framework_id: "f" },
  ];
  expect(filterWith("view_containers")(older, "containers")).toEqual(older.slice(1));
});

/** May view the role `eng`, and objects of the user `kim` or the principal `web` except the service `/bank`. */
function filtered(response: unknown): unknown {
  const owners: Readonly<Record<string, AclObject>> = {
    own: { user: "kim" },
    other: { user: "lee" },
    services: { user: "kim", workloads: "services" },
  };
  const canView = (permission: Permission, { role, user, principal, path }: AclObject): boolean => {
    if (permission === "view_roles" || permission === "get_quotas") return role === "eng";
    return path === undefined ? user === "kim" || principal === "web" : path !== "/bank";
  };
  return filterResponse({ canView, framework: (id) => owners[id] }, response);
}

const instanceId = (name: string): string => `${name}.instance-0a1b2c3d-0000-4000-8000-0123456789ab`;
const ofServices = (fields: (id: string) => object) =>
  ["shop", "bank"].map((name) => ({ framework_id: "services", ...fields(`${instanceId(name)}._app.1`) }));

test.each([
  ["frameworks", [{ id: "own" }, { id: "other" }]],
  ["frameworks", ["own", "other"].map((value) => ({ framework_info: { id: { value } } }))],
  ["completed_frameworks", [{ user: "kim" }, { user: "lee" }]],
  ["completed_frameworks", [{ principal: "web" }, { principal: "ci" }]],
  ["offers", [{ framework_id: { value: "own" } }, { framework_id: { value: "other" } }]],
  ["tasks", [{ frameworkId: "own" }, { frameworkId: "other" }]],
  [
    "tasks",
    [
      { framework_id: "other", user: "kim" },
      { framework_id: "own", user: "lee" },
    ],
  ],
  ["tasks", [{ framework_id: "own" }, { id: "own" }]],
  ["tasks", ofServices((value) => ({ task_id: { value } }))],
  ["tasks", ofServices((value) => ({ status: { task_id: { value } } }))],
  ["tasks", ofServices((id) => ({ id }))],
  ["executors", ofServices((value) => ({ executor_id: { value } })).map((info) => ({ executor_info: info }))],
  ["executors", ofServices((id) => ({ id }))],
  ["containers", ofServices((id) => ({ executor_id: id }))],
  ["roles", [{ name: "eng" }, { name: "ops" }]],
  ["configs", [{ role: "eng" }, { role: "ops" }]],
  ["total_resources", [{ role: "*" }, { role: "ops" }]],
  [
    "total_resources",
    [{ reservations: [{ role: "eng" }] }, { reservations: [{ role: "eng" }, { role: "ops" }] }],
  ],
  ["allocated_resources", ["eng", "ops"].map((role) => ({ allocation_info: { role } }))],
])("filters the list %s: case %#", (list, [allowed, denied]) => {
  expect(filtered({ [list]: [allowed, denied] })).toEqual({ [list]: [allowed] });
});

const volumeOf = (name: string) => ({
  name: "disk",
  disk: { persistence: { id: name } },
  reservations: [{ role: "eng", labels: { labels: [{ key: "marathon_task_id", value: instanceId(name) }] } }],
});
const RESERVED = [{ role: "eng" }, { role: "ops" }];

test.each([
  ["flags", { flags: { port: "5050" }, version: "1" }, { version: "1" }],
  ["reservations by role", { reserved_resources: { eng: 1, ops: 2 } }, { reserved_resources: { eng: 1 } }],
  [
    "an agent's resources",
    { agent_info: { resources: RESERVED, attributes: RESERVED }, resources: RESERVED },
    { agent_info: { resources: [{ role: "eng" }], attributes: RESERVED }, resources: RESERVED },
  ],
  [
    "the instance id on a hidden service's volume",
    { total_resources: [volumeOf("shop"), volumeOf("bank")] },
    { total_resources: [volumeOf("shop"), { name: "disk", reservations: [{ role: "eng" }] }] },
  ],
  [
    "the instance id in the legacy resource format",
    { name: "disk", reservation: volumeOf("bank").reservations[0] },
    { name: "disk" },
  ],
])("hides %s", (_, response, expected) => {
  expect(filtered(response)).toEqual(expected);
});

test("nested items inherit their framework's owner, and other values pass unchanged", () => {
  const task = { id: "t", data: Uint8Array.of(1), labels: null, ports: [80, [443]] };
  const response = { frameworks: [{ id: "own", tasks: [task] }] };
  expect(filtered(response)).toEqual(response);
});
