// Disruption budgets: how many instances of each service preemption must leave, and how many every planned stop must leave
// of those that cannot start a replacement first. Services without a budget for preemption are never preempted.

import type { DisruptionBudget, DisruptionBudgets, PlannedBudget } from "../../../sdk/pure.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { describeInstance } from "../../placement/demand.ts";
import { isRunByAgent } from "../../placement/task-info/checks.ts";
import { type Core, instancesOf, specOf } from "../core.ts";
import { targetOf } from "../deployments/deployments.ts";
import { instancesByGoal, wantedCount } from "../instances/by-goal.ts";
import { instanceIdPrefix, isReady } from "../instances/instances.ts";
import { boundsOf } from "../instances/replace.ts";
import { restartPolicyOf } from "../restart-policy.ts";
import { healthChecksOf, healthyMinOf, instanceCountOf, isOnEveryAgent, isResident } from "../run-spec.ts";
import { settingsOf } from "../settings/settings.ts";
import { noticeOf } from "./notice.ts";
import { restartsOf } from "./stated-restarts.ts";

export function budgetsOf(core: Core): DisruptionBudgets {
  const budgets = [...core.state.specs.keys()].flatMap((id) => budgetOf(core, id) ?? []);
  const planned = [...core.state.specs.values()].flatMap((spec) => plannedBudgetOf(core, spec) ?? []);
  const onEveryAgent = [...core.everyAgentSpecs.values()].map((spec) =>
    describeInstance(spec, core.homeRegion),
  );
  const limits = { budgets, planned, protectOtherTasks: true, restarts: restartsOf(core) };
  return onEveryAgent.length === 0 ? limits : { ...limits, onEveryAgent };
}

/**
 * The masters stop the instances that have their own volumes, so they get the minimum of a rolling update. That is at most
 * all instances but one. Instances that share a named volume can only stop together, and others start a replacement first.
 */
function plannedBudgetOf(core: Core, stored: RunSpec): PlannedBudget | undefined {
  const { id } = stored.definition;
  const spec = isResident(stored) || settingsOf(stored).hasMembers ? targetOf(core, id).spec : undefined;
  if (spec === undefined || isOnEveryAgent(spec) || restartPolicyOf(spec)?.concurrency !== undefined)
    return undefined;
  const instances = wantedCount(spec, instancesByGoal(core, spec));
  const count = instanceCountOf(spec);
  const minHealthy = Math.min(boundsOf(core, spec, count).healthyMin, count - 1) - (count - instances);
  return minHealthy > 0
    ? { name: `service ${id}`, taskIdPrefixes: [instanceIdPrefix(id)], minHealthy, instances }
    : undefined;
}

/** Returns how many instances preemption must leave, or undefined if it may take none. */
export function protectedCountOf(core: Core, specId: PathId): number | undefined {
  const { spec } = targetOf(core, specId);
  // Killing a resident instance frees nothing, because its resources are reserved for it.
  if (spec === undefined || isResident(spec) || isOnEveryAgent(spec)) return undefined;
  const count = instanceCountOf(spec);
  const healthyMin = healthyMinOf(spec, count);
  return healthyMin < count ? healthyMin : undefined;
}

/** The master counts tasks, of which a pod's instance has several. */
function budgetOf(core: Core, specId: PathId): DisruptionBudget | undefined {
  const healthyMin = protectedCountOf(core, specId);
  if (healthyMin === undefined) return undefined;
  let tasksPerInstance = taskCountOf(core.state.specs.get(specId));
  let miscounted = 0;
  for (const instance of isSettled(core, specId, tasksPerInstance) ? [] : instancesOf(core, specId)) {
    const spec = specOf(core, instance);
    tasksPerInstance = Math.max(tasksPerInstance, taskCountOf(spec));
    // The master no longer counts its own victim, and would spare it if the minimum rose.
    if (!isReady(core, instance) && noticeOf(instance) === undefined)
      miscounted += countHealthyAtMaster(spec, instance);
  }
  const minHealthy = healthyMin === 0 ? 0 : healthyMin * tasksPerInstance + miscounted;
  return { name: specId, taskIdPrefixes: [instanceIdPrefix(specId)], minHealthy };
}

/** Whether no instance can affect the budget. It avoids reading the instances of most run specs. */
function isSettled({ state, readyCounts }: Core, specId: PathId, tasksPerInstance: number): boolean {
  return (
    readyCounts.get(specId) === state.instancesOf.get(specId)?.size &&
    [...(state.versions.get(specId)?.values() ?? [])].every((each) => taskCountOf(each) <= tasksPerInstance)
  );
}

function taskCountOf(spec: RunSpec | undefined): number {
  return spec === undefined ? 1 : settingsOf(spec).containers.length;
}

/** The master does not see readiness, the scheduler's health checks, or a check that has no result yet. */
function countHealthyAtMaster(spec: RunSpec | undefined, { tasks }: Instance): number {
  const seesFailures = healthChecksOf(spec).every(isRunByAgent);
  return Object.values(tasks).filter(
    ({ state, health }) => state === "TASK_RUNNING" && !(seesFailures && health?.isHealthy === false),
  ).length;
}
