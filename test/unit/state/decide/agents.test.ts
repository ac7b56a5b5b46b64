// Agent registration, disconnection, reregistration and removal, and the events that frameworks receive.

import { describe, expect, it } from "vitest";
import { encodeProtobuf } from "../../../../src/contract/codec/codec.ts";
import { messageTypes } from "../../../../src/contract/message-types.ts";
import { namedVolume } from "../../../../src/contract/named-volumes.ts";
import { mountsSharedStorage } from "../../../../src/kernel/declarations/shared-storage.ts";
import { toEncodedMessage } from "../../../../src/kernel/encoded-message.ts";
import { asId, type FrameworkId } from "../../../../src/kernel/ids.ts";
import { UNREACHABLE_AGENT_MS_MAX } from "../../../../src/state/limits.ts";
import type { FrameworkCapability, TaskStateName } from "../../../../src/state/model.ts";
import {
  agentMessages,
  agentSpec,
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
  const id = cluster.subscribe({ capabilities, failoverTimeoutMs: 1e9 });
  const agentId = cluster.agent();
  cluster.launch("t1");
  cluster.acknowledge(id, "t1", cluster.status(id, "t1", "TASK_RUNNING").uuid);
  return { cluster, id, agentId };
}

function unreachable(capabilities?: readonly FrameworkCapability[]) {
  const { cluster, id, agentId } = running(capabilities);
  cluster.disconnectAgent(agentId);
  cluster.wait(75_000);
  return { cluster, id, agentId, effects: cluster.do({ kind: "expire" }) };
}

type Reported = [FrameworkId, string, TaskStateName];

describe("an agent that registers", () => {
  it("receives a Mesos-style id on its connection", () => {
    const cluster = new Cluster();
    const { agentId, effects } = cluster.register();
    expect(agentId).toBe("c-S0");
    expect(effects).toEqual([
      { to: "connection", connectionId: "connection-1", message: { kind: "registered", agentId } },
      { to: "operators", event: { kind: "agent-added", agentId } },
    ]);
    expect(cluster.register().agentId).toBe("c-S1");
  });

  it("is accepted with an unknown id and instructed to kill unknown tasks", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    const { agentId, effects } = cluster.register(
      undefined,
      [
        [id, "t9", "TASK_RUNNING"],
        [asId("gone"), "t8", "TASK_RUNNING"],
        [id, "t7", "TASK_FINISHED"],
      ],
      asId("stranger"),
      [[id, "e1"]],
    );
    expect(agentId).toBe("stranger");
    expect(agentMessages(effects)).toEqual([
      { kind: "shutdown-framework", frameworkId: "gone" },
      { kind: "shutdown-executor", frameworkId: id, executorId: "e1" },
      { kind: "kill", frameworkId: id, taskId: "t9", policy: null },
    ]);
  });

  it("twice has its older connection closed, and that close is ignored", () => {
    const { cluster, id, agentId } = running();
    const { effects } = cluster.register(undefined, [[id, "t1", "TASK_RUNNING"]], agentId);
    expect(effects.slice(0, 2)).toMatchObject([
      { to: "connection", connectionId: "connection-1", message: { kind: "replaced" } },
      { to: "connection", connectionId: "connection-2", message: { kind: "registered" } },
    ]);
    cluster.do({ kind: "disconnect-agent", agentId, connectionId: "connection-1" });
    expect(cluster.state.agents.get(agentId)?.connection.kind).toBe("connected");
  });

  it("may have more resources than before, but not less than its tasks use", () => {
    const { cluster, id, agentId } = running();
    cluster.register(scalars({ cpus: 3, mem: 4096 }), [[id, "t1", "TASK_RUNNING"]], agentId);
    expect(cluster.offer().resources).toEqual(scalars({ cpus: 2.9, mem: 4064 }));
    const { decision } = cluster.try({
      kind: "register-agent",
      agentId,
      spec: agentSpec(scalars({ cpus: 0.05, mem: 4096 })),
      connectionId: "x",
      tasks: [],
      executors: [],
    });
    expect(decision).toMatchObject({ rejection: { code: "agent-refused" } });
  });
});

describe("an agent of another cluster", () => {
  const register = (cluster: Cluster, state: TaskStateName) =>
    cluster.try({
      kind: "register-agent",
      agentId: asId("other-cluster-S3"),
      spec: agentSpec(scalars({ cpus: 4, mem: 4096 })),
      connectionId: "x",
      tasks: [{ frameworkId: asId("other-cluster-0001"), taskId: asId("t"), state }],
      executors: [],
    }).decision;

  it("is rejected while it runs tasks that would be killed", () => {
    expect(register(new Cluster(), "TASK_RUNNING")).toMatchObject({
      rejection: { code: "agent-not-admitted", message: expect.stringContaining("another cluster") },
    });
  });

  it("is admitted once its tasks have terminated", () => {
    expect(register(new Cluster(), "TASK_FAILED")).not.toHaveProperty("rejection");
  });
});

describe("an agent that reregisters in time", () => {
  it("has its filters cleared only if its attributes changed", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    const { agentId } = cluster.register();
    cluster.decline(id, [cluster.offer().id], 1e9);
    cluster.register(undefined, [], agentId);
    expect(cluster.allocate()).toEqual([]);
    cluster.register(undefined, [], agentId, [], null, "r1");
    expect(cluster.allocate()).toHaveLength(1);
  });

  it("is resent the tasks that it never received", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    const agentId = cluster.agent();
    cluster.launch("t1", "t2");
    cluster.disconnectAgent(agentId);
    const { effects } = cluster.register(undefined, [[id, "t2", "TASK_STAGING"]], agentId);
    expect(agentMessages(effects)).toMatchObject([{ kind: "run", frameworkId: id, task: { name: "t1" } }]);
    expect(frameworkEvents(effects)).toEqual([]);
  });

  it.each([
    [["MULTI_ROLE", "PARTITION_AWARE"], "TASK_GONE"],
    [["MULTI_ROLE"], "TASK_LOST"],
  ] as const)("without a running task: frameworks with %j receive %s", (capabilities, state) => {
    const { cluster, id, agentId } = running(capabilities);
    cluster.disconnectAgent(agentId);
    const { effects } = cluster.register(undefined, [], agentId);
    expect(statusFields(effects)).toMatchObject([
      { state, source: "SOURCE_MASTER", task_id: { value: "t1" } },
    ]);
    expect(cluster.framework(id).completedTasks).toMatchObject([{ id: "t1", holdsResources: false }]);
  });

  it("without a task whose terminal status was already sent: the task is unchanged", () => {
    const { cluster, id, agentId } = running();
    const { uuid } = cluster.status(id, "t1", "TASK_FINISHED");
    cluster.disconnectAgent(agentId);
    expect(frameworkEvents(cluster.register(undefined, [], agentId).effects)).toEqual([]);
    cluster.acknowledge(id, "t1", uuid);
    expect(cluster.framework(id).completedTasks).toMatchObject([{ state: "TASK_FINISHED" }]);
  });

  it("without an executor: the executor's resources are freed immediately", () => {
    const { cluster, id, agentId } = running();
    const executor = customExecutor("e1", 0.5);
    cluster.accept([cluster.offer()], [taskSpec("t2", agentId, { executor })]);
    cluster.acknowledge(id, "t2", cluster.status(id, "t2", "TASK_FINISHED").uuid);
    cluster.disconnectAgent(agentId);
    const { effects } = cluster.register(undefined, [[id, "t1", "TASK_RUNNING"]], agentId, []);
    expect(frameworkEvents(effects)).toEqual([]);
    expect(cluster.offer().resources).toEqual(scalars({ cpus: 1.9, mem: 4064 }));
  });

  it("retains the executor of a resent task", () => {
    const { cluster, id, agentId } = running();
    const executor = customExecutor("e1", 0.5);
    cluster.accept([cluster.offer()], [taskSpec("t2", agentId, { executor })]);
    cluster.disconnectAgent(agentId);
    const { effects } = cluster.register(undefined, [[id, "t1", "TASK_RUNNING"]], agentId);
    expect(agentMessages(effects)).toMatchObject([{ kind: "run" }]);
    expect(cluster.framework(id).executors.get(agentId)?.size).toBe(1);
  });
});

describe("an agent that disconnects", () => {
  it("has its offers rescinded and gets no new ones; its tasks keep running, even without checkpointing", () => {
    const { cluster, id, agentId } = running();
    const offer = cluster.offer();
    const effects = cluster.disconnectAgent(agentId);
    expect(frameworkEvents(effects)).toEqual([{ kind: "rescind", offerId: offer.id }]);
    expect(cluster.allocate()).toEqual([]);
    expect(cluster.task(id, "t1")).toMatchObject({ state: "TASK_RUNNING", holdsResources: true });
  });
});

describe("an agent that stays disconnected", () => {
  it.each([
    [["MULTI_ROLE", "PARTITION_AWARE"], "TASK_UNREACHABLE"],
    [["MULTI_ROLE"], "TASK_LOST"],
  ] as const)("becomes unreachable: frameworks with %j receive %s, then FAILURE", (capabilities, state) => {
    const { cluster, id, agentId, effects } = unreachable(capabilities);
    expect(frameworkEvents(effects, id)).toMatchObject([
      {
        kind: "update",
        status: {
          uuid: null,
          wire: {
            state,
            source: "SOURCE_MASTER",
            reason: "REASON_AGENT_REMOVED",
            unreachable_time: { nanoseconds: BigInt(cluster.now) * 1_000_000n },
          },
        },
      },
      { kind: "failure", agentId, executorId: null, waitStatus: null },
    ]);
    expect(cluster.task(id, "t1").holdsResources).toBe(false);
  });

  it("is reported to every connected framework", () => {
    const { cluster, agentId } = running();
    const other = cluster.subscribe();
    cluster.disconnectAgent(agentId);
    cluster.wait(75_000);
    expect(frameworkEvents(cluster.do({ kind: "expire" }), other)).toEqual([
      { kind: "failure", agentId, executorId: null, waitStatus: null },
    ]);
  });

  it("does not count as unreachable before its deadline", () => {
    const { cluster, agentId } = running();
    cluster.disconnectAgent(agentId);
    cluster.wait(74_999);
    cluster.do({ kind: "expire" });
    expect(cluster.state.agents.get(agentId)?.connection.kind).toBe("disconnected");
  });

  it("is eventually removed with its tasks", () => {
    const { cluster, id, agentId } = unreachable();
    cluster.wait(UNREACHABLE_AGENT_MS_MAX);
    expect(frameworkEvents(cluster.do({ kind: "expire" }))).toEqual([]);
    expect(cluster.state.agents.has(agentId)).toBe(false);
    expect(cluster.framework(id).completedTasks).toMatchObject([{ id: "t1", state: "TASK_UNREACHABLE" }]);
  });

  it.each([
    ["stays known while a task may write to NFS", { type: "nfs", device: "nas:/db" }, true],
    ["is removed despite a tmpfs", { type: "tmpfs", device: "tmpfs" }, false],
  ] as const)("%s", (_, driverOptions, isKept) => {
    const { cluster, id, agentId } = unreachable();
    const volumes = [namedVolume({ name: "data", containerPath: "/data", driverOptions })];
    const info = {
      name: "db",
      task_id: { value: "t1" },
      agent_id: { value: agentId },
      container: { type: "MESOS", volumes },
    } as const;
    expect(mountsSharedStorage(info)).toBe(isKept);
    Object.assign(cluster.task(id, "t1"), {
      wire: toEncodedMessage(encodeProtobuf(messageTypes.TaskInfo, info)),
    });
    cluster.wait(10 * UNREACHABLE_AGENT_MS_MAX);
    cluster.do({ kind: "expire" });
    expect(cluster.state.agents.has(agentId)).toBe(isKept);
  });

  it("stays known while it has a container with a persistent layer, until that is killed", () => {
    const { cluster, id, agentId } = unreachable();
    const docker = { image: "db", parameters: [{ key: "tepui-layer", value: "l1" }] };
    const info = {
      name: "db",
      task_id: { value: "t1" },
      agent_id: { value: agentId },
      container: { type: "DOCKER", docker },
    } as const;
    Object.assign(cluster.task(id, "t1"), {
      wire: toEncodedMessage(encodeProtobuf(messageTypes.TaskInfo, info)),
    });
    cluster.wait(10 * UNREACHABLE_AGENT_MS_MAX);
    cluster.do({ kind: "expire" });
    expect(cluster.state.agents.has(agentId)).toBe(true);
    cluster.do({ kind: "kill", frameworkId: id, taskId: asId("t1"), agentId, policy: null });
    cluster.do({ kind: "expire" });
    expect(cluster.state.agents.has(agentId)).toBe(false);
  });

  it("cannot report statuses until it has registered again", () => {
    const { cluster, id, agentId } = unreachable();
    const update = { kind: "update-status", agentId, frameworkId: id, taskId: asId<never>("t1") } as const;
    const status = statusOf("TASK_FINISHED", "aa", 1);
    expect(cluster.try({ ...update, status, latestState: status.state }).decision.kind).toBe("rejected");
  });
});

describe("an unreachable agent that reregisters", () => {
  it.each([[["MULTI_ROLE", "PARTITION_AWARE"]], [["MULTI_ROLE"]]] as const)(
    "recovers its tasks for frameworks with %j, and they hold resources again",
    (capabilities) => {
      const { cluster, id, agentId } = unreachable(capabilities);
      const { effects } = cluster.register(undefined, [[id, "t1", "TASK_RUNNING"]], agentId);
      expect(statusFields(effects)).toMatchObject([
        { state: "TASK_RUNNING", reason: "REASON_AGENT_REREGISTERED", source: "SOURCE_MASTER" },
      ]);
      expect(cluster.task(id, "t1")).toMatchObject({ state: "TASK_RUNNING", holdsResources: true });
      expect(cluster.offer().resources).toEqual(scalars({ cpus: 1.9, mem: 4064 }));
    },
  );

  it("delivers the remaining updates of a finished task", () => {
    const { cluster, id, agentId } = unreachable();
    const { effects } = cluster.register(undefined, [[id, "t1", "TASK_FINISHED"]], agentId);
    expect(sentStates(effects)).toEqual(["TASK_FINISHED"]);
    expect(cluster.task(id, "t1").holdsResources).toBe(false);
    cluster.acknowledge(id, "t1", cluster.status(id, "t1", "TASK_FINISHED").uuid);
    expect(cluster.framework(id).tasks.size).toBe(0);
  });

  it("cannot revive a task that it reported terminal if the resources were reallocated", () => {
    const { cluster, id, agentId } = running();
    cluster.accept([cluster.offer()], [taskSpec("t2", agentId, { cpus: 1.5 })]);
    cluster.status(id, "t2", "TASK_FAILED");
    cluster.status(id, "t2", "TASK_RUNNING");
    cluster.accept([cluster.offer()], [taskSpec("t3", agentId, { cpus: 1 })]);
    cluster.disconnectAgent(agentId);
    cluster.wait(75_000);
    cluster.do({ kind: "expire" });
    const tasks = ["t1", "t3", "t2"].map((each): Reported => [id, each, "TASK_RUNNING"]);
    const { effects } = cluster.register(undefined, tasks, agentId);
    expect(sentStates(effects)).toEqual(["TASK_RUNNING", "TASK_RUNNING", "TASK_GONE"]);
    expect([...cluster.framework(id).tasks.keys()].toSorted()).toEqual(["t1", "t2"]);
    expect(agentMessages(effects)).toContainEqual({
      kind: "kill",
      frameworkId: id,
      taskId: "t3",
      policy: null,
    });
  });

  it("may have grown, although tasks terminated and their resources were reallocated", () => {
    const { cluster, id, agentId } = running();
    cluster.accept([cluster.offer()], [taskSpec("t2", agentId, { cpus: 1.5 })]);
    cluster.status(id, "t2", "TASK_RUNNING", "TASK_FINISHED");
    cluster.accept([cluster.offer()], [taskSpec("t3", agentId, { cpus: 1.5 })]);
    cluster.disconnectAgent(agentId);
    cluster.wait(75_000);
    cluster.do({ kind: "expire" });
    const tasks: Reported[] = [
      [id, "t1", "TASK_RUNNING"],
      [id, "t2", "TASK_FINISHED"],
      [id, "t3", "TASK_RUNNING"],
    ];
    const { effects } = cluster.register(scalars({ cpus: 2.5, mem: 4096 }), tasks, agentId);
    expect(sentStates(effects)).toEqual(["TASK_RUNNING", "TASK_FINISHED", "TASK_RUNNING"]);
  });

  it("without a task: the task completes with TASK_GONE", () => {
    const { cluster, id, agentId } = unreachable();
    expect(sentStates(cluster.register(undefined, [], agentId).effects)).toEqual(["TASK_GONE"]);
    expect(cluster.framework(id).unreachableTasks.size).toBe(0);
  });

  it("recovers its executors, which hold resources again", () => {
    const { cluster, id, agentId } = running();
    const executor = customExecutor("e1", 0.5);
    cluster.accept([cluster.offer()], [taskSpec("t2", agentId, { executor })]);
    cluster.status(id, "t2", "TASK_RUNNING");
    cluster.disconnectAgent(agentId);
    cluster.wait(75_000);
    cluster.do({ kind: "expire" });
    cluster.register(
      undefined,
      [
        [id, "t1", "TASK_RUNNING"],
        [id, "t2", "TASK_RUNNING"],
      ],
      agentId,
      [[id, "e1"]],
    );
    expect(cluster.offer().resources).toEqual(scalars({ cpus: 1.3, mem: 4032 }));
  });
});

describe("an agent that unregisters (stream-agent-unregisters)", () => {
  it("loses its tasks, even for partition-aware frameworks: UPDATE, RESCIND, FAILURE", () => {
    const { cluster, agentId } = running();
    const offer = cluster.offer();
    const effects = cluster.do({ kind: "unregister-agent", agentId });
    expect(frameworkEvents(effects)).toMatchObject([
      {
        kind: "update",
        status: {
          wire: {
            task_id: { value: "t1" },
            state: "TASK_LOST",
            message: "Agent host removed: the agent unregistered",
            source: "SOURCE_MASTER",
            reason: "REASON_AGENT_REMOVED",
            agent_id: { value: agentId },
          },
        },
      },
      { kind: "rescind", offerId: offer.id },
      { kind: "failure", agentId, executorId: null },
    ]);
  });

  it("cannot register with its id again, and its tasks are unknown", () => {
    const { cluster, id, agentId } = running();
    cluster.do({ kind: "unregister-agent", agentId });
    const again = {
      kind: "register-agent",
      agentId,
      spec: agentSpec(),
      connectionId: "x",
      tasks: [],
      executors: [],
    } as const;
    expect(cluster.try(again).decision).toMatchObject({ rejection: { code: "agent-gone" } });
    const tasks = [{ taskId: asId<never>("t1"), agentId }];
    expect(sentStates(cluster.do({ kind: "reconcile", frameworkId: id, tasks }))).toEqual(["TASK_UNKNOWN"]);
  });
});
