// The addresses of subnets, and the placement of containers that share a network namespace.
import { expect, test } from "vitest";
import { DockerWorld, type Spec } from "./world.ts";

async function newWorld(): Promise<DockerWorld> {
  const world = new DockerWorld();
  await world.advance(100);
  return world;
}

function onSubnet(IPv4Address?: string): Spec {
  const subnet = {
    cidr: "172.20.0.0/29",
    gateway: "172.20.0.1",
    auxiliary: { nas: "172.20.0.6", tv: "172.20.0.5" },
  };
  const settings = IPv4Address === undefined ? {} : { IPAMConfig: { IPv4Address } };
  return { endpoints: [{ networkId: "lan", name: "lan", taskNetwork: "bridge", settings, subnet }] };
}

test("concurrent starts get distinct addresses, and a static one is held only while its container is active", async () => {
  const world = await newWorld();
  for (const id of ["old", "new"]) void world.create(id, onSubnet("172.20.0.2"));
  for (const id of ["a", "b", "c"]) void world.run(id, onSubnet());
  for (const id of ["old", "new"]) void world.start(id);
  await world.advance(500);
  const outcomeOf = (id: string) => world.get(id)?.endpoints[0]?.address ?? world.get(id)?.error;
  expect(["a", "b", "c", "old", "new"].map(outcomeOf)).toEqual([
    "172.20.0.3",
    "172.20.0.4",
    expect.stringContaining("no available IPv4 addresses"),
    "172.20.0.2",
    "Address already in use",
  ]);
  void world.stop("old");
  await world.advance(2_000);
  void world.start("new");
  await world.advance(500);
  expect([world.get("new")?.status, outcomeOf("new")]).toEqual(["running", "172.20.0.2"]);
});

test("a container is placed with the volume of one that shares its network, which starts only after it", async () => {
  const world = await newWorld();
  world.cluster.createVolume("downloads", "a3");
  void world.create("vpn");
  void world.run("app", { networkContainerId: "vpn", volumes: ["downloads"] });
  await world.advance(200);
  expect(world.get("app")?.error).toContain("non running container");
  for (const id of ["vpn", "app"]) void world.start(id);
  await world.advance(3_000);
  expect(world.ran).toEqual([
    { taskId: "vpn.1", agentId: "a3" },
    { taskId: "app.1", agentId: "a3" },
  ]);
});
