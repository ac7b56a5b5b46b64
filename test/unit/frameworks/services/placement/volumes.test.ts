// Persistent volumes are created on the first launch, reused on relaunch, and released at the end.

import { expect, test } from "vitest";
import type { Resource } from "../../../../../src/contract/types.ts";
import { release } from "../../../../../src/frameworks/services/placement/resources/release.ts";
import type { AppVolume } from "../../../../../src/frameworks/shared/definitions/types.ts";
import { declaredBy } from "../../../../../src/state/admission/label.ts";
import {
  app,
  instance,
  offered,
  PLAIN,
  place,
  placed,
  pod,
  ports,
  scalar,
  taskOf,
  tasksOf,
} from "./samples.ts";

const toDb = { allocation_info: { role: "db" } };
const ID = instance().id;
const VOLUME_ID = "shop_web#data#af604032-fcef-11f1-88ce-02fc00000001";

const labels = {
  labels: [
    { key: "marathon_framework_id", value: "f" },
    { key: "marathon_task_id", value: ID },
  ],
};
const reserved = { reservations: [{ type: "DYNAMIC", role: "db", principal: "p", labels }] } as const;
const volume = scalar("disk", 100, {
  ...reserved,
  disk: {
    persistence: { id: VOLUME_ID, principal: "p" },
    volume: { container_path: "data", mode: "RW" },
  },
});

function withVolume(persistent: object = { size: 100 }) {
  const data = { containerPath: "data", mode: "RW", persistent } as AppVolume;
  return app({
    role: "db",
    container: { type: "MESOS", volumes: [data] },
    portDefinitions: [{}],
  });
}

test("the first launch reserves all of the instance's resources and creates its volumes", () => {
  const placement = placed(withVolume(), offered(PLAIN, toDb), { principal: "p" });
  const parts = [scalar("cpus", 0.1, reserved), scalar("mem", 32, reserved), ports(31_000, 31_000, reserved)];
  expect(placement.operations).toMatchObject([
    { type: "RESERVE", reserve: { resources: [...parts, scalar("disk", 100, reserved)] } },
    { type: "CREATE", create: { volumes: [volume] } },
    { type: "LAUNCH", launch: { task_infos: [{ resources: [...parts, volume] }] } },
  ]);
  expect(placement.place.volumes).toEqual([{ persistenceId: VOLUME_ID, containerPath: "data" }]);
});

test("uses the old reservation format if the offer does", () => {
  const plain = PLAIN.map((each) => ({ ...each, role: "*" }));
  const [reserve] = placed(withVolume(), offered(plain, toDb)).operations;
  expect(reserve?.reserve?.resources?.[0]).toEqual(
    scalar("cpus", 0.1, { role: "db", reservation: { labels } }),
  );
});

test("relaunches on its volumes, with the same port and more memory", () => {
  const existing = [
    scalar("cpus", 0.1, reserved),
    scalar("mem", 16, reserved),
    ports(8_000, 8_000, reserved),
    volume,
  ];
  const before = placed(withVolume(), offered(PLAIN, toDb));
  const relaunched = placed(withVolume(), offered([...PLAIN, ...existing], toDb), {
    instance: instance({ condition: "Scheduled", incarnation: 2, place: before.place }),
    principal: "p",
    random: () => 0.5,
  });
  expect(relaunched.operations).toMatchObject([
    { type: "RESERVE", reserve: { resources: [scalar("mem", 16, reserved)] } },
    { type: "LAUNCH" },
  ]);
  const [task] = tasksOf(relaunched);
  expect(task?.task_id.value).toBe(`${ID}._app.2`);
  expect(task?.resources).toEqual([
    scalar("cpus", 0.1, reserved),
    scalar("mem", 16, reserved),
    scalar("mem", 16, reserved),
    ports(8_000, 8_000, reserved),
    volume,
  ]);
  expect(relaunched.place.volumes).toEqual(before.place.volumes);
});

const onPath = { disk: { source: { type: "PATH", path: { root: "/mnt/a" } } } } as const;
const mounted = { disk: { source: { type: "MOUNT", mount: { root: "/mnt/b" } } } } as const;
const disks = [...PLAIN, scalar("disk", 500, onPath), scalar("disk", 800, mounted)];

const cases: readonly (readonly [string, object, Resource | null])[] = [
  ["root", { size: 100 }, scalar("disk", 100)],
  ["part of a PATH disk", { type: "path", size: 100 }, scalar("disk", 100, onPath)],
  ["an entire MOUNT disk", { type: "mount", size: 100 }, scalar("disk", 800, mounted)],
  ["a mount that is too large", { type: "mount", size: 100, maxSize: 700 }, null],
  [
    "a path by name",
    { type: "path", size: 9, constraints: [["path", "LIKE", "/mnt/.*"]] },
    scalar("disk", 9, onPath),
  ],
  ["another path", { type: "path", size: 9, constraints: [["path", "LIKE", "/srv/.*"]] }, null],
];

test.each(cases)("disk for a volume: %s", (_, persistent, disk) => {
  const placement = place(withVolume(persistent), offered(disks, toDb));
  if (disk === null) {
    expect(placement).toEqual({ kind: "rejected", reason: "InsufficientDisk" });
  } else {
    const [reserve] = placement.kind === "placed" ? placement.operations : [];
    expect(reserve?.reserve?.resources?.at(-1)).toMatchObject(disk);
  }
});

test("a pod's volumes belong to its executor, and its containers mount them from there", () => {
  const resources = { cpus: 0.1, mem: 32 };
  const spec = pod({
    role: "db",
    volumes: [{ name: "data", persistent: { size: 100 } }],
    containers: [{ name: "one", resources, volumeMounts: [{ name: "data", mountPath: "d" }] }],
  });
  const placement = placed(spec, offered(PLAIN, toDb));
  const group = placement.operations.at(-1)?.launch_group;
  expect(group?.executor.resources?.at(-1)?.disk?.volume).toEqual({ container_path: "data", mode: "RW" });
  expect(tasksOf(placement)[0]?.container?.volumes).toEqual([
    {
      container_path: "d",
      mode: "RW",
      source: { type: "SANDBOX_PATH", sandbox_path: { type: "PARENT", path: "data" } },
    },
  ]);
});

test("releases only the reservations of removed instances", () => {
  const others = { reservations: [{ type: "DYNAMIC", role: "db" }] } as const;
  const offer = offered([...PLAIN, scalar("cpus", 1, reserved), volume, scalar("cpus", 2, others)]);
  expect(release(offer, (id) => id === ID)).toEqual([]);
  const released = release(offer, () => false);
  expect(released).toEqual([
    { type: "DESTROY", destroy: { volumes: [volume] } },
    {
      type: "UNRESERVE",
      unreserve: { resources: [scalar("cpus", 1, reserved), scalar("disk", 100, reserved)] },
    },
  ]);
});

function withNamedVolume(options: object) {
  const volumes = [{ name: "data", containerPath: "data", mode: "RW", ...options } as const];
  return app({ container: { type: "MESOS", volumes }, constraints: [["hostname", "LIKE", "host."]] });
}

test("a task with a named volume declares its constraints", () => {
  const label = taskOf(withNamedVolume({})).labels?.labels?.find(({ key }) => key === "TEPUI_PLACEMENT");
  expect(declaredBy({ wire: { labels: { labels: [label] } } })?.needs.constraints).toEqual([
    [{ selector: { kind: "hostname" }, predicate: { kind: "text-matches", regex: "host." } }],
  ]);
});
