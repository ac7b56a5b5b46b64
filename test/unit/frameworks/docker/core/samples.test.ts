// A container that may run anywhere starts from the offers of a few agents.
import { expect, test } from "vitest";
import { DockerWorld } from "./world.ts";

test("a new container gets a sample of offers, and a stopped one still finds its agent", async () => {
  const world = new DockerWorld({ agents: 100 });
  const offersFor = async (action: () => unknown) => {
    const before = world.cluster.state.minted.offers;
    action();
    await world.advance(400);
    return world.cluster.state.minted.offers - before;
  };
  await world.advance(100);
  await offersFor(() => world.run("first"));
  expect(await offersFor(() => world.run("second"))).toBe(1);
  await offersFor(() => world.stop("second"));
  await offersFor(() => world.start("second"));
  const [home] = world.runsOf("second");
  expect(world.runsOf("second")).toEqual([home, home]);
});

test("a new container with a volume gets the offers of all agents", async () => {
  const world = new DockerWorld({ agents: 10 });
  await world.advance(100);
  void world.run("first");
  await world.advance(400);
  const before = world.cluster.state.minted.offers;
  void world.run("db", { volumes: ["data"] });
  await world.advance(400);
  expect(world.cluster.state.minted.offers - before).toBeGreaterThanOrEqual(10);
});
