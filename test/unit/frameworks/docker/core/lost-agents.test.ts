// What the master's response about a silent agent means for the containers and the leftovers there.
import { expect, test } from "vitest";
import type { TaskState } from "../../../../../src/contract/types.ts";
import { handleProbe } from "../../../../../src/frameworks/docker/core/lost-agents.ts";
import { saveLeftover } from "../../../../../src/frameworks/docker/core/step.ts";
import { DockerWorld } from "./world.ts";

/** The agent a1 makes no offers. `stopped` waits to start there again, and `removed` has left its task. */
async function silentAgent() {
  const world = new DockerWorld({ agents: 1 });
  await world.advance(200);
  void world.run("stopped", { runMs: 10 });
  await world.advance(1_000);
  world.lossRate = 1;
  void world.core.run((step) => saveLeftover(step, { id: "removed", agentId: "a1", taskId: "removed.1" }));
  void world.start("stopped");
  await world.advance(100);
  async function report(id: string, state: TaskState, agentId = "a1") {
    const status = { task_id: { value: `${id}.probe` }, agent_id: { value: agentId }, state };
    void world.core.run((step) => handleProbe(step, status));
    await world.advance(100);
    return [world.get("stopped")?.error || undefined, world.stored().leftovers.length];
  }
  return report;
}

const REMOVED = "the container's files were on agent a1, which was removed from the cluster;";

test.each<[string, TaskState, string, string | undefined, number]>([
  ["stopped", "TASK_UNREACHABLE", "a1", "the container's agent a1 is unreachable", 1],
  ["stopped", "TASK_GONE_BY_OPERATOR", "a1", `${REMOVED} remove the container and create it again`, 1],
  [
    "stopped",
    "TASK_UNKNOWN",
    "a1",
    `${REMOVED} start that agent again to get them back, or remove the container and create it again`,
    1,
  ],
  ["stopped", "TASK_GONE", "a1", undefined, 1],
  ["stopped", "TASK_UNKNOWN", "a2", undefined, 1],
  ["removed", "TASK_UNREACHABLE", "a1", undefined, 1],
  ["removed", "TASK_UNKNOWN", "a1", undefined, 0],
])("the probe for %s gets %s about %s", async (id, state, agentId, error, leftovers) => {
  expect(await (await silentAgent())(id, state, agentId)).toEqual([error, leftovers]);
});
