// The permissions of each operator call, and the objects on which it needs them.
import { expect, test } from "vitest";
import { CALL_AUTHORIZATIONS } from "../../../../src/api/operator/authorization.ts";
import { frameworkSpec } from "../../state/support/cluster.ts";

type Type = keyof typeof CALL_AUTHORIZATIONS;

function requests(type: Type, payload?: object) {
  const frameworks = new Map([["f", { id: "f", spec: frameworkSpec({ principal: "kim" }) }]]);
  return CALL_AUTHORIZATIONS[type]?.(
    { type, [type.toLowerCase()]: payload } as never,
    { frameworks } as never,
  );
}

const [A, B] = [{ role: "a" }, { role: "a/b", principal: "kim" }];
const RESOURCES = [
  {},
  { ...A, reservation: { principal: "lee" } },
  { reservations: [A, A, B] },
  { reservations: [{}] },
];
const RESERVED = [{ role: "*" }, { ...A, principal: "lee" }, B, { role: "*" }];
const volume = { reservations: [B], disk: { persistence: { id: "v", principal: "lee" } } };
const VOLUME = { role: "a/b", id: "v", principal: "lee" };
const machines = [{ hostname: "h", ip: "192.0.2.1" }, { ip: "192.0.2.2" }, {}];
const MACHINES = [{ id: "h" }, { id: "192.0.2.2" }, { id: "" }];
const AGENT = { agent_id: { value: "a1" } };

// The last column is the object of a call without its payload.
const CALLS: [Type, object, string, object[], object][] = [
  ["UPDATE_WEIGHTS", { weight_infos: [A, {}] }, "update_weights", [A, { role: "" }], {}],
  ["UPDATE_QUOTA", { quota_configs: [A] }, "update_quotas", [A], {}],
  ["SET_QUOTA", { quota_request: A }, "update_quotas", [A], { role: "" }],
  ["REMOVE_QUOTA", A, "update_quotas", [A], { role: "" }],
  [
    "TEARDOWN",
    { framework_id: { value: "f" } },
    "teardown_frameworks",
    [{ id: "f", user: "root", principal: "kim", namespace: "dev" }],
    {},
  ],
  ["RESERVE_RESOURCES", { resources: RESOURCES }, "reserve_resources", RESERVED, {}],
  ["UNRESERVE_RESOURCES", { resources: RESOURCES }, "unreserve_resources", RESERVED, {}],
  ["CREATE_VOLUMES", { volumes: [volume, A] }, "create_volumes", [VOLUME, A], {}],
  [
    "DESTROY_VOLUMES",
    { volumes: [volume, { disk: { persistence: { id: "w" } } }] },
    "destroy_volumes",
    [VOLUME, { role: "*", id: "w" }],
    {},
  ],
  ["GROW_VOLUME", { volume }, "resize_volumes", [VOLUME], {}],
  ["SHRINK_VOLUME", { volume }, "resize_volumes", [VOLUME], {}],
  [
    "UPDATE_MAINTENANCE_SCHEDULE",
    { schedule: { windows: [{}, { machine_ids: machines }] } },
    "update_maintenance_schedules",
    MACHINES,
    {},
  ],
  ["START_MAINTENANCE", { machines }, "start_maintenances", MACHINES, {}],
  ["STOP_MAINTENANCE", { machines }, "stop_maintenances", MACHINES, {}],
  ["DRAIN_AGENT", AGENT, "drain_agents", [{ id: "a1" }], { id: "" }],
  ["DEACTIVATE_AGENT", AGENT, "deactivate_agents", [{ id: "a1" }], { id: "" }],
  ["REACTIVATE_AGENT", AGENT, "reactivate_agents", [{ id: "a1" }], { id: "" }],
  ["MARK_AGENT_GONE", AGENT, "mark_agents_gone", [{ id: "a1" }], { id: "" }],
];

test.each(CALLS)(
  "%s needs its permission on each object, and also without any",
  (type, payload, permission, objects, fallback) => {
    expect(requests(type, payload)).toStrictEqual(objects.map((object) => ({ permission, object })));
    expect(requests(type)).toStrictEqual([{ permission, object: fallback }]);
  },
);

test("changing a reservation also needs the right to end the former one", () => {
  expect(requests("RESERVE_RESOURCES", { resources: [A], source: RESOURCES })).toEqual([
    { permission: "reserve_resources", object: A },
    ...RESERVED.slice(1).map((object) => ({ permission: "unreserve_resources", object })),
  ]);
});
