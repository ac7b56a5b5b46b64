import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../../src/access/workload-policy.ts";
import { namedVolume } from "../../../../../src/contract/named-volumes.ts";
import { testEngine } from "./engine.ts";

const named = [
  { name: "shop/stopped", namespace: "shop", users: [] },
  { name: "shop/running", namespace: "shop", users: [{ frameworkId: "f", taskId: "db.1" }] },
  { name: "bank/ledger", namespace: "bank", users: [] },
];

test("the volumes of a namespace's services are listed, and those of other namespaces do not exist", async () => {
  const { callVolumes, removed } = testEngine({ named });
  expect(await callVolumes("GET", "/volumes")).toMatchObject({
    Volumes: [{ Name: "stopped" }, { Name: "running" }],
  });
  for (const name of ["ledger", "bank/ledger", "../bank/ledger"])
    await expect(callVolumes("DELETE", "/volumes/:name+", { name })).rejects.toMatchObject({ status: 404 });
  await expect(callVolumes("DELETE", "/volumes/:name+", { name: "running" })).rejects.toThrow(
    "in use - [db.1]",
  );
  await callVolumes("DELETE", "/volumes/:name+", { name: "stopped" });
  expect(removed).toEqual(["shop/stopped"]);
});

test("prune spares the volume of a stopped service, even after a container has mounted it", async () => {
  const { create, callVolumes, containers, removed } = testEngine({ named });
  await create({ HostConfig: { Binds: ["stopped:/a", "own:/b"] } });
  containers.pop();
  await callVolumes("POST", "/volumes/prune", { query: 'filters={"all":["true"]}' });
  expect(removed).toEqual(["shop/own"]);
});

test("a container cannot name a volume of another namespace", async () => {
  const Mounts = [{ Type: "volume", Source: "bank/ledger", Target: "/a" }];
  await expect(testEngine({ named }).create({ HostConfig: { Mounts } })).rejects.toThrow(
    "invalid characters",
  );
});

test("the option size reaches the task that creates the named volume", async () => {
  const { create, callVolumes } = testEngine();
  await callVolumes("POST", "/volumes/create", { body: { name: "data", driveropts: { size: "1G" } } });
  const { task } = await create({ HostConfig: { Binds: ["data:/a"] } });
  expect(task.container?.volumes?.[0]?.source?.docker_volume).toMatchObject({
    name: "shop/data",
    driver_options: { parameter: [{ key: "size", value: "1024" }] },
  });
});

test("shared storage reaches the task with its subpath, and its removal spares a service's volume of that name", async () => {
  const { create, callVolumes, containers, removed } = testEngine({
    policy: { ...DEFAULT_WORKLOAD_POLICY, sharedStorage: ["nas"] },
  });
  const DriverOpts = { type: "nfs", device: ":/media", o: "addr=nas" };
  await callVolumes("POST", "/volumes/create", { body: { Name: "media", DriverOpts } });
  const mount = (Subpath: string) => ({
    HostConfig: { Mounts: [{ Type: "volume", Source: "media", Target: "/a", VolumeOptions: { Subpath } }] },
  });
  await expect(create(mount("../a"))).rejects.toThrow("Invalid subpath");
  const { task } = await create(mount("a"));
  expect(task.container?.volumes?.[0]?.source?.docker_volume?.driver_options?.parameter).toEqual(
    Object.entries({ ...DriverOpts, subpath: "a" }).map(([key, value]) => ({ key, value })),
  );
  containers.pop();
  await callVolumes("DELETE", "/volumes/:name+", { name: "media" });
  expect(removed).toEqual([]);
});

test.each([
  [{ Driver: "nfs" }, "Driver is not supported"],
  [{ DriverOpts: { device: "/srv" } }, 'missing required option: "type"'],
  [{ DriverOpts: { server: "nas" } }, 'invalid option: "server"'],
  [{ DriverOpts: { size: "big" } }, "size=big"],
  [{ ClusterVolumeSpec: { Group: "a" } }, "ClusterVolumeSpec is not supported"],
  [{ Future: 1 }, "Future is not supported"],
  [{ Name: "a".repeat(196) }, "at most 200"],
])("volume create refuses %j", async (body, message) => {
  await expect(testEngine().callVolumes("POST", "/volumes/create", { body })).rejects.toMatchObject({
    status: 400,
    message: expect.stringContaining(message),
  });
});

test("a container mounts a Ceph volume by its name, and no request for one yields a local volume", async () => {
  const named = [{ name: "shop/old", namespace: "shop", users: [] }];
  const { create, callVolumes, containers } = testEngine({ hasCeph: true, named });
  const createVolume = (body: object, call = callVolumes) =>
    call("POST", "/volumes/create", { body: { Name: "data", Driver: "rbd", ...body } });
  await expect(createVolume({}, testEngine().callVolumes)).rejects.toThrow("tepui volume ceph");
  await expect(createVolume({ DriverOpts: { pool: "other" } })).rejects.toThrow("chooses the pool");
  await expect(createVolume({ Driver: "rexray/rbd" })).rejects.toThrow("no volume plugins");
  await createVolume({ Name: "unplaced", Driver: "local" });
  await expect(createVolume({ Name: "unplaced" })).rejects.toThrow('exists with the driver "local"');
  const Mounts = [
    { Type: "volume", Source: "old", Target: "/a", VolumeOptions: { DriverConfig: { Name: "rbd" } } },
  ];
  await expect(create({ HostConfig: { Mounts } })).rejects.toThrow("restore shop/old --driver rbd");
  expect(containers).toEqual([]);
  expect(await createVolume({ DriverOpts: { size: "2G" } })).toMatchObject({ Driver: "rbd" });
  const { task } = await create({ HostConfig: { Binds: ["data:/data"] } });
  expect(task.container?.volumes).toContainEqual(
    namedVolume({ name: "shop/data", containerPath: "/data", driver: "rbd", sizeMb: 2_048 }),
  );
});

test("a new container mounts a volume that a restore has brought from Ceph to an agent", async () => {
  const named: { name: string; namespace: string; users: [] }[] = [];
  const { create, callVolumes } = testEngine({ hasCeph: true, named });
  await callVolumes("POST", "/volumes/create", { body: { Name: "data", Driver: "rbd" } });
  named.push({ name: "shop/data", namespace: "shop", users: [] });
  const { task } = await create({ HostConfig: { Binds: ["data:/data"] } });
  expect(task.container?.volumes).toContainEqual(namedVolume({ name: "shop/data", containerPath: "/data" }));
});
