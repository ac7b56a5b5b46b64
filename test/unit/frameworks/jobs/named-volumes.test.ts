import { expect, it } from "vitest";
import { JobsWorld, job, schedule } from "./world.ts";

it("a run waits for the list of volumes, and then runs all tasks on its volume's agent", async () => {
  const world = new JobsWorld();
  world.cluster.volumeListing = "missing";
  const run = { instances: 6, volumes: [{ name: "data", containerPath: "data" }] };
  void world.jobs?.define(job("shop.dump", { run }), "create");
  void world.jobs?.start("shop.dump");
  await world.advance(10);
  expect([world.tasks.size, world.jobs?.needsVolumes()]).toEqual([0, true]);
  world.cluster.createVolume("shop/data", "a2");
  world.cluster.volumeListing = "current";
  await world.advance(30);
  expect([...world.tasks.values()].map(({ agent }) => agent)).toEqual(Array(6).fill("a2"));
});

const WRITER = { volumes: [{ name: "data", containerPath: "data" }] };

it.each([
  [{}, 1],
  [{ TEPUI_SHARED_VOLUMES: "true" }, 3],
])("with the labels %j, at most %i scheduled runs write to a volume at once", async (labels, most) => {
  const counts: number[] = [];
  const behave = () => {
    counts.push(world.cluster.alive().length);
    return { seconds: 150 };
  };
  const world = new JobsWorld({ behave });
  world.cluster.createVolume("shop/data", "a0");
  void world.jobs?.define(
    job("shop.dump", { run: WRITER, labels, schedules: [schedule("* * * * *")] }),
    "create",
  );
  await world.advance(400);
  expect(counts.length).toBeGreaterThan(2);
  expect(Math.max(...counts)).toBe(most);
});

it("a new run waits until the attempt that was given up as unreachable has exited", async () => {
  const world = new JobsWorld({ agents: 1, behave: () => ({ seconds: 100_000 }) });
  world.cluster.createVolume("shop/data", "a0");
  void world.jobs?.define(job("shop.dump", { run: WRITER }), "create");
  void world.jobs?.start("shop.dump");
  await world.advance(10);
  world.cluster.isLost = ({ kind }) => kind === "kill";
  world.partitionAgent("a0", 1_800);
  await world.advance(1_790);
  void world.jobs?.start("shop.dump");
  await world.advance(40);
  const [first] = world.cluster.alive();
  expect(world.launches).toHaveLength(1);
  world.cluster.setTaskState(first?.id ?? "", "TASK_KILLED");
  await world.advance(30);
  expect([world.launches.length, world.duplicates]).toEqual([2, []]);
});
