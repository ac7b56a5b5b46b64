// A start that only lacks room has no timeout.
import { expect, test } from "vitest";
import { cancelQueuedStart } from "../../../../../src/frameworks/docker/core/operations.ts";
import {
  type DemandDiagnosis,
  overdueStartHandler,
} from "../../../../../src/frameworks/docker/lifecycle/overdue-starts.ts";
import { DockerWorld } from "./world.ts";

/** @param diagnoses the last one repeats */
async function waitingStart(seconds: number, ...diagnoses: readonly DemandDiagnosis[]) {
  const world = new DockerWorld({ agents: 0 });
  await world.advance(100);
  let queries = 0;
  const onOverdue = overdueStartHandler(
    world.core,
    async () => diagnoses[queries++] ?? diagnoses.at(-1) ?? {},
  );
  void world.run("c");
  for (let at = 0; at < seconds; at++) {
    await world.advance(1_000);
    for (const overdue of world.overdue.splice(0)) void onOverdue(overdue);
  }
  return world;
}

test.each([{ lacksRoom: true }, { isPreempting: true }])(
  "a start waits with %j, also while no master responds",
  async (verdict) => {
    const world = await waitingStart(600, { reason: "no agent has room", ...verdict }, {});
    world.addAgent("a1");
    await world.advance(60_000);
    expect(world.get("c")?.status).toBe("running");
  },
);

test("a start that lacks only the offer of its held resources reports no wait", async () => {
  const world = await waitingStart(10, { hasRoom: true, isPreempting: true, lacksRoom: true });
  expect(world.get("c")).toMatchObject({ goal: "start", error: "" });
});

test("a container that fits nowhere fails with the reason", async () => {
  const world = await waitingStart(10, { reason: "too large", lacksRoom: false });
  expect(world.get("c")?.error).toBe("cannot place the container: too large");
});

test.each([1, 10])("a start that is canceled after %i s does not run later", async (seconds) => {
  const world = await waitingStart(seconds, { lacksRoom: true });
  void world.core.request("c", cancelQueuedStart);
  await world.advance(100);
  world.addAgent("a1");
  await world.advance(60_000);
  expect([world.get("c")?.status, world.ran]).toEqual(["created", []]);
});
