// Status updates, acknowledgements, kills and reconciliation, and executors' messages.
import { describe, expect, it } from "vitest";
import { asId, type TaskId } from "../../../../src/kernel/ids.ts";
import { COMPLETED_TASKS_MAX, STATUSES_MAX } from "../../../../src/state/limits.ts";
import type { FrameworkCapability } from "../../../../src/state/model.ts";
import {
  agentMessages,
  Cluster,
  customExecutor,
  frameworkEvents,
  scalars,
  sentStates,
  statusFields,
  statusOf,
  taskSpec,
} from "../support/cluster.ts";

function running(capabilities: readonly FrameworkCapability[] = ["MULTI_ROLE", "PARTITION_AWARE"]) {
  const cluster = new Cluster();
  const id = cluster.subscribe({ capabilities });
  const agentId = cluster.agent();
  cluster.launch("t1");
  return { cluster, id, agentId };
}

describe("a status update", () => {
  it("reaches the framework, and its acknowledgement reaches the agent", () => {
    const { cluster, id, agentId } = running();
    const { uuid, effects } = cluster.status(id, "t1", "TASK_RUNNING");
    expect(sentStates(effects, id)).toEqual(["TASK_RUNNING"]);
    const acknowledged = cluster.acknowledge(id, "t1", uuid);
    expect(acknowledged).toEqual([
      { to: "agent", agentId, message: { kind: "acknowledge", frameworkId: id, taskId: "t1", uuid } },
    ]);
  });

  it("that the agent retries is forwarded again but not logged", () => {
    const { cluster, id } = running();
    const { uuid } = cluster.status(id, "t1", "TASK_RUNNING");
    const before = cluster.log.length;
    const effects = cluster.update(id, "t1", statusOf("TASK_RUNNING", uuid, cluster.now));
    expect(sentStates(effects)).toEqual(["TASK_RUNNING"]);
    expect(cluster.log.length).toBe(before);
  });

  it("that was already acknowledged is acknowledged to the agent immediately when retried", () => {
    const { cluster, id } = running();
    const { uuid } = cluster.status(id, "t1", "TASK_RUNNING");
    cluster.acknowledge(id, "t1", uuid);
    const effects = cluster.update(id, "t1", statusOf("TASK_RUNNING", uuid, cluster.now));
    expect(frameworkEvents(effects)).toEqual([]);
    expect(agentMessages(effects)).toMatchObject([{ kind: "acknowledge", uuid }]);
  });

  it("for an unknown task is acknowledged so that the agent stops retrying", () => {
    const { cluster, id, agentId } = running();
    const effects = cluster.update(id, "stray", statusOf("TASK_RUNNING", "aa", 1), "TASK_RUNNING", agentId);
    expect(frameworkEvents(effects)).toEqual([]);
    expect(agentMessages(effects)).toEqual([
      { kind: "acknowledge", frameworkId: id, taskId: "stray", uuid: "aa" },
    ]);
  });

  it("from an agent that the task is not on changes nothing", () => {
    const { cluster, id } = running();
    const other = cluster.agent();
    cluster.update(id, "t1", statusOf("TASK_FAILED", "aa", 1), "TASK_FAILED", other);
    expect(cluster.task(id, "t1").state).toBe("TASK_STAGING");
  });

  it("for a removed framework makes the agent shut the framework down", () => {
    const { cluster, id, agentId } = running();
    cluster.do({ kind: "teardown", frameworkId: id });
    const effects = cluster.update(id, "t1", statusOf("TASK_RUNNING", "aa", 1), "TASK_RUNNING", agentId);
    expect(agentMessages(effects)).toEqual([{ kind: "shutdown-framework", frameworkId: id }]);
  });

  it("from an unregistered agent is rejected", () => {
    const { cluster, id } = running();
    const { decision } = cluster.try({
      kind: "update-status",
      agentId: asId("nobody"),
      frameworkId: id,
      taskId: asId("t1"),
      status: statusOf("TASK_RUNNING", "aa", 1),
      latestState: "TASK_RUNNING",
    });
    expect(decision).toMatchObject({ rejection: { code: "agent-unknown" } });
  });

  it("in a batch is handled as if sent alone, using only the last update per task", () => {
    const { cluster, id, agentId } = running();
    const update = (taskId: string, uuid: string) =>
      ({
        frameworkId: id,
        taskId: asId<TaskId>(taskId),
        status: statusOf("TASK_RUNNING", uuid, 1),
        latestState: "TASK_RUNNING",
      }) as const;
    const updates = [update("t1", "aa"), update("nobody's", "bb"), update("t1", "cc")];
    const effects = cluster.do({ kind: "update-statuses", agentId, updates });
    expect(cluster.task(id, "t1").unacknowledged?.uuid).toBe("cc");
    expect(sentStates(effects)).toEqual(["TASK_RUNNING"]);
    expect(agentMessages(effects)).toMatchObject([{ kind: "acknowledge", taskId: "nobody's", uuid: "bb" }]);
    const { decision } = cluster.try({ kind: "update-statuses", agentId: asId("nobody"), updates });
    expect(decision).toMatchObject({ rejection: { code: "agent-unknown" } });
  });

  it("that shares a batch with a retry of its predecessor does not wait for its own retry", () => {
    const { cluster, id, agentId } = running();
    const { uuid } = cluster.status(id, "t1", "TASK_STARTING");
    cluster.acknowledge(id, "t1", uuid);
    const task = { frameworkId: id, taskId: asId<TaskId>("t1"), latestState: "TASK_FINISHED" } as const;
    const updates = [
      { ...task, status: statusOf("TASK_STARTING", uuid, 1) },
      { ...task, status: statusOf("TASK_RUNNING", "bb", 2) },
    ];
    expect(sentStates(cluster.do({ kind: "update-statuses", agentId, updates }))).toEqual(["TASK_RUNNING"]);
    expect(cluster.task(id, "t1").holdsResources).toBe(false);
  });

  it("that is retried with a terminal latest state frees the resources", () => {
    const { cluster, id } = running();
    const { uuid } = cluster.status(id, "t1", "TASK_RUNNING");
    const again = statusOf("TASK_RUNNING", uuid, cluster.now);
    const effects = cluster.update(id, "t1", again, "TASK_FINISHED");
    expect(sentStates(effects, id)).toEqual(["TASK_RUNNING"]);
    expect(cluster.task(id, "t1")).toMatchObject({ state: "TASK_FINISHED", holdsResources: false });
    const before = cluster.log.length;
    cluster.update(id, "t1", again, "TASK_FINISHED");
    expect(cluster.log.length).toBe(before);
    expect(agentMessages(cluster.acknowledge(id, "t1", uuid))).toMatchObject([{ kind: "acknowledge", uuid }]);
  });

  it("frees the resources once the latest state is terminal, before the framework receives that state", () => {
    const { cluster, id } = running();
    cluster.status(id, "t1", "TASK_RUNNING", "TASK_FINISHED");
    expect(cluster.task(id, "t1")).toMatchObject({ state: "TASK_FINISHED", holdsResources: false });
    expect(cluster.offer().resources).toEqual(scalars({ cpus: 2, mem: 4096 }));
    const [latest] = statusFields(cluster.do({ kind: "reconcile", frameworkId: id, tasks: [] }));
    expect(latest).toMatchObject({ state: "TASK_RUNNING" });
  });

  it("retains a terminal task until it is acknowledged", () => {
    const { cluster, id } = running();
    const { uuid } = cluster.status(id, "t1", "TASK_FINISHED");
    expect(cluster.framework(id).tasks.has(asId("t1"))).toBe(true);
    cluster.acknowledge(id, "t1", uuid);
    expect(cluster.framework(id).tasks.size).toBe(0);
    expect(cluster.framework(id).completedTasks).toMatchObject([{ id: "t1", state: "TASK_FINISHED" }]);
  });

  it("never revives a terminal task", () => {
    const { cluster, id } = running();
    cluster.status(id, "t1", "TASK_FAILED");
    cluster.status(id, "t1", "TASK_RUNNING");
    expect(cluster.task(id, "t1")).toMatchObject({ state: "TASK_FAILED", holdsResources: false });
  });

  it("loses its data in the bounded status history, where consecutive equal states are merged", () => {
    const { cluster, id } = running();
    const data = new Uint8Array([1, 2]);
    const { effects } = cluster.status(id, "t1", "TASK_RUNNING", "TASK_RUNNING", undefined, { data });
    expect(statusFields(effects)[0]).toMatchObject({ data });
    cluster.status(id, "t1", "TASK_RUNNING", "TASK_RUNNING", undefined, { message: "again" });
    expect(cluster.task(id, "t1").statuses.map(({ wire }) => wire)).toEqual([
      { state: "TASK_RUNNING", source: "SOURCE_EXECUTOR", message: "again" },
    ]);
    for (let i = 0; i < STATUSES_MAX; i++) {
      cluster.status(id, "t1", "TASK_KILLING");
      cluster.status(id, "t1", "TASK_RUNNING");
    }
    expect(cluster.task(id, "t1").statuses).toHaveLength(STATUSES_MAX);
  });

  it("is not acknowledged by another uuid", () => {
    const { cluster, id } = running();
    cluster.status(id, "t1", "TASK_FINISHED");
    expect(cluster.acknowledge(id, "t1", "ff")).toEqual([]);
    expect(cluster.framework(id).tasks.size).toBe(1);
  });

  it("that is acknowledged while the agent is disconnected is acknowledged when the agent retries it", () => {
    const { cluster, id, agentId } = running();
    const { uuid } = cluster.status(id, "t1", "TASK_FINISHED");
    cluster.disconnectAgent(agentId);
    expect(cluster.acknowledge(id, "t1", uuid)).toEqual([]);
    cluster.register(undefined, [[id, "t1", "TASK_FINISHED"]], agentId);
    const effects = cluster.update(id, "t1", statusOf("TASK_FINISHED", uuid, 1), "TASK_FINISHED", agentId);
    expect(agentMessages(effects)).toMatchObject([{ kind: "acknowledge", uuid }]);
  });
});

it("the oldest completed tasks are evicted", () => {
  const { cluster, id, agentId } = running();
  for (let i = 0; i <= COMPLETED_TASKS_MAX; i++) {
    cluster.accept([cluster.offer()], [taskSpec(`n${i}`, agentId)]);
    cluster.acknowledge(id, `n${i}`, cluster.status(id, `n${i}`, "TASK_FINISHED").uuid);
  }
  const { completedTasks } = cluster.framework(id);
  expect(completedTasks).toHaveLength(COMPLETED_TASKS_MAX);
  expect(completedTasks[0]?.id).toBe("n1");
});

describe("KILL", () => {
  it("goes to the agent with its policy", () => {
    const { cluster, id, agentId } = running();
    const policy = { grace_period: { nanoseconds: 5n } };
    const effects = cluster.do({ kind: "kill", frameworkId: id, taskId: asId("t1"), agentId, policy });
    expect(agentMessages(effects)).toEqual([{ kind: "kill", frameworkId: id, taskId: "t1", policy }]);
  });

  it("with another agent's id is dropped", () => {
    const { cluster, id } = running();
    expect(cluster.kill(id, "t1", asId("other"))).toEqual([]);
    expect(cluster.task(id, "t1").kill).toBeNull();
  });

  it("of a terminal task is dropped", () => {
    const { cluster, id } = running();
    cluster.status(id, "t1", "TASK_FAILED");
    expect(cluster.kill(id, "t1")).toEqual([]);
  });

  it("of an unknown task triggers reconciliation (kill-unknown-task, kill-unknown-task-no-agent)", () => {
    const { cluster, id, agentId } = running();
    expect(statusFields(cluster.kill(id, "t-never", agentId))).toEqual([
      {
        task_id: { value: "t-never" },
        state: "TASK_GONE",
        message: "Reconciliation: Task is unknown to the agent",
        source: "SOURCE_MASTER",
        reason: "REASON_RECONCILIATION",
        agent_id: { value: agentId },
        timestamp: cluster.now / 1_000,
      },
    ]);
    expect(statusFields(cluster.kill(id, "t-never"))).toMatchObject([
      { state: "TASK_UNKNOWN", message: "Reconciliation: Task is unknown" },
    ]);
  });

  it("is retained while the agent is disconnected and resent when it reregisters", () => {
    const { cluster, id, agentId } = running();
    cluster.status(id, "t1", "TASK_RUNNING");
    cluster.disconnectAgent(agentId);
    expect(agentMessages(cluster.kill(id, "t1"))).toEqual([]);
    const { effects } = cluster.register(undefined, [[id, "t1", "TASK_RUNNING"]], agentId);
    expect(agentMessages(effects)).toMatchObject([{ kind: "kill", taskId: "t1" }]);
  });

  it("before delivery gives TASK_KILLED, and the task is not sent again", () => {
    const { cluster, id, agentId } = running();
    cluster.disconnectAgent(agentId);
    cluster.kill(id, "t1");
    const { effects } = cluster.register(undefined, [], agentId);
    expect(agentMessages(effects)).toEqual([]);
    expect(statusFields(effects)).toMatchObject([
      { state: "TASK_KILLED", reason: "REASON_TASK_KILLED_DURING_LAUNCH", source: "SOURCE_MASTER" },
    ]);
    expect(cluster.framework(id).tasks.size).toBe(0);
  });

  it("of an unreachable task reports TASK_UNREACHABLE and is delivered if the task returns", () => {
    const { cluster, id, agentId } = running();
    cluster.status(id, "t1", "TASK_RUNNING");
    cluster.disconnectAgent(agentId);
    cluster.wait(75_000);
    cluster.do({ kind: "expire" });
    expect(sentStates(cluster.kill(id, "t1"))).toEqual(["TASK_UNREACHABLE"]);
    const { effects } = cluster.register(undefined, [[id, "t1", "TASK_RUNNING"]], agentId);
    expect(agentMessages(effects)).toMatchObject([{ kind: "kill", taskId: "t1" }]);
  });
});

describe("reconciliation", () => {
  it("explicit responds for each task as recorded (reconcile-explicit)", () => {
    const { cluster, id, agentId } = running();
    cluster.status(id, "t1", "TASK_RUNNING", "TASK_RUNNING", undefined, {
      healthy: true,
      container_status: { executor_pid: 7 },
      data: new Uint8Array([1]),
      message: "mine",
    });
    const tasks = [
      { taskId: asId<never>("t1"), agentId },
      { taskId: asId<never>("t-unknown"), agentId: null },
      { taskId: asId<never>("t-unknown-2"), agentId },
      { taskId: asId<never>("t-unknown-3"), agentId: asId<never>("no-such-agent") },
    ];
    const effects = cluster.do({ kind: "reconcile", frameworkId: id, tasks });
    const statuses = statusFields(effects);
    const common = {
      source: "SOURCE_MASTER",
      reason: "REASON_RECONCILIATION",
      timestamp: cluster.now / 1_000,
    };
    expect(statuses).toEqual([
      {
        ...common,
        task_id: { value: "t1" },
        state: "TASK_RUNNING",
        message: "Reconciliation: Latest task state",
        agent_id: { value: agentId },
      },
      {
        ...common,
        task_id: { value: "t-unknown" },
        state: "TASK_UNKNOWN",
        message: "Reconciliation: Task is unknown",
      },
      {
        ...common,
        task_id: { value: "t-unknown-2" },
        state: "TASK_GONE",
        message: "Reconciliation: Task is unknown to the agent",
        agent_id: { value: agentId },
      },
      {
        ...common,
        task_id: { value: "t-unknown-3" },
        state: "TASK_UNKNOWN",
        message: "Reconciliation: Task is unknown",
        agent_id: { value: "no-such-agent" },
      },
    ]);
  });

  it("carries no uuid and changes nothing", () => {
    const { cluster, id } = running();
    const before = cluster.log.length;
    const [event] = frameworkEvents(cluster.do({ kind: "reconcile", frameworkId: id, tasks: [] }));
    expect(event).toMatchObject({ kind: "update", status: { uuid: null, state: "TASK_STAGING" } });
    expect(cluster.log.length).toBe(before);
  });

  it("implicit includes unacknowledged terminal tasks, but not completed, rejected or unreachable ones", () => {
    const { cluster, id, agentId } = running();
    cluster.accept([cluster.offer()], [taskSpec("bad", agentId, { cpus: 99 }), taskSpec("t2", agentId)]);
    cluster.status(id, "t1", "TASK_FINISHED");
    cluster.acknowledge(id, "t2", cluster.status(id, "t2", "TASK_FAILED").uuid);
    const reconcileAll = () => statusFields(cluster.do({ kind: "reconcile", frameworkId: id, tasks: [] }));
    expect(reconcileAll()).toMatchObject([{ task_id: { value: "t1" }, state: "TASK_FINISHED" }]);
    cluster.accept([cluster.offer()], [taskSpec("t3", agentId)]);
    cluster.disconnectAgent(agentId);
    cluster.wait(75_000);
    cluster.do({ kind: "expire" });
    expect(reconcileAll()).toMatchObject([{ task_id: { value: "t1" } }]);
  });

  it("of a task on an unreachable agent includes the unreachable time", () => {
    const { cluster, id, agentId } = running();
    cluster.disconnectAgent(agentId);
    cluster.wait(75_000);
    cluster.do({ kind: "expire" });
    const since = cluster.now;
    cluster.wait(5_000);
    for (const [taskId, on] of [
      ["t1", null],
      ["stray", agentId],
    ] as const) {
      const tasks = [{ taskId: asId<never>(taskId), agentId: on }];
      expect(statusFields(cluster.do({ kind: "reconcile", frameworkId: id, tasks }))).toMatchObject([
        {
          state: "TASK_UNREACHABLE",
          agent_id: { value: agentId },
          unreachable_time: { nanoseconds: BigInt(since) * 1_000_000n },
        },
      ]);
    }
  });

  it("of unknown tasks is TASK_LOST for frameworks that are not partition-aware", () => {
    const { cluster, id, agentId } = running(["MULTI_ROLE"]);
    const tasks = [
      { taskId: asId<never>("a"), agentId: null },
      { taskId: asId<never>("b"), agentId },
    ];
    expect(sentStates(cluster.do({ kind: "reconcile", frameworkId: id, tasks }))).toEqual([
      "TASK_LOST",
      "TASK_LOST",
    ]);
  });
});

describe("messages", () => {
  const data = new Uint8Array([9]);

  it("reach their receiver, and are dropped if it is disconnected", () => {
    const { cluster, id, agentId } = running();
    const executorId = asId<never>("e1");
    const down = { kind: "message-executor", frameworkId: id, agentId, executorId, data } as const;
    const up = { kind: "message-framework", frameworkId: id, agentId, executorId, data } as const;
    const stop = { kind: "shutdown-executor", frameworkId: id, agentId, executorId } as const;
    expect(agentMessages(cluster.do(down))).toEqual([
      { kind: "framework-message", frameworkId: id, executorId, data },
    ]);
    expect(agentMessages(cluster.do(stop))).toEqual([
      { kind: "shutdown-executor", frameworkId: id, executorId },
    ]);
    expect(frameworkEvents(cluster.do(up))).toEqual([{ kind: "message", agentId, executorId, data }]);
    cluster.disconnectAgent(agentId);
    expect([...cluster.do(down), ...cluster.do(stop)]).toEqual([]);
    cluster.disconnectFramework(id);
    expect(cluster.do(up)).toEqual([]);
  });
});

it("the exit of an unknown executor is ignored", () => {
  const { cluster, id, agentId } = running();
  const { executorId } = customExecutor("none");
  expect(
    cluster.do({ kind: "executor-exited", frameworkId: id, agentId, executorId, waitStatus: 0 }),
  ).toEqual([]);
});
