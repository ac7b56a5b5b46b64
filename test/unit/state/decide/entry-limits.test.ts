// Every decision fits in one log entry regardless of cluster size. The remaining work follows in later entries.
// Guards: nothing.
import { expect, test } from "vitest";
import {
  type AgentId,
  asId,
  asMillis,
  asTerm,
  asWallMillis,
  type FrameworkId,
  type TaskId,
} from "../../../../src/kernel/ids.ts";
import { encodeEntry } from "../../../../src/state/codec.ts";
import type { AgentMessage, Effect } from "../../../../src/state/effects.ts";
import type { Event } from "../../../../src/state/events.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import {
  EXPIRY_EVENTS_MAX,
  RECONCILED_AT_ONCE_MAX,
  TASKS_AT_ONCE_MAX,
  UNREACHABLE_AGENT_MS_MAX,
} from "../../../../src/state/limits.ts";
import type { Opaque } from "../../../../src/state/model.ts";
import {
  agentSpec,
  Cluster,
  customExecutor,
  scalars,
  settings,
  statusOf,
  taskSpec,
} from "../support/cluster.ts";

const ENTRY_BYTES_MAX = 8 * 1024 * 1024;

function packedBytes(events: readonly Event[]): number {
  return encodeEntry({ time: asMillis(0), wall: asWallMillis(0), events }, FORMAT_VERSION).length;
}

test("agents with many tasks become unreachable in several commands", () => {
  const cluster = new Cluster();
  const frameworkId = cluster.subscribe({ failoverTimeoutMs: 1e9 });
  const agents = [1, 2, 3].map(() => cluster.agent(scalars({ cpus: 1_000, mem: 1e6 })));
  const perAgent = EXPIRY_EVENTS_MAX / 2 + 1;
  for (const offer of cluster.allocate()) {
    const ids = Array.from({ length: perAgent }, (_, i) => `${offer.agentId}-${i}`);
    cluster.accept(
      [offer],
      ids.map((id) => taskSpec(id, offer.agentId)),
    );
  }
  for (const agentId of agents) cluster.disconnectAgent(agentId);
  cluster.wait(settings.agentReconnectMs);
  const counts: number[] = [];
  for (;;) {
    const { events } = cluster.try({ kind: "expire" });
    if (events.length === 0) break;
    expect(packedBytes(events)).toBeLessThan(ENTRY_BYTES_MAX);
    counts.push(events.length);
  }
  expect(counts).toEqual([EXPIRY_EVENTS_MAX, 3 * (perAgent + 1) - EXPIRY_EVENTS_MAX]);
  expect(cluster.framework(frameworkId).unreachableTasks.size).toBe(3 * perAgent);
});

/** A timed-out agent with more tasks than one command can mark unreachable. */
function timedOutAgent(tasks: number) {
  const cluster = new Cluster();
  const frameworkId = cluster.subscribe({ capabilities: ["PARTITION_AWARE"], failoverTimeoutMs: 1e9 });
  const agentId = cluster.agent(scalars({ cpus: 10_000, mem: 1e7 }));
  const [offer] = cluster.allocate();
  if (offer === undefined) throw new Error("expected an offer");
  const ids = Array.from({ length: tasks }, (_, i) => `t${i}`);
  cluster.accept(
    [offer],
    ids.map((id) => taskSpec(id, agentId)),
  );
  cluster.disconnectAgent(agentId);
  cluster.wait(settings.agentReconnectMs);
  cluster.do({ kind: "expire" });
  return { cluster, frameworkId, agentId, ids };
}

test("an agent with too many tasks for one command becomes unreachable after its last task", () => {
  const { cluster, frameworkId, agentId } = timedOutAgent(EXPIRY_EVENTS_MAX + 10);
  const { connection } = cluster.state.agents.get(agentId) ?? {};
  expect(connection?.kind).toBe("disconnected");
  expect(cluster.framework(frameworkId).tasks.size).toBe(10);
  const sent = cluster.do({ kind: "reconcile", frameworkId, tasks: [{ taskId: asId("t0"), agentId: null }] });
  expect(sent).toMatchObject([{ event: { status: { state: "TASK_UNREACHABLE" } } }]);
  expect(cluster.try({ kind: "expire" }).events.at(-1)).toMatchObject({ kind: "AgentUnreachable", agentId });
  expect(cluster.framework(frameworkId).unreachableTasks.size).toBe(EXPIRY_EVENTS_MAX + 10);
});

test("a large reconciliation is split into parts that skip tasks removed in the meantime", () => {
  const cluster = new Cluster();
  const frameworkId = cluster.subscribe({ failoverTimeoutMs: 1e9 });
  const agentId = cluster.agent(scalars({ cpus: 10_000, mem: 1e7 }));
  const tasks = Array.from({ length: RECONCILED_AT_ONCE_MAX + 5 }, (_, i) => taskSpec(`t${i}`, agentId));
  cluster.accept(cluster.allocate(), tasks);
  const everything = { kind: "reconcile", frameworkId, tasks: [] } as const;
  expect(cluster.do(everything)).toHaveLength(tasks.length);
  const first = cluster.runEntry(everything);
  expect(first.effects).toHaveLength(RECONCILED_AT_ONCE_MAX);
  if (first.next === undefined) throw new Error("expected a follow-up command");
  cluster.disconnectAgent(agentId);
  cluster.wait(settings.agentReconnectMs);
  cluster.do({ kind: "expire" });
  expect(cluster.try(first.next).effects).toEqual([]);
  const named = tasks.map(({ taskId }) => ({ taskId, agentId: null }));
  expect(cluster.do({ kind: "reconcile", frameworkId, tasks: named })).toHaveLength(tasks.length);
});

test("an agent that reregisters while its tasks are being marked unreachable recovers them all", () => {
  const { cluster, frameworkId, agentId, ids } = timedOutAgent(EXPIRY_EVENTS_MAX + 10);
  cluster.register(
    scalars({ cpus: 10_000, mem: 1e7 }),
    ids.map((id) => [frameworkId, id, "TASK_RUNNING"]),
    agentId,
  );
  expect(cluster.framework(frameworkId).unreachableTasks.size).toBe(0);
  expect(cluster.framework(frameworkId).tasks.size).toBe(ids.length);
  expect(cluster.try({ kind: "expire" }).events).toEqual([]);
});

test("the resources of partly unreachable tasks cannot be reserved before their agent returns", () => {
  const { cluster, frameworkId, agentId, ids } = timedOutAgent(EXPIRY_EVENTS_MAX + 10);
  const resources = scalars({ cpus: 10_000, mem: 1e7 });
  const meta = JSON.stringify({ name: "", type: "SCALAR", reservations: [{ type: "DYNAMIC", role: "dev" }] });
  const reserve = (cpus: number) => {
    const operation = {
      kind: "convert",
      type: "RESERVE",
      operationId: null,
      resources: scalars({ cpus }).map((each) => ({ ...each, meta })),
      source: null,
      invalid: null,
    } as const;
    return cluster.try({ kind: "operate", agentId, operation }).decision;
  };
  const tasks = ids.length;
  const used = Math.ceil(tasks * 0.1);
  expect(reserve(10_000 - used + 1)).toMatchObject({ kind: "rejected" });
  expect(reserve(10_000 - used)).toMatchObject({ kind: "accepted" });
  cluster.register(
    resources,
    ids.map((id) => [frameworkId, id, "TASK_RUNNING"]),
    agentId,
  );
  expect(cluster.framework(frameworkId).tasks.size).toBe(tasks);
});

test("offers with large resource descriptions are spread over several cycles", () => {
  const cluster = new Cluster();
  cluster.subscribe();
  const ranges = Array.from({ length: 2_000 }, (_, i) => ({ begin: 2 * i, end: 2 * i }));
  const wide = [
    ...scalars({ cpus: 1, mem: 32 }),
    { name: "ports", meta: "", value: { kind: "ranges", ranges } as const },
  ];
  const agents = 200;
  for (let i = 0; i < agents; i++) cluster.agent(wide);
  let offered = 0;
  while (offered < agents) {
    const { events } = cluster.try({ kind: "allocate" });
    expect(packedBytes(events)).toBeLessThan(ENTRY_BYTES_MAX);
    const before = offered;
    offered = cluster.state.offers.size;
    expect(offered).toBeGreaterThan(before);
  }
  expect(offered).toBe(agents);
});

/** A framework with many tasks on one agent and some unreachable tasks on another. */
function clusterWithManyTasks(tasks: number, overrides: Parameters<Cluster["subscribe"]>[0] = {}) {
  const cluster = new Cluster();
  const frameworkId = cluster.subscribe(overrides);
  const agents = [1, 2].map(() => cluster.agent(scalars({ cpus: 10_000, mem: 1e7 })));
  for (const [i, offer] of cluster.allocate().entries()) {
    const ids = Array.from({ length: i === 0 ? tasks : 10 }, (_, n) => `t${i}-${n}`);
    cluster.accept(
      [offer],
      ids.map((id) => taskSpec(id, offer.agentId)),
    );
  }
  const [agentId, lost] = agents;
  if (agentId === undefined || lost === undefined) throw new Error("expected two agents");
  return { cluster, frameworkId, agentId, lost };
}

function countBoundedEntries(cluster: Cluster, from: number): number {
  const entries = cluster.log.slice(from);
  for (const { events } of entries) expect(events.length).toBeLessThanOrEqual(TASKS_AT_ONCE_MAX + 3);
  return entries.length;
}

test("a framework with very many tasks is torn down in several entries, the last of which removes it", () => {
  for (const cause of ["teardown", "failover-timeout"] as const) {
    const { cluster, frameworkId, lost } = clusterWithManyTasks(2 * TASKS_AT_ONCE_MAX + 5, {
      failoverTimeoutMs: 1e6,
    });
    cluster.disconnectAgent(lost);
    cluster.wait(settings.agentReconnectMs);
    cluster.do({ kind: "expire" });
    const { completedTasks } = cluster.framework(frameworkId);
    expect(cluster.framework(frameworkId).unreachableTasks.size).toBe(10);
    const from = cluster.log.length;
    if (cause === "failover-timeout") {
      cluster.disconnectFramework(frameworkId);
      cluster.wait(1e6);
    }
    const { effects, events } =
      cause === "teardown" ? cluster.try({ kind: "teardown", frameworkId }) : cluster.try({ kind: "expire" });
    expect(countBoundedEntries(cluster, from)).toBeGreaterThanOrEqual(3);
    expect(events.filter(({ kind }) => kind === "FrameworkRemoved")).toMatchObject([{ frameworkId, cause }]);
    expect(cluster.state.frameworks.has(frameworkId)).toBe(false);
    expect(new Set(completedTasks.map(({ state }) => state))).toEqual(new Set(["TASK_KILLED"]));
    // Its stream closes, and it receives nothing more.
    expect(effects.filter(({ to }) => to === "stream")).toHaveLength(cause === "teardown" ? 1 : 0);
    expect(effects.filter(({ to }) => to === "framework")).toEqual([]);
    const sent = effects.filter((effect) => effect.to === "agent");
    expect(sent.length).toBeGreaterThanOrEqual(1);
    expect(new Set(sent.map(({ message }) => message.kind))).toEqual(new Set(["shutdown-framework"]));
  }
});

test("a terminal task keeps its state when its framework is removed over several entries", () => {
  const { cluster, frameworkId } = clusterWithManyTasks(TASKS_AT_ONCE_MAX + 5);
  cluster.update(frameworkId, "t0-0", statusOf("TASK_FINISHED", "u1", 1));
  const { completedTasks } = cluster.framework(frameworkId);
  const first = cluster.framework(frameworkId).tasks.get(asId("t0-0"));
  cluster.do({ kind: "teardown", frameworkId });
  expect(first?.statuses.map(({ state }) => state)).toEqual(["TASK_FINISHED"]);
  expect(completedTasks.length).toBeGreaterThan(0);
});

test("removing a framework with large terminal statuses respects the entry size limit", () => {
  const { cluster, frameworkId } = clusterWithManyTasks(TASKS_AT_ONCE_MAX + 5, { failoverTimeoutMs: 1e6 });
  cluster.disconnectFramework(frameworkId);
  for (let i = 0; i < 500; i++) {
    const status = {
      state: "TASK_FINISHED",
      uuid: `u${i}`,
      at: asMillis(1),
      wire: new Uint8Array(20_000),
    } as const;
    cluster.update(frameworkId, `t0-${i}`, status);
  }
  cluster.wait(1e6);
  const from = cluster.log.length;
  cluster.do({ kind: "expire" });
  for (const { events } of cluster.log.slice(from)) {
    expect(packedBytes(events)).toBeLessThan(ENTRY_BYTES_MAX);
  }
  expect(cluster.state.frameworks.has(frameworkId)).toBe(false);
});

test("an agent with very many tasks unregisters in several entries", () => {
  const { cluster, frameworkId, agentId } = clusterWithManyTasks(2 * TASKS_AT_ONCE_MAX + 5);
  const from = cluster.log.length;
  const { effects } = cluster.try({ kind: "unregister-agent", agentId });
  expect(countBoundedEntries(cluster, from)).toBe(3);
  expect(cluster.state.agents.has(agentId)).toBe(false);
  expect(cluster.framework(frameworkId).tasks.size).toBe(10);
  const updates = effects.filter((effect) => effect.to === "framework" && effect.event.kind === "update");
  expect(updates).toHaveLength(2 * TASKS_AT_ONCE_MAX + 5);
});

test("an unreachable agent with very many tasks reregisters over several entries", () => {
  const tasks = 2 * TASKS_AT_ONCE_MAX + 5;
  const { cluster, frameworkId, agentId } = clusterWithManyTasks(tasks, { failoverTimeoutMs: 1e9 });
  cluster.disconnectAgent(agentId);
  cluster.wait(settings.agentReconnectMs);
  for (let i = 0; i < 3; i++) cluster.do({ kind: "expire" });
  expect(cluster.framework(frameworkId).unreachableTasks.size).toBe(tasks);
  const from = cluster.log.length;
  const names = Array.from({ length: tasks - 3 }, (_, n): [typeof frameworkId, string, "TASK_RUNNING"] => [
    frameworkId,
    `t0-${n}`,
    "TASK_RUNNING",
  ]);
  const { effects, events } = cluster.register(scalars({ cpus: 10_000, mem: 1e7 }), names, agentId);
  expect(countBoundedEntries(cluster, from)).toBe(3);
  expect(events.filter(({ kind }) => kind === "AgentReregistered")).toMatchObject([{ wasUnreachable: true }]);
  const { connection } = cluster.state.agents.get(agentId) ?? {};
  expect(connection?.kind).toBe("connected");
  expect(cluster.framework(frameworkId).unreachableTasks.size).toBe(0);
  expect(cluster.framework(frameworkId).tasks.size).toBe(10 + tasks - 3);
  expect(effects.filter((effect) => effect.to === "connection")).toHaveLength(1);
});

test("a reregistration interrupted by a leader change is repeated or undone", () => {
  const tasks = TASKS_AT_ONCE_MAX + 5;
  const { cluster, frameworkId, agentId } = clusterWithManyTasks(tasks, { failoverTimeoutMs: 1e9 });
  cluster.disconnectAgent(agentId);
  cluster.wait(settings.agentReconnectMs);
  cluster.do({ kind: "expire" });
  const firstEntry = cluster.runEntry({
    kind: "register-agent",
    agentId,
    spec: agentSpec(scalars({ cpus: 10_000, mem: 1e7 })),
    connectionId: "half",
    tasks: Array.from({ length: tasks }, (_, n) => ({
      frameworkId,
      taskId: asId(`t0-${n}`),
      state: "TASK_RUNNING" as const,
    })),
    executors: [],
  });
  expect(firstEntry.next).toBeDefined();
  cluster.do({ kind: "lead", memberId: asId("m2"), term: asTerm(2) });
  cluster.wait(settings.agentReconnectMs);
  cluster.do({ kind: "expire" });
  expect(cluster.framework(frameworkId).unreachableTasks.size).toBe(tasks + 10);
});

test("an unreachable agent with very many tasks is removed silently over several commands", () => {
  const tasks = 2 * EXPIRY_EVENTS_MAX + 10;
  const { cluster, frameworkId, agentId } = timedOutAgent(tasks);
  for (let i = 0; i < 3; i++) cluster.do({ kind: "expire" });
  expect(cluster.framework(frameworkId).unreachableTasks.size).toBe(tasks);
  cluster.wait(UNREACHABLE_AGENT_MS_MAX);
  const left: number[] = [];
  while (cluster.state.agents.has(agentId)) {
    expect(cluster.do({ kind: "expire" })).toEqual([]);
    left.push(cluster.framework(frameworkId).unreachableTasks.size);
  }
  expect(left).toEqual([tasks - EXPIRY_EVENTS_MAX, tasks - 2 * EXPIRY_EVENTS_MAX, 0]);
  const { completedTasks } = cluster.framework(frameworkId);
  expect(completedTasks.at(-1)).toMatchObject({ id: `t${tasks - 1}`, state: "TASK_UNREACHABLE" });
  expect(cluster.try({ kind: "expire" }).events).toEqual([]);
});

test("an agent that reregisters with a new leader during its removal keeps the remaining tasks and kills the rest", () => {
  const { cluster, frameworkId, agentId, ids } = timedOutAgent(EXPIRY_EVENTS_MAX + 10);
  cluster.do({ kind: "expire" });
  cluster.wait(UNREACHABLE_AGENT_MS_MAX);
  cluster.do({ kind: "expire" });
  expect(cluster.framework(frameworkId).unreachableTasks.size).toBe(10);
  cluster.do({ kind: "lead", memberId: asId("m2"), term: asTerm(2) });
  const { effects } = cluster.register(
    scalars({ cpus: 10_000, mem: 1e7 }),
    ids.map((id) => [frameworkId, id, "TASK_RUNNING"]),
    agentId,
  );
  const killed = effects.filter((effect) => effect.to === "agent" && effect.message.kind === "kill");
  expect(killed).toHaveLength(EXPIRY_EVENTS_MAX);
  expect([...cluster.framework(frameworkId).tasks.keys()]).toEqual(ids.slice(-10));
  expect(cluster.try({ kind: "expire" }).events).toEqual([]);
});

/** Reports every task as terminal without acknowledging the updates. */
function finishAll(cluster: Cluster, frameworkId: FrameworkId, agentId: AgentId, tasks: number): void {
  const updates = Array.from({ length: tasks }, (_, n) => ({
    frameworkId,
    taskId: asId<TaskId>(`t0-${n}`),
    status: statusOf("TASK_FINISHED", `u${n}`, 1),
    latestState: "TASK_FINISHED" as const,
  }));
  cluster.do({ kind: "update-statuses", agentId, updates });
}

test("an agent that unregisters with very many unacknowledged terminal updates is removed over several entries", () => {
  const tasks = 2 * TASKS_AT_ONCE_MAX + 5;
  const { cluster, frameworkId, agentId } = clusterWithManyTasks(tasks);
  finishAll(cluster, frameworkId, agentId, tasks);
  const from = cluster.log.length;
  const { events } = cluster.try({ kind: "unregister-agent", agentId });
  expect(countBoundedEntries(cluster, from)).toBeGreaterThanOrEqual(3);
  for (const event of events.filter(({ kind }) => kind === "AgentHistoryForgotten"))
    expect(event).toMatchObject({ tasks: TASKS_AT_ONCE_MAX, executors: 0 });
  expect(cluster.state.agents.has(agentId)).toBe(false);
  expect(cluster.framework(frameworkId).tasks.size).toBe(10);
});

function taskOf(message: AgentMessage): string {
  if (message.kind === "run") return String((message.task as Opaque).name);
  return "taskId" in message ? message.taskId : "";
}

/** Returns the messages sent to the agent, in order, except volume messages. */
function sentTo(agentId: string, effects: readonly Effect[]): readonly string[] {
  return effects.flatMap((effect) =>
    effect.to === "agent" && effect.agentId === agentId && effect.message.kind !== "volumes"
      ? [`${effect.message.kind} ${taskOf(effect.message)}`]
      : [],
  );
}

test("a new agent receives its kills over several entries, all after its registration", () => {
  const cluster = new Cluster();
  const frameworkId = cluster.subscribe();
  const count = 2 * TASKS_AT_ONCE_MAX + 5;
  const unknownIds = Array.from({ length: count }, (_, n) => `strange-${n}`);
  const from = cluster.log.length;
  const { effects, events, agentId } = cluster.register(
    scalars({ cpus: 1 }),
    unknownIds.map((id) => [frameworkId, id, "TASK_RUNNING"]),
    asId("known-before"),
  );
  expect(events.map(({ kind }) => kind)).toEqual(["AgentRegistered", "AgentCorrected", "AgentCorrected"]);
  expect(cluster.log.length - from).toBe(3);
  for (const { events: entryEvents } of cluster.log.slice(from))
    expect(packedBytes(entryEvents)).toBeLessThan(ENTRY_BYTES_MAX / 2);
  expect(sentTo(agentId, effects)).toEqual(unknownIds.map((id) => `kill ${id}`));
  expect(effects.findIndex(({ to }) => to === "connection")).toBe(0);
});

test("corrections with maximum-length ids fit in their entries", () => {
  const cluster = new Cluster();
  const frameworkId = cluster.subscribe();
  const from = cluster.log.length;
  const { effects, agentId } = cluster.register(
    scalars({ cpus: 1 }),
    Array.from({ length: 3_000 }, (_, n) => [frameworkId, `${n}`.padStart(4_000, "x"), "TASK_RUNNING"]),
    asId("known-before"),
  );
  for (const { events } of cluster.log.slice(from))
    expect(packedBytes(events)).toBeLessThan(ENTRY_BYTES_MAX / 2);
  expect(sentTo(agentId, effects)).toHaveLength(3_000);
});

/** An agent with many custom executors, one for each of its tasks. */
function manyExecutors(count: number) {
  const cluster = new Cluster();
  const frameworkId = cluster.subscribe({ failoverTimeoutMs: 1e9 });
  const resources = scalars({ cpus: 10_000, mem: 1e7 });
  const agentId = cluster.agent(resources);
  const [offer] = cluster.allocate();
  if (offer === undefined) throw new Error("expected an offer");
  const ids = Array.from({ length: count }, (_, n) => `t${n}`);
  const launch = ids.map((id) => taskSpec(id, agentId, { executor: customExecutor(`e-${id}`) }));
  cluster.accept([offer], launch);
  return { cluster, frameworkId, agentId, ids, resources };
}

test("an agent that reregisters without its very many executors loses them over several entries", () => {
  const count = TASKS_AT_ONCE_MAX + 5;
  const { cluster, frameworkId, agentId, ids, resources } = manyExecutors(count);
  const updates = ids.map((id) => ({
    frameworkId,
    taskId: asId<TaskId>(id),
    status: statusOf("TASK_RUNNING", `u-${id}`, 1),
    latestState: "TASK_RUNNING" as const,
  }));
  cluster.do({ kind: "update-statuses", agentId, updates });
  const from = cluster.log.length;
  const { events } = cluster.register(resources, [], agentId);
  for (const { events: entryEvents } of cluster.log.slice(from))
    expect(packedBytes(entryEvents)).toBeLessThan(ENTRY_BYTES_MAX);
  expect(events.filter(({ kind }) => kind === "AgentCorrected").length).toBeGreaterThan(0);
  expect(cluster.framework(frameworkId).executors.size).toBe(0);
  expect(cluster.state.agents.get(agentId)?.executors.size).toBe(0);
  expect(cluster.framework(frameworkId).tasks.size).toBe(0);
});

test("corrections interrupted by a leader change are sent when the agent registers with the next leader", () => {
  const count = TASKS_AT_ONCE_MAX + 5;
  const { cluster, frameworkId, agentId, ids, resources } = manyExecutors(count);
  const command = {
    kind: "register-agent",
    agentId,
    spec: agentSpec(resources),
    connectionId: "half",
    tasks: [],
    executors: [],
  } as const;
  const firstEntry = cluster.runEntry(command);
  expect(firstEntry.next).toMatchObject({ kind: "correct-agent", agentId });
  expect(sentTo(agentId, firstEntry.effects)).toHaveLength(TASKS_AT_ONCE_MAX);
  cluster.do({ kind: "lead", memberId: asId("m2"), term: asTerm(2) });
  // A late follow-up changes nothing.
  if (firstEntry.next === undefined) throw new Error("expected a follow-up command");
  expect(cluster.try(firstEntry.next).events).toEqual([]);
  const again = cluster.try({ ...command, connectionId: "whole" });
  expect(sentTo(agentId, again.effects)).toEqual(ids.map((id) => `run ${id}`));
  expect(cluster.framework(frameworkId).tasks.size).toBe(count);
});
