// Assignment of tasks to offers.
import { expect, test } from "vitest";
import type { Offer, Resource } from "../../../../src/frameworks/sdk/index.ts";
import { TASKS_PER_ACCEPT_MAX } from "../../../../src/frameworks/sdk/limits.ts";
import { assign } from "../../../../src/frameworks/sdk/tasks/assign.ts";

function offer(id: string, cpus: number): Offer {
  return {
    id: { value: id },
    framework_id: { value: "f" },
    agent_id: { value: id },
    hostname: id,
    resources: [
      { name: "cpus", type: "SCALAR", scalar: { value: cpus } },
      { name: "mem", type: "SCALAR", scalar: { value: 1_000_000 } },
    ],
  };
}

const task = (id: string, cpus: number) => ({ request: { id, cpus, mem: 1, command: "true" } });
const placedIds = (placements: ReturnType<typeof assign>) =>
  placements.map(({ tasks }) => tasks.map(({ request }) => request.id));

test("places tasks round-robin, each offer taking the first task that fits", () => {
  const waiting = [task("a", 1), task("big", 3), task("b", 1), task("huge", 9), task("c", 1)];
  expect(placedIds(assign(waiting, [offer("x", 2), offer("y", 4)], 0))).toEqual([
    ["a", "b"],
    ["big", "c"],
  ]);
  expect(waiting.map(({ request }) => request.id)).toEqual(["huge"]);
});

test("limits the tasks per call, and leaves the rest of the offer for the remaining tasks", () => {
  const waiting = Array.from({ length: TASKS_PER_ACCEPT_MAX + 5 }, (_, i) => task(`t${i}`, 0.001));
  const [first] = assign(waiting, [offer("x", 100)], 0);
  expect(first).toMatchObject({ isTruncated: true });
  expect(first?.tasks).toHaveLength(TASKS_PER_ACCEPT_MAX);
  expect(waiting).toHaveLength(5);
  expect(assign(waiting, [offer("x", 100)], 0)).toMatchObject([{ isTruncated: false }]);
});

test("limits the size of a call", () => {
  const command = "x".repeat(100_000);
  const waiting = Array.from({ length: 10 }, (_, i) => ({
    request: { ...task(`t${i}`, 1).request, command },
  }));
  expect(assign(waiting, [offer("x", 100)], 0)).toMatchObject([{ isTruncated: true, tasks: { length: 7 } }]);
  expect(waiting).toHaveLength(3);
});

test.each<Partial<Resource>>([{ role: "eng" }, { reservations: [{ type: "STATIC", role: "eng" }] }])(
  "launches on resources that are reserved with %j",
  (reserved) => {
    const plain = offer("x", 1);
    const resources = (plain.resources ?? []).map((each) => ({ ...each, ...reserved }));
    const [assignment] = assign(
      [task("a", 1)],
      [{ ...plain, resources, allocation_info: { role: "eng" } }],
      0,
    );
    expect(assignment?.tasks[0]?.resources).toEqual(
      resources.map((each) => ({ ...each, scalar: { value: 1 } })),
    );
  },
);

test("uses no agent during its maintenance", () => {
  const second = { nanoseconds: 1_000_000_000n };
  const offers = [{ ...offer("x", 1), unavailability: { start: second, duration: second } }];
  expect([999, 1_000, 2_000].map((wallMs) => assign([task("a", 1)], offers, wallMs).length)).toEqual([
    1, 0, 1,
  ]);
});

test("spreads tasks over zones before agents", () => {
  const offers = ["a", "a", "b"].map((name, at) => ({
    ...offer(`${name}${at}`, 9),
    domain: { fault_domain: { region: { name: "eu" }, zone: { name } } },
  }));
  expect(assign([task("a", 1), task("b", 1)], offers, 0).map(({ offer }) => offer.hostname)).toEqual([
    "a0",
    "b2",
  ]);
});
