// Applies health and readiness check results, from the scheduler's own checks and from agents. Only transitions are
// persisted.

import type { TaskStatus } from "../../../contract/types.ts";
import type { Health, Instance, InstanceTask } from "../model.ts";
import { isMadeByAgent } from "../placement/checks.ts";
import { type Core, specOf, tell } from "./core.ts";
import { recordFailure } from "./failures.ts";
import { endInstance, noteInstance, putInstance } from "./instances.ts";
import { healthChecksOf } from "./spec.ts";
import { findTask } from "./tasks.ts";

export interface HealthResult {
  readonly taskId: string;
  /** Index in the app's health checks. Defaults to 0. */
  readonly check?: number;
  readonly isHealthy: boolean;
  readonly cause?: string;
  readonly isGivenUp?: boolean;
}

export function takeHealth(core: Core, result: HealthResult): void {
  const found = findTask(core, result.taskId);
  if (found === undefined || found.instance.condition !== "Running") return;
  const { instance, container, task } = found;
  const next = judged(core, instance, task, result);
  const after = { ...instance, tasks: { ...instance.tasks, [container]: next } };
  if (next.health?.isHealthy === task.health?.isHealthy) noteInstance(core, after);
  else {
    putInstance(core, after);
    tellHealth(core, after, next.health);
  }
  if (result.isGivenUp === true) giveUp(core, after, task, result);
}

export function takeReadiness(
  core: Core,
  result: { readonly taskId: string; readonly isReady: boolean },
): void {
  const found = findTask(core, result.taskId);
  if (found === undefined || found.task.isReady === result.isReady) return;
  const { instance, container, task } = found;
  const tasks = { ...instance.tasks, [container]: { ...task, isReady: result.isReady } };
  putInstance(core, { ...instance, tasks });
}

/**
 * Applies the Mesos health check result in a status update. Reconciliation repeats the last result, which must not
 * count as another failure.
 */
export function withHealth(
  core: Core,
  instance: Instance,
  task: InstanceTask,
  { healthy: isHealthy, reason }: TaskStatus,
): InstanceTask {
  if (isHealthy === undefined) return task;
  const check = Math.max(0, healthChecksOf(specOf(core, instance)).findIndex(isMadeByAgent));
  const isKnown = healthBy(task, check)?.isHealthy === isHealthy;
  if (isKnown && (isHealthy || reason === "REASON_RECONCILIATION")) return task;
  return judged(core, instance, task, { taskId: task.id, check, isHealthy });
}

/** Returns the latest result of one of the task's health checks. */
export function healthBy({ checks, health }: InstanceTask, check: number): Health | undefined {
  return checks === undefined ? health : (checks[check] ?? undefined);
}

export function tellHealth(core: Core, instance: Instance, health: Health | undefined): void {
  const { id: instanceId, specId, specVersion } = instance;
  const isHealthy = health?.isHealthy === true;
  tell(core, "health_status_changed_event", {
    appId: specId,
    instanceId,
    version: specVersion,
    alive: isHealthy,
  });
  tell(core, "instance_health_changed_event", {
    instanceId,
    runSpecId: specId,
    healthy: isHealthy,
    runSpecVersion: specVersion,
  });
}

function judged(core: Core, instance: Instance, task: InstanceTask, result: HealthResult): InstanceTask {
  const { check = 0, isHealthy } = result;
  const definitions = healthChecksOf(specOf(core, instance));
  const healthCheck = definitions[check];
  if (!isHealthy && healthCheck !== undefined) {
    const { id: instanceId, specId: appId } = instance;
    tell(core, "failed_health_check_event", { appId, taskId: task.id, instanceId, healthCheck });
  }
  const now = next(core, healthBy(task, check), result);
  if (definitions.length < 2) return { ...task, health: now };
  const checks = definitions.map((_, at) => (at === check ? now : (healthBy(task, at) ?? null)));
  const { health: _, ...rest } = task;
  const health = together(checks);
  return { ...rest, checks, ...(health === undefined ? {} : { health }) };
}

/** Returns the worst result, or undefined if some checks have no result yet and the others pass. */
function together(checks: readonly (Health | null)[]): Health | undefined {
  const known = checks.filter((each) => each !== null);
  const worst = known.reduce((a, b) => (b.consecutiveFailures > a.consecutiveFailures ? b : a));
  return worst.isHealthy && known.length < checks.length ? undefined : worst;
}

function next(core: Core, known: Health | undefined, { isHealthy, cause }: HealthResult): Health {
  const { nowMs } = core;
  if (isHealthy) {
    return {
      ...known,
      isHealthy,
      consecutiveFailures: 0,
      firstSuccess: known?.firstSuccess ?? nowMs,
      lastSuccess: nowMs,
    };
  }
  return {
    ...known,
    isHealthy,
    consecutiveFailures: (known?.consecutiveFailures ?? 0) + 1,
    lastFailure: nowMs,
    ...(cause === undefined ? {} : { lastFailureCause: cause }),
  };
}

/** Kills an instance that exceeded `maxConsecutiveFailures`. It is then relaunched. */
function giveUp(core: Core, instance: Instance, task: InstanceTask, { cause = "" }: HealthResult): void {
  tell(core, "unhealthy_instance_kill_event", {
    appId: instance.specId,
    taskId: task.id,
    instanceId: instance.id,
    version: instance.specVersion,
    reason: cause,
    host: instance.place?.host ?? "",
    slaveId: instance.place?.agentId ?? null,
  });
  recordFailure(core, instance, { taskId: task.id, state: "TASK_KILLED", message: cause });
  endInstance(core, instance, "Running");
}
