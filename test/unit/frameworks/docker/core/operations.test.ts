// Requests that change a container without starting it: rename, pause, signals, and the end of a wait.
import { expect, test } from "vitest";
import type { Tracked } from "../../../../../src/frameworks/docker/core/model.ts";
import * as operations from "../../../../../src/frameworks/docker/core/operations.ts";
import type { Step } from "../../../../../src/frameworks/docker/core/step.ts";
import { assertDefined } from "../../../../../src/kernel/assert.ts";
import { DockerWorld, type Spec } from "./world.ts";

const TOO_LARGE = { slots: 1_000 };

async function withContainer(spec: Spec = {}) {
  const world = new DockerWorld({ agents: 1 });
  void world.create("other");
  void world.run("web", spec);
  await world.advance(1_000);
  world.events.length = 0;
  const apply = async <Args extends unknown[]>(
    operation: (step: Step, container: Tracked, ...args: Args) => operations.Progress,
    ...args: Args
  ) => {
    const progress = world.core.run((step) =>
      operation(step, assertDefined(step.state.containers.get("web"), "web"), ...args),
    );
    await world.advance(100);
    return await progress;
  };
  return { world, apply, taskId: world.get("web")?.task?.id ?? "" };
}

const conflict = (text: string) => ({ status: 409, message: expect.stringContaining(text) });

test("a rename needs a free name, and only a new name is an event", async () => {
  const { world, apply } = await withContainer();
  expect(await apply(operations.updateContainer, { name: "other" })).toEqual(
    conflict('Error when allocating new name: Conflict. The container name "/other"'),
  );
  expect(await apply(operations.updateContainer, {})).toBe("done");
  expect(world.events).toEqual([]);
  await apply(operations.updateContainer, { name: "shop" });
  expect(world.get("web")).toMatchObject({ name: "shop", status: "running" });
  expect(world.events).toEqual(["rename web"]);
});

test("a paused container can be neither started nor removed", async () => {
  const { world, apply, taskId } = await withContainer();
  expect(await apply(operations.recordPause, "an earlier task", true)).toBe("unchanged");
  expect(await apply(operations.recordPause, taskId, true)).toBe("done");
  expect(await apply(operations.recordPause, taskId, true)).toBe("unchanged");
  expect(await apply(operations.startContainer, [])).toEqual(conflict("try unpause"));
  expect(await apply(operations.remove, false)).toEqual(conflict("must be unpaused first"));
  await apply(operations.recordPause, taskId, false);
  expect(await apply(operations.startContainer, [])).toBe("unchanged");
  expect(await apply(operations.remove, false)).toEqual(conflict("container is running"));
  expect(world.events).toEqual(["pause web", "unpause web"]);
});

test.each([
  [true, 1],
  [false, 2],
])("only a stop signal (%s) suspends the restart policy", async (isStopSignal, runs) => {
  const { world, apply } = await withContainer({ restart: "always", runMs: 5_000 });
  expect(await apply(operations.recordSignal, 15, isStopSignal)).toBe("done");
  expect(world.events).toEqual(["kill web"]);
  await world.advance(7_000);
  expect(world.runsOf("web")).toHaveLength(runs);
});

test("a queued start shows its latest known reason, until its client gives up", async () => {
  const { world, apply } = await withContainer(TOO_LARGE);
  expect(await apply(operations.startContainer, [])).toBe("joined");
  expect(await apply(operations.recordSignal, 15, true)).toBe("unchanged");
  const errors = [];
  for (const reason of [undefined, "quota", undefined]) {
    expect(await apply(operations.markQueued, reason)).toBe("done");
    errors.push(world.get("web")?.error);
  }
  expect(errors).toEqual(["waiting for resources", "waiting: quota", "waiting: quota"]);
  expect(await apply(operations.cancelQueuedStart)).toBe("done");
  expect(world.get("web")).toMatchObject({
    exitCode: 128,
    error: "the container was stopped before it started",
  });
  expect(await apply(operations.cancelQueuedStart)).toBe("unchanged");
  expect(await apply(operations.markQueued, "quota")).toBe("unchanged");
});

test("a start that cannot succeed fails with the reason", async () => {
  const { world, apply } = await withContainer(TOO_LARGE);
  expect(await apply(operations.explainWait, "no agent is large enough")).toBe("done");
  expect(await apply(operations.explainWait, "too late")).toBe("unchanged");
  expect(world.get("web")).toMatchObject({ exitCode: 128, error: "no agent is large enough" });
});
