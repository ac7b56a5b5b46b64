// The permissions that the operations of an ACCEPT require.
import { expect, test } from "vitest";
import { authorizeAccept } from "../../../../src/api/scheduler/authorization.ts";
import type { RequiredPermission } from "../../../../src/contract/auth/permissions.ts";
import type { OfferOperation } from "../../../../src/contract/types.ts";

/** @param kind the operation's kind in the command */
function requestsFor(kind: string, operation: OfferOperation): readonly RequiredPermission[] {
  const requests: RequiredPermission[] = [];
  const accept = {
    kind: "accept",
    offerIds: ["offer"],
    operations: [{ kind, invalid: null, tasks: [] }],
  } as never;
  const framework = { user: "web", principal: "web", roles: ["shop", "bank/batch"] } as never;
  const state = { offers: new Map([["offer", { role: "bank/batch" }]]) } as never;
  const checkPermissions = (needed: readonly RequiredPermission[]) => {
    for (const need of needed) requests.push(need);
    return null;
  };
  authorizeAccept(accept, [operation], framework, state, {
    checkPermissions,
    checkSecrets: () => null,
    policy: null,
  });
  return requests;
}

const cpus = { name: "cpus", type: "SCALAR", scalar: { value: 1 } } as const;

function reservedBy(principal: string) {
  return { ...cpus, reservations: [{ type: "DYNAMIC", role: "eng", principal }] } as const;
}

test("authorizes an operation by its type and ignores its other payloads", () => {
  const operation: OfferOperation = {
    type: "UNRESERVE",
    reserve: { resources: [reservedBy("web")] },
    unreserve: { resources: [reservedBy("bank")] },
  };
  expect(requestsFor("convert", operation)).toEqual([
    { permission: "unreserve_resources", object: { role: "eng", principal: "bank" } },
  ]);
});

test("reserving free resources requires no permission to unreserve", () => {
  const operation: OfferOperation = { type: "RESERVE", reserve: { resources: [reservedBy("web")] } };
  expect(requestsFor("convert", operation)).toEqual([
    { permission: "reserve_resources", object: { role: "eng", principal: "web" } },
  ]);
});

test("the tasks of a group run as their executor's user unless they set their own", () => {
  const task = { name: "t", task_id: { value: "t" }, agent_id: { value: "a" } };
  const executor = { executor_id: { value: "e" }, command: { value: "run", user: "root" } };
  const operation: OfferOperation = {
    type: "LAUNCH_GROUP",
    launch_group: {
      executor,
      task_group: { tasks: [task, { ...task, command: { value: "id", user: "guest" } }] },
    },
  };
  expect(requestsFor("launch-group", operation).map(({ object }) => object)).toMatchObject([
    { user: "root", namespace: "bank" },
    { user: "guest", namespace: "bank" },
  ]);
});
