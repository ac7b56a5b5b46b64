// Which tasks and executors of a registering agent are run, killed, recovered or given up.
import { expect, test } from "vitest";
import { reconcileAgent } from "../../../../src/state/decide/agents/reconcile.ts";
import { agentSpec, Cluster, customExecutor, scalars, settings, taskSpec } from "../support/cluster.ts";

/** The agent has 3 CPUs. `a` and `b` have run with 1 CPU each, `b` in the executor `e` with another. */
function setUp(isUnreachable = false) {
  const cluster = new Cluster();
  const [frameworkId, agentId] = [cluster.subscribe(), cluster.agent(scalars({ cpus: 3 }))];
  const resources = scalars({ cpus: 1 });
  cluster.accept(
    [cluster.offer()],
    [
      taskSpec("a", agentId, { resources }),
      taskSpec("b", agentId, { resources, executor: customExecutor("e", 1) }),
    ],
  );
  const tasks = Object.fromEntries([..."ab"].map((id) => [id, cluster.task(frameworkId, id)]));
  for (const id of "ab") cluster.status(frameworkId, id, "TASK_RUNNING");
  if (isUnreachable) {
    cluster.disconnectAgent(agentId);
    cluster.wait(settings.agentReconnectMs + 1);
    cluster.do({ kind: "expire" });
  }
  const agent = cluster.state.agents.get(agentId) ?? null;
  /** @param reported tasks with their states, and executors. A name in capitals is of an unknown framework. */
  function reconcile(reported: string, { cpus = 3, isNew = false } = {}): string {
    const all = reported
      .split(", ")
      .filter(Boolean)
      .map((each) => each.split(" "));
    const ownerOf = (id: string) => (id === id.toUpperCase() ? id : frameworkId);
    const command = {
      spec: agentSpec(scalars({ cpus })),
      tasks: all.flatMap(([taskId = "", state]) =>
        state ? { frameworkId: ownerOf(taskId), taskId, state: `TASK_${state}` } : [],
      ),
      executors: all.flatMap(([executorId = "", state]) =>
        state ? [] : { frameworkId: ownerOf(executorId), executorId },
      ),
    };
    const { events, corrections, lostExecutors } = reconcileAgent(
      cluster.state,
      isNew ? null : agent,
      command as never,
      cluster.context().wall,
    );
    const statuses = events.map((event) => {
      const { taskId, status } = event as unknown as {
        taskId: string;
        status: { state: string; wire: Record<string, string> };
      };
      return `${taskId} ${status.state.slice(5)} ${status.wire.reason?.slice(7)}: ${status.wire.message}`;
    });
    return [
      ...statuses,
      ...corrections.run.map(({ taskId }) => `run ${taskId}`),
      ...corrections.kill.map(({ taskId }) => `kill ${taskId}`),
      ...corrections.shutdownExecutors.map(({ executorId }) => `shut down ${executorId}`),
      ...corrections.shutdownFrameworks.map((id) => `shut down framework ${id}`),
      ...lostExecutors.map(({ executorId }) => `lost ${executorId}`),
    ].join("; ");
  }
  return { agent, tasks, reconcile };
}

const gone = (id: string) => `${id} GONE AGENT_REREGISTERED: Task is unknown to the agent that re-registered`;
const back = (id: string, state = "RUNNING") =>
  `${id} ${state} AGENT_REREGISTERED: Unreachable agent re-registered`;
const BOTH = "a RUNNING, b RUNNING";

test.each([
  [BOTH, ""],
  ["a RUNNING, b FAILED", "lost e"],
  ["b FAILED, e", gone("a")],
  [`${BOTH}, c RUNNING, d FAILED, x, e`, "kill c; shut down x"],
  [`${BOTH}, T FAILED, X`, "shut down framework T; shut down framework X"],
])("an agent that reports %s gets: %s", (reported, expected) => {
  expect(setUp().reconcile(reported)).toBe(expected);
});

test("a new agent keeps nothing, and an agent from after a restored backup keeps what the cluster may have lost", () => {
  const { agent, reconcile } = setUp();
  expect(reconcile("a RUNNING, e", { isNew: true })).toBe("kill a; shut down e");
  agent?.executors.clear();
  expect(reconcile(`${BOTH}, e`)).toBe("shut down e");
  Object.assign(agent ?? {}, { inventory: {} });
  expect(reconcile(`${BOTH}, c RUNNING, X`)).toBe("");
});

const STAGING = { state: "TASK_STAGING" };

test.each<[object, object, string, string]>([
  [{ kill: {} }, {}, BOTH, "kill b"],
  [{ kill: {} }, {}, "a RUNNING, b KILLED, e", ""],
  [STAGING, {}, "a RUNNING", "run b"],
  [STAGING, { deactivation: { drain: null } }, "a RUNNING", "run b"],
  [
    STAGING,
    { deactivation: { drain: {} } },
    "a RUNNING, e",
    "b DROPPED AGENT_DRAINING: Task was received while agent was already draining",
  ],
  [
    { ...STAGING, kill: {} },
    {},
    "a RUNNING, e",
    "b KILLED TASK_KILLED_DURING_LAUNCH: Killed before delivery to the agent",
  ],
])("a task with %j on an agent with %j that reports %s gets: %s", (task, fields, reported, expected) => {
  const { agent, tasks, reconcile } = setUp();
  Object.assign(tasks.b ?? {}, task);
  Object.assign(agent ?? {}, fields);
  expect(reconcile(reported)).toBe(expected);
});

const DISPLACED =
  "b GONE AGENT_REREGISTERED: Task was reported as terminated, and its resources are now in use by other tasks; kill b";

test.each([
  [BOTH, 3, `${back("a")}; ${back("b")}`],
  [BOTH, 2, `${back("a")}; ${DISPLACED}`],
  ["a FAILED, b RUNNING", 2, `${back("a", "FAILED")}; ${back("b")}`],
  ["a RUNNING", 1, `${back("a")}; ${gone("b")}; lost e`],
])("the unreachable tasks %s are recovered as far as they fit into %i CPUs", (reported, cpus, expected) => {
  expect(setUp(true).reconcile(reported, { cpus })).toBe(expected);
});
