// One framework at TASKS_PER_FRAMEWORK_MAX, with an unacknowledged update for every task, across a failover.
// Guards: nothing.
import { expect, test } from "vitest";
import { type AgentId, asId, type FrameworkId, type TaskId } from "../../../src/kernel/ids.ts";
import type { Command } from "../../../src/state/commands.ts";
import { TASKS_PER_ACCEPT_MAX, TASKS_PER_FRAMEWORK_MAX } from "../../../src/state/limits.ts";
import { sentStates, statusOf, taskSpec } from "../../unit/state/support/cluster.ts";
import { LargeCluster } from "./large-cluster.ts";

const PER_AGENT = 4_000;
const AGENTS = TASKS_PER_FRAMEWORK_MAX / PER_AGENT;
const TIMEOUT_MS = 280_000;

function taskIds(agent: number, count = PER_AGENT): readonly TaskId[] {
  return Array.from({ length: count }, (_, i) => asId(`t${agent}-${i}`));
}

async function clusterWith(agents: number) {
  const cluster = await LargeCluster.start();
  await cluster.fill(agents, () => cluster.registration());
  await cluster.fill(1, () => cluster.subscription());
  const [frameworkId = asId<FrameworkId>("")] = cluster.state.frameworks.keys();
  const agentIds = [...cluster.state.agents.keys()];
  return { cluster, frameworkId, agentOf: (i: number) => agentIds[i] ?? asId<AgentId>("") };
}

async function launch(cluster: LargeCluster, agentId: AgentId, ids: readonly TaskId[]): Promise<Command> {
  const offered = () => [...cluster.state.offers.values()].filter((offer) => offer.agentId === agentId);
  await cluster.until(() => offered().length > 0);
  const tasks = ids.map((id) => taskSpec(id, agentId, { wire: {} }));
  return {
    kind: "accept",
    refuseMs: 0,
    operations: [{ kind: "launch", operationId: null, tasks }],
    frameworkId: offered()[0]?.frameworkId ?? asId(""),
    offerIds: offered().map(({ id }) => id),
  };
}

function runningUpdates(cluster: LargeCluster): number {
  return sentStates(cluster.takeEffects()).filter((state) => state === "TASK_RUNNING").length;
}

test("TASKS_PER_ACCEPT_MAX", async () => {
  const { cluster, frameworkId, agentOf } = await clusterWith(1);
  const accept = await launch(cluster, agentOf(0), taskIds(0, TASKS_PER_ACCEPT_MAX + 1));
  expect((await cluster.resultOf(accept)).includes("(TASKS_PER_ACCEPT_MAX)")).toBe(true);
  await cluster.failOver();
  expect(cluster.state.frameworks.get(frameworkId)?.tasks.size).toBe(TASKS_PER_ACCEPT_MAX);
});

test("TASKS_PER_FRAMEWORK_MAX: launch, resubscribe, fail over, reconcile, tear down", {
  timeout: TIMEOUT_MS,
}, async () => {
  const { cluster, frameworkId, agentOf } = await clusterWith(AGENTS);
  let uuids = 0;
  for (let i = 0; i < AGENTS; i++) {
    const accept = await launch(cluster, agentOf(i), taskIds(i));
    const updates = taskIds(i).map((taskId) => {
      const status = statusOf("TASK_RUNNING", (++uuids).toString(16).padStart(32, "0"), 0);
      return { frameworkId, taskId, status, latestState: status.state };
    });
    await cluster.fill(2, (step) =>
      step === 0 ? accept : { kind: "update-statuses", agentId: agentOf(i), updates },
    );
    expect(runningUpdates(cluster)).toBe(PER_AGENT);
  }
  await cluster.fill(1, () => cluster.subscription(frameworkId));
  expect(runningUpdates(cluster), "resent by the same leader").toBe(TASKS_PER_FRAMEWORK_MAX);

  await cluster.failOver();
  await cluster.fill(AGENTS, (i) => ({
    ...cluster.registration(agentOf(i)),
    tasks: taskIds(i).map((taskId) => ({ frameworkId, taskId, state: "TASK_RUNNING" })),
  }));
  cluster.takeEffects();
  await cluster.fill(1, () => cluster.subscription(frameworkId));
  expect(runningUpdates(cluster), "resent by the next leader").toBe(TASKS_PER_FRAMEWORK_MAX);
  await cluster.fill(1, () => ({ kind: "reconcile", frameworkId, tasks: [] }));
  expect(runningUpdates(cluster), "reconciled").toBe(TASKS_PER_FRAMEWORK_MAX);

  const oneMore = await launch(cluster, agentOf(0), taskIds(AGENTS, 1));
  expect(await cluster.resultOf(oneMore)).toContain("(TASKS_PER_FRAMEWORK_MAX)");
  expect(cluster.state.frameworks.get(frameworkId)?.tasks.size).toBe(TASKS_PER_FRAMEWORK_MAX);

  await cluster.fill(1, () => ({ kind: "teardown", frameworkId }));
  expect(cluster.state.frameworks.size).toBe(0);
});
