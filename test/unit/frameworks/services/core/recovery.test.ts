// What a new leader restores from the store, and what a former leader rejects.
import { expect, test } from "vitest";
import { app } from "../placement/samples.ts";
import { definitionOf, deployed, failOver, running, web } from "./scenario.ts";
import { World } from "./world.ts";

test("a change is committed once its deployment is persisted", async () => {
  const world = await deployed({ ...web({ cmd: "old" }), "/db": app({ id: "/db" }) });
  const desired = () => [...world.store].filter(([, { kind }]) => kind === "wanted");
  const before = desired();
  await world.change({ ...web({ cmd: "new" }), "/db": undefined });
  const after = desired();
  world.kill();
  // The crash lost the entries that follow the deployment's.
  for (const [key, entry] of before) world.store.set(key, entry);
  world.start();
  expect([definitionOf(world).cmd, [...world.services.state().desired.specs.keys()]]).toEqual([
    "new",
    ["/web"],
  ]);
  await world.clock.advance(10);
  expect(desired()).toEqual(after);
});

test("restores the version order, the current version and the framework id from entries in any order", async () => {
  const world = await running({ cmd: "first" });
  await running({ cmd: "second" }, world);
  await deployed({ "/gone": app({ id: "/gone", instances: 0 }) }, world);
  await world.change({ "/gone": undefined });
  await world.settle();
  await world.clock.advance(10);
  world.kill();
  const entries = [...world.store].reverse();
  world.store.clear();
  for (const [key, entry] of entries) world.store.set(key, entry);
  world.start();
  const { versions, desired, frameworkId } = world.services.state();
  expect([...(versions.get("/web")?.values() ?? [])]).toMatchObject([
    { definition: { cmd: "first" } },
    { definition: { cmd: "second" } },
  ]);
  expect([[...desired.specs.keys()], frameworkId]).toEqual([["/web"], "f"]);
});

test("service ports stay taken after a failover, including those of port mappings", async () => {
  const mapped = (id: string, ...servicePorts: number[]) => {
    const portMappings = servicePorts.map((servicePort) => ({ containerPort: 80, servicePort }));
    return { [id]: app({ id, instances: 0, container: { type: "MESOS", portMappings } }) };
  };
  const world = await deployed(mapped("/a", 0, 10_001));
  failOver(world);
  await deployed(mapped("/b", 0, 443, 0), world);
  const ports = definitionOf(world, "/b").container?.portMappings?.map(({ servicePort }) => servicePort);
  expect(ports).toEqual([10_002, 443, 10_003]);
});

test("a stopped core rejects requests and inputs", async () => {
  const { services } = new World();
  services.stop(new Error("lease lost"));
  await expect(services.kill([])).rejects.toThrow("lease lost");
  await expect(services.handle({ kind: "time" })).rejects.toThrow("lease lost");
});
