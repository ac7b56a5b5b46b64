// The rules of restart holds, for any framework: their bounds, counts, moves and reports, and who may take them.

import { expect, test } from "vitest";
import { scalarOf } from "../../../../src/allocator/index.ts";
import { restartHoldReason } from "../../../../src/explain/queue/restart-holds.ts";
import { queueView } from "../../../../src/history/index.ts";
import { overview } from "../../../../src/history/views/overview.ts";
import { type AgentId, asId, type RoleName } from "../../../../src/kernel/ids.ts";
import type { LaunchGroup } from "../../../../src/state/commands.ts";
import type { Request } from "../../../../src/state/scheduling/model.ts";
import {
  RESTART_CLAIM_MS,
  RESTART_HOLD_MS,
  RESTART_HOLD_MS_MAX,
  RESTART_HOLDS_MAX,
  RESTART_HOLDS_PER_TOP_ROLE_MAX,
} from "../../../../src/state/scheduling/restarts/limits.ts";
import { Ledger } from "../../../../src/state/scheduling/shares/ledger.ts";
import { withOrigin } from "../../../../src/state/visibility/unfiltered.ts";
import { customExecutor, launchGroup, scalars, type TaskOverrides, taskSpec } from "../support/cluster.ts";
import { createNamespace } from "../support/namespaces.ts";
import { demand, PreemptingCluster } from "../support/preempting-cluster.ts";
import { inGroup } from "../support/restarts.ts";
import { reportMove } from "../support/volume-moves.ts";

const STATED = {
  restarts: [{ role: asId<RoleName>("shop"), group: "db", name: "db", count: 1 }],
  protectsOtherTasks: true,
};

/** The task "db" has 1 of the agent's 4 CPUs. */
function setUp(
  request: Partial<Request> = STATED,
  more: TaskOverrides = {},
  cluster = new PreemptingCluster(),
) {
  const agentId = cluster.cpuAgent(4, scalars({ disk: 100 }));
  const [owner, other] = [cluster.team("shop", request), cluster.team("shop")];
  const { wire } = inGroup("db", taskSpec("db", agentId));
  cluster.run(owner, agentId, { db: 1 }, { wire, ...more });
  const offeredCpus = (on: AgentId = agentId) => {
    const offer = cluster.offerOn(other, on);
    if (offer !== undefined) cluster.decline(other, [offer.id], 0);
    return scalarOf(offer?.resources ?? [], "cpus") / 1_000;
  };
  const crash = () => cluster.report(owner, "db", "TASK_FAILED");
  return { cluster, agentId, owner, other, wire, offeredCpus, crash };
}

test("the overview shows the resources of a crashed task as held", () => {
  const { cluster, crash } = setUp();
  crash();
  expect(overview(cluster.state)).toMatchObject({ used: { cpus: 0 }, held: { cpus: 1 } });
});

test.each([
  ["a stated restart", STATED, RESTART_HOLD_MS],
  ["a restart that is never stated", { restarts: [] }, RESTART_CLAIM_MS],
  ["a framework that is recovering", { restarts: [], areRestartsPartial: true }, RESTART_HOLD_MS_MAX],
] as const)("the hold for %s has a timeout", (_, request, ms) => {
  const { cluster, crash, offeredCpus } = setUp(request);
  crash();
  expect(offeredCpus()).toBe(3);
  cluster.tick(0);
  cluster.tick(ms - 1);
  expect(offeredCpus()).toBe(3);
  cluster.tick(1);
  expect(offeredCpus()).toBe(4);
});

test.each([
  ["nothing without a replacement", undefined, 4, 4],
  ["room to grow", 3, 4, 1],
  ["no growth beyond the agent", 5, 9, 3],
  ["no growth beyond the quota", 3, 2, 1],
])("a KILL holds %s", (_, cpus, limit, offered) => {
  const { cluster, owner, offeredCpus } = setUp();
  cluster.quota("shop", {}, { cpus: limit });
  const restart = cpus === undefined ? {} : { restart: scalars({ cpus }) };
  cluster.do({
    kind: "kill",
    frameworkId: owner,
    taskId: asId("db"),
    agentId: null,
    policy: null,
    ...restart,
  });
  cluster.stopKilled();
  expect(offeredCpus()).toBe(offered);
});

test("the hold includes an executor that exits before its task is reported", () => {
  const { cluster, owner, agentId, crash, offeredCpus } = setUp(STATED, {
    executor: customExecutor("e", 0.5),
  });
  cluster.do({ kind: "executor-exited", agentId, frameworkId: owner, executorId: asId("e"), waitStatus: 0 });
  expect(offeredCpus()).toBe(2.5);
  crash();
  expect(offeredCpus()).toBe(2.5);
});

test("a replacement does not exceed a limit that was lowered", () => {
  const { cluster, owner, crash } = setUp();
  crash();
  cluster.quota("shop", {}, { cpus: 0.5 });
  cluster.request(owner, { ...STATED, demands: [demand("shop", 1, { name: "db" })] });
  cluster.tick();
  expect(cluster.state.preemption.active.size).toBe(0);
});

test("the hold keeps the task's place in its namespace's number of tasks", () => {
  const { cluster, owner, other, agentId, wire, crash } = setUp();
  cluster.do(createNamespace("shop", { policy: { max: { tasks: 1 } }, force: true }));
  crash();
  const offers = [cluster.offerOn(other, agentId) ?? expect.unreachable()];
  cluster.accept(offers, [taskSpec("job", agentId, { resources: scalars({ cpus: 1 }) })]);
  cluster.run(owner, agentId, { next: 1 }, { wire });
  expect(cluster.liveTasks().map(({ id }) => id)).toEqual(["next"]);
});

test("one namespace's holds are bounded, and leave another its own", () => {
  const { cluster, crash, offeredCpus } = setUp();
  const [agentId, bank] = [cluster.cpuAgent(600), cluster.team("bank", { restarts: [] })];
  const tasks = Array.from({ length: 600 }, (_, at) =>
    inGroup("web", taskSpec(`t${at}`, agentId, { resources: scalars({ cpus: 1 }) })),
  );
  cluster.accept([cluster.offerOn(bank, agentId) ?? expect.unreachable()], tasks);
  cluster.do({ kind: "mark-agent-gone", agentId });
  expect(cluster.state.preemption.restartHolds.size).toBe(RESTART_HOLDS_PER_TOP_ROLE_MAX);
  crash();
  expect(offeredCpus()).toBe(3);
});

test.each([true, false])(
  "another role's guarantee takes a hold unless the task was protected (%s)",
  (protectsOtherTasks) => {
    const { cluster, crash } = setUp({ ...STATED, protectsOtherTasks });
    crash();
    cluster.quota("bank", { cpus: 4 });
    cluster.victimsFor(cluster.team("bank"), demand("bank", 4));
    const { restartHolds, active } = cluster.state.preemption;
    expect([restartHolds.size, active.size]).toEqual(protectsOtherTasks ? [1, 0] : [0, 1]);
  },
);

test.each([true, false])("a raised priority takes a hold only with the rule (%s)", (priorityPreemption) => {
  const { cluster, other, crash } = setUp({ ...STATED, protectsOtherTasks: false });
  cluster.do(createNamespace("shop", { policy: { priorityPreemption } }));
  crash();
  cluster.victimsFor(other, demand("shop", 4, { priority: 1 }));
  expect(cluster.state.preemption.restartHolds.size).toBe(priorityPreemption ? 0 : 1);
});

test("a preempted task leaves no hold", () => {
  const { cluster, other } = setUp({ ...STATED, protectsOtherTasks: false });
  expect(cluster.victimsFor(other, demand("shop", 4, { priority: 1 }))).toEqual(["db"]);
  cluster.tick(cluster.state.policy.preemptionNoticeMs);
  cluster.stopKilled();
  expect([cluster.liveTasks(), cluster.state.preemption.restartHolds.size]).toEqual([[], 0]);
});

test("a move holds room on its target from its start, and on its source until its end", () => {
  const { cluster, owner, offeredCpus } = setUp(STATED, { volumes: [{ name: "data", sizeMb: 1 }] });
  const [target, volume] = [cluster.cpuAgent(1.5, scalars({ disk: 100 })), { owner: "", name: "data" }];
  const offeredAfter = (ms: number) => {
    cluster.tick(ms);
    return [offeredCpus(), offeredCpus(target)];
  };
  cluster.do({ kind: "move-volume", ...volume, agentId: target });
  expect(offeredAfter(2 * RESTART_HOLD_MS_MAX)).toEqual([3, 0.5]);
  reportMove(cluster, volume);
  cluster.report(owner, "db", "TASK_KILLED");
  expect(offeredAfter(2 * RESTART_HOLD_MS)).toEqual([3, 0.5]);
  reportMove(cluster, volume);
  reportMove(cluster, volume);
  expect(offeredAfter(100)).toEqual([4, 0.5]);
  cluster.request(owner, { ...STATED, demands: [demand("shop", 1, { name: "db", agentId: target })] });
  cluster.tick();
  cluster.tick();
  expect(cluster.offersOf(owner)).toMatchObject([{ agentId: target, grant: { heldFor: "db" } }]);
});

test.each([
  ["holds room on both agents", 6, [3, 1]],
  ["holds no room there that is not free", 4.5, [3, 4.5]],
])("an update that needs another agent %s", (_, cpus, offered) => {
  const { cluster, owner, offeredCpus } = setUp();
  const target = cluster.cpuAgent(cpus);
  const kill = { kind: "kill", frameworkId: owner, agentId: null, policy: null } as const;
  cluster.do({ ...kill, taskId: asId("db"), restart: scalars({ cpus: 5 }), restartOn: target });
  expect([offeredCpus(), offeredCpus(target)]).toEqual(offered);
  cluster.report(owner, "db", "TASK_KILLED");
  expect([offeredCpus(), offeredCpus(target)]).toEqual(offered);
});

test("the queue lists the hold, and gives it as the reason of the work that it keeps waiting", () => {
  const { cluster, other, crash } = setUp();
  crash();
  cluster.request(other, { demands: [demand("shop", 4)] });
  expect(queueView(cluster.state, cluster.state.wall, {}, String)).toMatchObject({
    rows: [{ reason: "held", cause: { kind: "held-for-restart", name: "db" }, expectedStart: null }],
    restartHolds: [{ name: "db", resources: { cpus: 1 } }],
  });
});

test("a protected task's hold does not grow into another role's guarantee", () => {
  const { cluster, owner } = setUp();
  cluster.quota("bank", { cpus: 3 });
  const restart = scalars({ cpus: 2 });
  cluster.do({ kind: "kill", frameworkId: owner, taskId: asId("db"), agentId: null, policy: null, restart });
  expect([...cluster.state.preemption.restartHolds.values()]).toMatchObject([
    { resources: scalars({ cpus: 1 }) },
  ]);
});

test("the tasks of a pod and its executor share one hold", () => {
  const { cluster, owner, agentId, offeredCpus } = setUp();
  const tasks = ["a", "b"].map((id) =>
    inGroup("pod", taskSpec(id, agentId, { resources: scalars({ cpus: 1 }) })),
  );
  cluster.acceptWith(
    [cluster.offerOn(owner, agentId) ?? expect.unreachable()],
    [launchGroup([], customExecutor("e", 0.5), { tasks: tasks as LaunchGroup["tasks"] })],
  );
  cluster.report(owner, "a", "TASK_FAILED");
  cluster.report(owner, "b", "TASK_KILLED");
  cluster.do({ kind: "executor-exited", agentId, frameworkId: owner, executorId: asId("e"), waitStatus: 0 });
  expect([offeredCpus(), cluster.state.preemption.restartHolds.size]).toEqual([0.5, 1]);
});

test("a reader who may not view the work does not learn its name", () => {
  const { cluster, crash } = setUp();
  crash();
  const [hold = expect.unreachable()] = cluster.state.preemption.restartHolds.values();
  const filtered = withOrigin(cluster.state, { state: cluster.state, canViewWork: () => false });
  expect(restartHoldReason(filtered, hold)).toMatchObject({
    name: null,
    text: expect.not.stringContaining("db"),
  });
  expect(queueView(filtered, filtered.wall, {}, String).restartHolds).toBeUndefined();
});

test("the cluster's holds are bounded", () => {
  const { cluster, owner, agentId, wire, crash } = setUp();
  cluster.run(owner, agentId, { second: 1, third: 1 }, { wire });
  crash();
  const { restartHolds } = cluster.state.preemption;
  const [hold = expect.unreachable()] = restartHolds.values();
  for (let at = 2; at < RESTART_HOLDS_MAX; at++)
    restartHolds.set(`${at}`, { ...hold, key: `${at}`, role: asId(`team${at}`) });
  for (const id of ["second", "third"]) cluster.status(owner, id, "TASK_FAILED");
  expect(restartHolds.size).toBe(RESTART_HOLDS_MAX);
});

test.each([
  [100_000, RESTART_HOLD_MS],
  // Each launch takes a millisecond.
  [30_000, RESTART_HOLD_MS - 30_002],
])("after a crash and an update %i ms later, the next crash has a hold of %i ms", (ranMs, heldMs) => {
  const { cluster, owner, agentId, wire, crash } = setUp();
  crash();
  cluster.run(owner, agentId, { second: 1 }, { wire });
  cluster.tick(ranMs);
  const restart = scalars({ cpus: 1 });
  cluster.do({
    kind: "kill",
    frameworkId: owner,
    taskId: asId("second"),
    agentId: null,
    policy: null,
    restart,
  });
  cluster.stopKilled();
  cluster.run(owner, agentId, { third: 1 }, { wire });
  cluster.report(owner, "third", "TASK_FAILED");
  const holds = [...cluster.state.preemption.restartHolds.values()];
  expect(holds.map(({ since, until }) => until - since)).toEqual([heldMs]);
});

test.each([
  [1, 1, /^the quota that it needs is held .* raise the limit$/],
  [4, 9, /add an agent$/],
])("the remedy for %i CPUs behind a hold, with a limit of %i", (cpus, limit, text) => {
  const { cluster, other, crash } = setUp();
  cluster.quota("shop", {}, { cpus: limit });
  crash();
  cluster.request(other, { demands: [demand("shop", cpus)] });
  expect(queueView(cluster.state, cluster.state.wall, {}, String).rows[0]?.message).toMatch(text);
});

test("a task gets its own room back although a drain has left too little for another role's guarantee", () => {
  const { cluster, owner, crash } = setUp(STATED, {}, new PreemptingCluster({ preemption: false }));
  const agentId = cluster.cpuAgent(4);
  cluster.quota("bank", { cpus: 6 });
  cluster.do({ kind: "drain-agent", agentId, config: { maxGraceNanos: null, markGone: false } });
  crash();
  cluster.request(owner, { ...STATED, demands: [demand("shop", 1, { name: "db" })] });
  cluster.tick();
  cluster.tick();
  expect(cluster.offersOf(owner)).toHaveLength(1);
});

test.each([
  [1, 3],
  [1.5, 2.5],
  [2, 2],
])("a hold on a drained agent keeps only what a guarantee of %d CPUs covers", (cpus, unused) => {
  const { cluster, owner, agentId, crash } = setUp(STATED, {}, new PreemptingCluster({ preemption: false }));
  const open = cluster.cpuAgent(4);
  cluster.run(owner, open, { web: 1 });
  cluster.quota("shop", { cpus });
  cluster.quota("bank", { cpus: 1 });
  crash();
  cluster.do({ kind: "drain-agent", agentId, config: { maxGraceNanos: null, markGone: false } });
  expect(new Ledger(cluster.state).unused("cpus")).toBe(unused * 1_000);
  const offer = cluster.offerOn(cluster.team("batch"), open);
  expect(scalarOf(offer?.resources ?? [], "cpus")).toBe((unused - 1) * 1_000);
});
