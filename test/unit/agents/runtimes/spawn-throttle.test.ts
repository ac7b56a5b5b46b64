// Spawns are spread over event-loop ticks.
import { expect, test } from "vitest";
import { SpawnThrottle } from "../../../../src/agents/runtimes/spawn-throttle.ts";

test("lets only one caller pass per event-loop tick", async () => {
  const throttle = new SpawnThrottle();
  let tick = 0;
  let isDone = false;
  const count = () => {
    tick += 1;
    if (!isDone) setImmediate(count);
  };
  setImmediate(count);
  const passed = await Promise.all(Array.from({ length: 8 }, () => throttle.pass().then(() => tick)));
  isDone = true;
  expect(new Set(passed).size).toBe(8);
});
