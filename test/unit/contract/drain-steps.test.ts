// The order and the failures of a drain's moves.

import { expect, test } from "vitest";
import type { DrainedAgent } from "../../../src/contract/drains/data-plan.ts";
import { DRAIN_RESTART_WAIT_MS_MAX } from "../../../src/contract/drains/limits.ts";
import { DrainSteps } from "../../../src/contract/drains/steps.ts";
import type { VolumeInfo } from "../../../src/contract/named-volumes.ts";
import { type DrainProgress, isPreparing, withChange } from "../../../src/kernel/agents/drain-run.ts";
import { asMillis } from "../../../src/kernel/ids.ts";

/** A volume's name says how its move goes. Each recorded step is followed by a failover. */
async function drain(names: readonly string[]) {
  const places = new Map(names.map((name) => [name, "here"]));
  const infoOf = (name: string) => {
    const agentId = places.get(name);
    const users = [{ frameworkId: "f", taskId: name }];
    return {
      name,
      owner: "",
      agentId,
      hostname: agentId,
      users,
      moveFailure: "No space",
    } as unknown as VolumeInfo;
  };
  const agent: DrainedAgent = {
    id: "here",
    volumes: async () => [...places.keys()].map(infoOf),
    volume: async ({ name }) => infoOf(name),
    persistentVolumes: async () => [],
    batchTasks: async () => [],
    countRunning: async ({ name }) => Number(places.get(name) === "here" || !/down|spread/.test(name)),
    checkMove: async (key) => ({
      volumes: [key],
      agentId: "there",
      hostname: "there",
      ...(key.name === "spread" && { needsDrain: true }),
    }),
  };
  let nowMs = 0;
  let run: DrainProgress = { step: "batch-tasks", moves: [] };
  while (isPreparing(run)) {
    const next = await new DrainSteps(agent, {}, () => asMillis(nowMs)).next(run);
    if ("kind" in next) nowMs += 1_000;
    else run = withChange(run, next);
    const moving = "kind" in next || next.move?.phase !== "moving" ? undefined : next.move.volumes[0]?.name;
    if (moving !== undefined && moving !== "fails") places.set(moving, "there");
    if (moving === "spawns") places.set("new", "here");
  }
  return { ...run, nowMs, moved: run.moves.map(({ volumes }) => volumes[0]?.name) };
}

test("a volume whose task starts only after the drain moves last, and is not awaited", async () => {
  expect(await drain(["spread", "a", "b"])).toMatchObject({
    step: "tasks",
    moved: ["a", "b", "spread"],
    nowMs: 0,
  });
});

test("a volume that appears during a move is moved too", async () => {
  expect(await drain(["spawns"])).toMatchObject({ step: "tasks", moved: ["spawns", "new"] });
});

test("a failed move ends the drain before the next one", async () => {
  expect(await drain(["fails", "a"])).toMatchObject({
    moved: ["fails"],
    failure: ["fails stays on here. No space"],
  });
});

test("tasks that stay down end the drain before the next move", async () => {
  expect(await drain(["down", "a"])).toMatchObject({
    step: "failed",
    moved: ["down"],
    nowMs: DRAIN_RESTART_WAIT_MS_MAX,
  });
});
