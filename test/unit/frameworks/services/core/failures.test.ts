// Consecutive failures are counted and reset after recovery, so that a crash loop can be diagnosed from the store.
import { expect, test } from "vitest";
import type { RecordedFailure } from "../../../../../src/frameworks/services/core/instances/failures.ts";
import { app } from "../placement/samples.ts";
import { World } from "./world.ts";

test("a service that crashes every 12 s is in a crash loop until it has run for three times as long", async () => {
  const world = new World();
  await world.change({ "/web": app({ id: "/web" }) });
  await world.settle();
  const failure = (): RecordedFailure | undefined => world.services.state().lastFailures.get("/web");
  for (const count of [1, 2, 3]) {
    const [task] = world.tasksOf("/web");
    world.cluster.setTaskState(task?.info.task_id.value ?? "", "TASK_FAILED", { message: "crashed" });
    await world.clock.advance(14_000);
    expect(failure()?.streak?.count).toBe(count);
  }
  await world.clock.advance(15_000);
  expect(failure()?.streak?.count).toBe(3);
  await world.clock.advance(60_000);
  expect(failure()).toMatchObject({ message: "crashed" });
  expect(failure()?.streak).toBeUndefined();
});
