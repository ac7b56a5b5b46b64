// Offer matching: the order of reject reasons, and the resources that remain.
import { expect, test } from "vitest";
import { unusedOf } from "../../../../../src/frameworks/sdk/placement/offer.ts";
import type { RejectReason } from "../../../../../src/frameworks/services/model.ts";
import {
  app,
  instance,
  offered,
  PLAIN,
  place,
  placeAt,
  placed,
  pod,
  ports,
  scalar,
  taskOf,
  tasksOf,
} from "./samples.ts";

const reserved = { reservations: [{ type: "STATIC", role: "prod" }] } as const;
const KEEPS_ALL = {
  attributes: [{ name: "tepui.gpu-reserve", type: "TEXT", text: { value: "4000,0,0,0" } }],
} as const;
const toProd = { allocation_info: { role: "prod" } };

const rejections: readonly (readonly [RejectReason, Parameters<typeof place>])[] = [
  ["UnfulfilledRole", [app({ role: "prod" })]],
  ["UnfulfilledRole", [app({ role: "prod", acceptedResourceRoles: ["prod"] }), offered(PLAIN, toProd)]],
  ["UnfulfilledRole", [app(), offered(PLAIN.map((each) => ({ ...each, ...reserved })))]],
  ["UnfulfilledConstraint", [app({ cpus: 99, constraints: [["hostname", "IS", "elsewhere"]] })]],
  [
    "NoCorrespondingReservationFound",
    [
      app(),
      offered(),
      {
        instance: instance({
          place: placeAt("a1", { volumes: [{ persistenceId: "v", containerPath: "data" }] }),
        }),
      },
    ],
  ],
  [
    "AgentMaintenance",
    [app({ cpus: 99 }), offered(PLAIN, { unavailability: { start: { nanoseconds: 1_000_000_000n } } })],
  ],
  ["InsufficientCpus", [app({ cpus: 4.001, mem: 9_999 })]],
  ["InsufficientMemory", [app({ mem: 4_097, disk: 99_999 })]],
  ["InsufficientDisk", [app({ disk: 10_001, gpus: 1 })]],
  ["InsufficientGpus", [app({ gpus: 1, portDefinitions: [{ port: 1 }], requirePorts: true })]],
  ["InsufficientPorts", [app({ portDefinitions: [{ port: 80 }], requirePorts: true })]],
  ["InsufficientPorts", [app({ portDefinitions: [{}, {}] }), offered([...PLAIN.slice(0, 3), ports(1, 1)])]],
  ["DeclinedScarceResources", [app(), offered([...PLAIN, scalar("gpus", 1)], KEEPS_ALL)]],
  ["InsufficientCpus", [pod({ executorResources: { cpus: 3.95, mem: 32, disk: 10 } })]],
];

test.each(rejections)("rejects an offer with %s", (reason, args) => {
  expect(place(...args)).toEqual({ kind: "rejected", reason });
});

test("takes exactly the requested amounts and leaves the remaining of the offer unchanged", () => {
  const { remaining } = placed(app({ cpus: 0.1, mem: 32.5 }), offered([...PLAIN, scalar("bandwidth", 7)]));
  expect(unusedOf(remaining)).toEqual([
    scalar("bandwidth", 7),
    scalar("cpus", 3.9),
    scalar("disk", 10_000),
    scalar("mem", 4_063.5),
    ports(31_000, 32_000),
  ]);
});

test("fills an offer until one resource is exhausted, without accumulating rounding errors", () => {
  let remaining = offered([scalar("cpus", 1), scalar("mem", 999), ports(1, 100)]);
  const used: number[] = [];
  for (let count = 0; count < 10; count++) {
    const next = placed(app({ cpus: 0.1, portDefinitions: [{}] }), remaining);
    used.push(...(next.tasks._app?.hostPorts ?? []));
    remaining = next.remaining;
  }
  expect(place(app({ cpus: 0.001 }), remaining)).toEqual({ kind: "rejected", reason: "InsufficientCpus" });
  expect(new Set(used).size).toBe(10);
});

test("prefers resources reserved for the role to unreserved ones", () => {
  const parts = [scalar("cpus", 1), scalar("cpus", 1, reserved), scalar("mem", 64)];
  const task = taskOf(app({ role: "prod", cpus: 1.5 }), offered(parts, toProd));
  expect(task.resources).toEqual([scalar("cpus", 0.5), scalar("cpus", 1, reserved), scalar("mem", 32)]);
});

test("does not use resources reserved for other instances", () => {
  const labels = [
    { key: "marathon_framework_id", value: "f" },
    { key: "marathon_task_id", value: "other" },
  ];
  const reservedForOther = { reservations: [{ type: "DYNAMIC", role: "prod", labels: { labels } }] } as const;
  const parts = [scalar("cpus", 1, reservedForOther), scalar("mem", 64)];
  expect(place(app({ role: "prod" }), offered(parts, toProd))).toMatchObject({ reason: "InsufficientCpus" });
});

test("a task with GPUs, or with the label, may use what an agent keeps for its GPUs", () => {
  const labels = { GPU_SCHEDULING_BEHAVIOR: "unrestricted" };
  expect(place(app({ labels }), offered([...PLAIN, scalar("gpus", 1)], KEEPS_ALL)).kind).toBe("placed");
  expect(
    taskOf(app({ gpus: 1 }), offered([...PLAIN, scalar("gpus", 1)], KEEPS_ALL)).resources,
  ).toContainEqual(scalar("gpus", 1));
});

test("records the agent's location and attributes", () => {
  const domain = { fault_domain: { region: { name: "eu" }, zone: { name: "a" } } };
  const attributes = [
    { name: "cores", type: "SCALAR", scalar: { value: 1.5 } },
    {
      name: "disks",
      type: "RANGES",
      ranges: {
        range: [
          { begin: 7, end: 9 },
          { begin: 1, end: 3 },
        ],
      },
    },
    { name: "kinds", type: "SET", set: { item: ["b", "a"] } },
  ] as const;
  expect(placed(app(), offered(PLAIN, { attributes, domain })).place).toEqual({
    agentId: "a1",
    host: "host1",
    region: "eu",
    zone: "a",
    attributes: [
      { name: "cores", text: "1.5" },
      { name: "disks", text: "[1-3,7-9]" },
      { name: "kinds", text: "{a,b}" },
    ],
    volumes: [],
  });
});

test("allocates separate resources to a pod's executor and containers", () => {
  const placement = placed(pod());
  const [group] = placement.operations;
  expect(group?.launch_group?.executor.resources).toEqual([
    scalar("cpus", 0.1),
    scalar("disk", 10),
    scalar("mem", 32),
  ]);
  expect(tasksOf(placement)[0]?.resources).toEqual([scalar("cpus", 0.1), scalar("mem", 32)]);
});
