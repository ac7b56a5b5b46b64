// Random and scripted commands for stated demand and preemption.
import { asId } from "../../../../src/kernel/ids.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { hasPreemptionWork } from "../../../../src/state/scheduling/pass.ts";
import { type Cluster, statusOf, taskSpec } from "./cluster.ts";
import { demand } from "./preempting-cluster.ts";

/** Turns preemption on, and states a random framework's demand. */
export function stateDemand(cluster: Cluster, a: number, b: number, c: number): void {
  const frameworks = [...cluster.state.frameworks.values()];
  const framework = frameworks[a % Math.max(1, frameworks.length)];
  if (framework === undefined) return;
  enablePreemption(cluster);
  const demands = framework.spec.roles.slice(0, b % 3).map((role) =>
    demand(role, 0.1 + (c % 20) / 10, {
      count: 1 + (b % 4),
      priority: a % 3,
      preemptible: c % 2 === 0,
      onePerAgent: b % 5 === 0,
      ...(a % 2 === 0 && { id: role, timeLimitMs: 1_000 * (1 + (c % 50)) }),
      ...(a % 4 === 0 && { gang: { colocateBy: c % 2 === 0 ? "rack" : null } }),
      ...(a % 10 === 0 && { backfill: true as const }),
    }),
  );
  const budgets = c % 3 === 0 ? [{ name: "ones", taskIdPrefixes: ["t-1"], minHealthy: b % 2 }] : [];
  cluster.try({
    kind: "request",
    frameworkId: framework.id,
    demands,
    budgets,
    protectsOtherTasks: c % 7 === 0,
    restarts: demands.map(({ role, name, count }) => ({ role, name, count, group: "random" })),
  });
}

/** Does what the leader's timer does. */
export function runPreemption(cluster: Cluster): void {
  if (!hasPreemptionWork(cluster.state)) return;
  cluster.do({ kind: "advance-preemptions" });
  cluster.do({ kind: "preempt" });
}

function enablePreemption(cluster: Cluster): void {
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  cluster.setPolicy({ ...cluster.state.policy, preemption: true });
}

/** A task of a framework that states no demand fails before it runs. Returns false if it cannot run yet. */
export function failLaunch(cluster: Cluster): boolean {
  enablePreemption(cluster);
  const offer = [...cluster.allocate(), ...cluster.state.offers.values()].find(
    ({ frameworkId, resources }) =>
      !cluster.state.preemption.statements.has(frameworkId) && resources.some(({ name }) => name === "cpus"),
  );
  if (offer === undefined) {
    cluster.subscribe();
    return false;
  }
  const taskId = `failing-${cluster.log.length}`;
  cluster.accept([offer], [taskSpec(taskId, offer.agentId, { resources: offer.resources })]);
  if (!cluster.framework(offer.frameworkId).tasks.has(asId(taskId))) return false;
  cluster.status(offer.frameworkId, taskId, "TASK_FAILED");
  return true;
}

/** Produces the events of a preemption. Returns false if it cannot run yet. */
export function preemptOnce(cluster: Cluster): boolean {
  enablePreemption(cluster);
  const offer = [...cluster.allocate(), ...cluster.state.offers.values()].find(({ resources }) =>
    resources.some(({ name }) => name === "cpus"),
  );
  if (offer === undefined) return false;
  const { frameworkId, agentId, role, resources } = offer;
  const taskId = `victim-${cluster.log.length}`;
  cluster.accept([offer], [taskSpec(taskId, agentId, { resources, priority: -1 })]);
  if (!cluster.framework(frameworkId).tasks.has(asId(taskId))) return false;
  const status = statusOf("TASK_RUNNING", null, cluster.now);
  cluster.do({
    kind: "update-status",
    agentId,
    frameworkId,
    taskId: asId(taskId),
    status,
    latestState: status.state,
    healthy: false,
  });
  const request = { kind: "request", frameworkId, budgets: [], protectsOtherTasks: false } as const;
  cluster.do({ ...request, demands: [demand(role, 0, { resources, agentId })] });
  cluster.do({ kind: "preempt" });
  const notices = [...cluster.state.preemption.active.values()].flatMap((each) => each.notices);
  const offerIds = notices.map(({ offerId }) => offerId);
  cluster.do({ kind: "answer-inverse-offers", frameworkId, offerIds, status: "ACCEPT", refuseMs: 0 });
  runPreemption(cluster);
  cluster.do({ ...request, demands: [] });
  runPreemption(cluster);
  const isKilled = cluster.task(frameworkId, taskId).kill !== null;
  cluster.status(frameworkId, taskId, "TASK_KILLED");
  runPreemption(cluster);
  return isKilled;
}

/** Places and releases a hold, and launches a gang of one from its offer. Returns false if it cannot run yet. */
export function holdOnce(cluster: Cluster): boolean {
  enablePreemption(cluster);
  const offer = [...cluster.allocate(), ...cluster.state.offers.values()].find(({ resources }) =>
    resources.some(({ name }) => name === "cpus"),
  );
  if (offer === undefined) return false;
  const { frameworkId, agentId, role, resources } = offer;
  const [first, second] = [`limited-${cluster.log.length}`, `gang-${cluster.log.length}`];
  const request = { kind: "request", frameworkId, budgets: [], protectsOtherTasks: false } as const;
  cluster.accept([offer], [taskSpec(first, agentId, { resources, terms: { timeLimitMs: 60_000 } })]);
  if (!cluster.framework(frameworkId).tasks.has(asId(first))) return false;
  cluster.try({ kind: "extend-tasks", frameworkId, taskIds: [asId(first)], timeLimitMs: 90_000 });
  const queued = {
    resources,
    agentId,
    priority: -2,
    id: second,
    gang: { colocateBy: null },
    timeLimitMs: 5_000,
  };
  cluster.do({ ...request, demands: [demand(role, 0, queued)] });
  runPreemption(cluster);
  const isHeld = [...cluster.state.preemption.holds.values()].some(({ key }) => key.includes(second));
  cluster.status(frameworkId, first, "TASK_FINISHED");
  runPreemption(cluster);
  runPreemption(cluster);
  const granted = [...cluster.state.offers.values()].find(({ grant }) => grant?.demandId === second);
  if (granted !== undefined) cluster.accept([granted], [taskSpec(second, agentId, { resources })]);
  cluster.do({ ...request, demands: [] });
  runPreemption(cluster);
  return isHeld && granted !== undefined;
}
