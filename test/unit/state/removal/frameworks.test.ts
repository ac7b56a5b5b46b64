// The removal of a framework reaches every agent, and takes several entries if it has very many tasks.
import { expect, test } from "vitest";
import { decideFrameworkRemoval } from "../../../../src/state/decide/framework-removal.ts";
import { TASKS_AT_ONCE_MAX, TERMINATIONS_BYTES_MAX } from "../../../../src/state/limits.ts";
import { Cluster, encodedStatusOf, statusOf } from "../support/cluster.ts";

const DISCONNECTED = { connection: { kind: "disconnected" } };

/** @param live changes to the tasks on a connected agent. The other tasks are on the unreachable agent `away`. */
function remove(count: number, live: object[], more = {}) {
  const cluster = new Cluster();
  const [frameworkId, agentId] = [cluster.subscribe(), cluster.agent()];
  cluster.launch("t");
  const tasksOf = (all: object[]) =>
    new Map(all.map((each, at) => [at, { ...cluster.task(frameworkId, "t"), ...each }]));
  const tasks = {
    tasks: tasksOf(live),
    unreachableTasks: tasksOf(Array(count - live.length).fill({ agentId: "away" })),
  };
  const framework = {
    ...cluster.framework(frameworkId),
    ...tasks,
    executors: new Map([["idle", new Map()]]),
    ...more,
  };
  return {
    ...decideFrameworkRemoval(cluster.state, framework as never, "teardown", cluster.context()),
    frameworkId,
    agentId,
    now: cluster.now,
  };
}

test.each([
  [{}, "stream-1"],
  [DISCONNECTED, null],
])("one event names the agents of all executors and tasks: %j", (more, streamId) => {
  const { events, frameworkId, agentId } = remove(TASKS_AT_ONCE_MAX, [{}], more);
  expect(events).toEqual([
    {
      kind: "FrameworkRemoved",
      frameworkId,
      cause: "teardown",
      streamId,
      agentIds: ["idle", agentId, "away"],
    },
  ]);
});

test("with more tasks, it disconnects the framework and ends one batch, in which finished tasks keep their status", () => {
  const [running, finished] = [statusOf("TASK_RUNNING", "u1", 1), statusOf("TASK_FINISHED", "u2", 2)];
  const live = [
    {},
    { statuses: [running] },
    { state: finished.state, unacknowledged: finished },
    { state: finished.state, statuses: [running, running, finished] },
  ];
  const { events, effects, next, frameworkId, agentId, now } = remove(TASKS_AT_ONCE_MAX + 1, live);
  const killed = {
    kind: "TaskStatusUpdated",
    latestState: "TASK_KILLED",
    status: { wire: { reason: "REASON_FRAMEWORK_REMOVED", message: "Framework has been removed" } },
  };
  const kept = { latestState: finished.state, status: { ...finished, uuid: null } };
  expect(events.slice(0, 5)).toMatchObject([
    { kind: "FrameworkDisconnected", streamId: "stream-1", deadline: now + 10_000 },
    killed,
    killed,
    kept,
    kept,
  ]);
  expect([events.length, next]).toEqual([
    TASKS_AT_ONCE_MAX + 1,
    { kind: "teardown", frameworkId, cause: "teardown" },
  ]);
  expect(effects).toEqual([
    { to: "stream", streamId: "stream-1", error: null },
    { to: "agent", agentId, message: { kind: "shutdown-framework", frameworkId } },
  ]);
});

test("a batch is bounded in bytes, but has at least one task", () => {
  const unacknowledged = encodedStatusOf("TASK_FAILED", "u", 1, new Uint8Array(TERMINATIONS_BYTES_MAX));
  const { events, effects } = remove(
    TASKS_AT_ONCE_MAX + 1,
    [{ state: "TASK_FAILED", unacknowledged }],
    DISCONNECTED,
  );
  expect([events.map(({ kind }) => kind), effects.map(({ to }) => to)]).toEqual([
    ["TaskStatusUpdated"],
    ["agent"],
  ]);
});
