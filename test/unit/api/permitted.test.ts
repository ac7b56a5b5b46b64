// For which of its wishes a framework's ACCEPT needs a permission.
import { expect, test } from "vitest";
import { permittedAccept } from "../../../src/api/scheduler/permitted.ts";
import type { Need } from "../../../src/contract/permissions.ts";
import type { OfferOperation } from "../../../src/contract/types.ts";

/** @param kind as which the command has the operation */
function neededFor(kind: string, operation: OfferOperation): readonly Need[] {
  const asked: Need[] = [];
  const accept = { kind: "accept", operations: [{ kind, invalid: null, tasks: [] }] } as never;
  const framework = { user: "web", principal: "web" } as never;
  const needs = (needed: readonly Need[]) => {
    for (const need of needed) asked.push(need);
    return null;
  };
  permittedAccept(accept, [operation], framework, {} as never, { needs, secrets: () => null });
  return asked;
}

const cpus = { name: "cpus", type: "SCALAR", scalar: { value: 1 } } as const;

function reservedBy(principal: string) {
  return { ...cpus, reservations: [{ type: "DYNAMIC", role: "eng", principal }] } as const;
}

test("an operation needs what its type says, whatever else it names", () => {
  const operation: OfferOperation = {
    type: "UNRESERVE",
    reserve: { resources: [reservedBy("web")] },
    unreserve: { resources: [reservedBy("bank")] },
  };
  expect(neededFor("convert", operation)).toEqual([
    { permission: "unreserve_resources", subject: { role: "eng", principal: "bank" } },
  ]);
});

test("to reserve what is free takes nothing from anybody", () => {
  const operation: OfferOperation = { type: "RESERVE", reserve: { resources: [reservedBy("web")] } };
  expect(neededFor("convert", operation)).toEqual([
    { permission: "reserve_resources", subject: { role: "eng", principal: "web" } },
  ]);
});

test("the tasks of a group run as their executor does, unless they say otherwise", () => {
  const task = { name: "t", task_id: { value: "t" }, agent_id: { value: "a" } };
  const executor = { executor_id: { value: "e" }, command: { value: "run", user: "root" } };
  const operation: OfferOperation = {
    type: "LAUNCH_GROUP",
    launch_group: {
      executor,
      task_group: { tasks: [task, { ...task, command: { value: "id", user: "guest" } }] },
    },
  };
  expect(neededFor("launch-group", operation).map(({ subject }) => subject.user)).toEqual(["root", "guest"]);
});
