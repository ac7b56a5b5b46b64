// Schedules task checks and health checks and applies their outcomes, as Mesos' built-in executors do. Reported results
// are checkpointed with the task, so that they are not reported again after an agent restart. Custom executors check
// their own tasks.

import type { CheckInfo, CheckStatusInfo, CommandInfo } from "../../contract/types.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import { randomUuid } from "../../kernel/random.ts";
import type { ContainerRecord, TaskRecord } from "../checkpoints/records.ts";
import { type Core, emitEffect, saveTask, tasksIn } from "../supervisor/core.ts";
import { enqueueStatus } from "../supervisor/status-streams.ts";
import { commandStatus, type StatusFields } from "../supervisor/statuses.ts";
import { terminateContainer } from "../supervisor/termination.ts";
import { containerPath, probeAddress } from "./addresses.ts";
import {
  type CheckConfig,
  checkConfig,
  type HealthCheckConfig,
  healthCheckConfig,
  type ProbeDefinition,
} from "./config.ts";
import { evaluateHealth } from "./health.ts";
import { imageCheckConfig } from "./image-check.ts";
import {
  type CheckOutcome,
  emptyCheckStatus,
  failureMessage,
  isSameResult,
  toCheckStatus,
} from "./outcome.ts";
import type { CheckKind, Probe } from "./probe.ts";

const CHECK_KINDS: readonly CheckKind[] = ["health", "check"];

/** Schedules the first checks of a task that has started running. */
export function startChecks(core: Core, container: ContainerRecord, task: TaskRecord): void {
  for (const checkKind of CHECK_KINDS) {
    const config = checkConfigFor(task, container, checkKind);
    if (config === null) continue;
    task.checks = { sinceMs: core.now.steadyMs, failures: 0 };
    saveTask(core, task);
    scheduleCheck(core, container.containerId, checkKind, config.delayMs);
  }
}

/** Reschedules checks after an agent restart, with jitter so that they do not all run at once. */
export function resumeChecks(core: Core, container: ContainerRecord): void {
  for (const task of tasksIn(core, container.containerId)) {
    for (const checkKind of CHECK_KINDS) {
      const config = checkConfigFor(task, container, checkKind);
      if (config === null) continue;
      const untilFirstMs = config.delayMs - ageMs(core, task);
      const jitterMs = (core.random.uint32() / 2 ** 32) * config.intervalMs;
      scheduleCheck(core, container.containerId, checkKind, Math.max(untilFirstMs, jitterMs));
    }
  }
}

/** Called when the deadline `health:<id>` or `check:<id>` expires. */
export function onCheckDue(core: Core, container: ContainerRecord, checkKind: CheckKind): void {
  const task = checkedTask(core, container);
  const config = task === null ? null : checkConfigFor(task, container, checkKind);
  if (config === null) return;
  const { containerId: id } = container;
  const probe = createProbe(core, container, config.probe);
  emitEffect(core, { do: "run-check", id, checkKind, probe, timeoutMs: config.timeoutMs });
}

/** Applies a check's outcome. Ignored if the task is being killed or has terminated. */
export function onCheckCompleted(
  core: Core,
  id: ContainerId,
  checkKind: CheckKind,
  outcome: CheckOutcome,
): void {
  const container = core.containers.get(id);
  const task = container === undefined ? null : checkedTask(core, container);
  if (container === undefined || task === null) return;
  const scheduleNext = () =>
    scheduleCheck(core, id, checkKind, checkConfigFor(task, container, checkKind)?.intervalMs ?? 0);
  scheduleNext();
  if (outcome.kind === "skipped") {
    // Debug level: this can repeat at every check of a thousand tasks, and an unavailable runtime is logged elsewhere.
    core.logger.debug("check skipped", { task: task.taskId, checkKind, why: outcome.why });
    return;
  }
  const { check } = task.info;
  const health = checkKind === "health" ? healthConfigFor(task, container) : null;
  if (health !== null) {
    const isFirst = task.checks?.healthy === undefined;
    applyHealthResult(core, container, task, health, failureMessage(outcome));
    // An image's check changes its interval with the first result.
    if (isFirst && task.info.health_check === undefined) scheduleNext();
  } else if (check !== undefined)
    applyCheckResult(core, container, task, check, toCheckStatus(check, outcome));
}

function scheduleCheck(core: Core, id: ContainerId, checkKind: CheckKind, inMs: number): void {
  core.deadlines.set(`${checkKind}:${id}`, core.now.monotonicMs + inMs);
}

function checkConfigFor(
  task: TaskRecord,
  container: ContainerRecord,
  checkKind: CheckKind,
): CheckConfig | null {
  if (checkKind === "health") return healthConfigFor(task, container);
  return task.info.check === undefined ? null : checkConfig(task.info.check);
}

function healthConfigFor(task: TaskRecord, container: ContainerRecord): HealthCheckConfig | null {
  const { health_check } = task.info;
  return health_check === undefined ? imageCheckConfig(task, container) : healthCheckConfig(health_check);
}

function checkedTask(core: Core, container: ContainerRecord): TaskRecord | null {
  if (container.phase !== "running" || container.ending !== null) return null;
  return tasksIn(core, container.containerId)[0] ?? null;
}

function ageMs(core: Core, task: TaskRecord): number {
  return core.now.steadyMs - (task.checks?.sinceMs ?? core.now.steadyMs);
}

function applyHealthResult(
  core: Core,
  container: ContainerRecord,
  task: TaskRecord,
  config: HealthCheckConfig,
  failure: string | null,
): void {
  const before = task.checks ?? { sinceMs: core.now.steadyMs, failures: 0 };
  const { health, shouldReport, mustKill } = evaluateHealth(
    before,
    failure === null,
    ageMs(core, task),
    config,
  );
  if (!shouldReport) return;
  task.checks = { ...before, ...health };
  const reason = "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED";
  const count = `${health.failures} of ${config.failuresMax}`;
  const message = failure === null ? {} : { message: `Health check failed (${count}): ${failure}` };
  // If the update was dropped, the next check reports the change.
  if (!sendRunningUpdate(core, container, task, { reason, ...message })) {
    task.checks = { ...before, failures: health.failures };
  }
  if (mustKill) terminateContainer(core, container, "unhealthy", container.graceMs);
}

function applyCheckResult(
  core: Core,
  container: ContainerRecord,
  task: TaskRecord,
  check: CheckInfo,
  result: CheckStatusInfo,
): void {
  const before = task.checks ?? { sinceMs: core.now.steadyMs, failures: 0 };
  if (isSameResult(before.result ?? emptyCheckStatus(check), result)) return;
  task.checks = { ...before, result };
  const isQueued = sendRunningUpdate(core, container, task, { reason: "REASON_TASK_CHECK_STATUS_UPDATED" });
  if (!isQueued) task.checks = before;
}

/** Sends a status update that carries the latest results of both the health check and the general check. */
export function sendRunningUpdate(
  core: Core,
  container: ContainerRecord,
  task: TaskRecord,
  fields: Pick<StatusFields, "reason" | "message">,
): boolean {
  const { healthy, result } = task.checks ?? {};
  const latestResults = {
    ...(healthy === undefined ? {} : { healthy }),
    ...(result === undefined ? {} : { check_status: result }),
  };
  return enqueueStatus(
    core,
    task,
    commandStatus(core, task, container, { state: "TASK_RUNNING", ...fields, ...latestResults }),
  );
}

function createProbe(core: Core, container: ContainerRecord, definition: ProbeDefinition): Probe {
  if (definition.kind === "command") {
    const path = [...containerPath(core, container), `check-${randomUuid(core.random)}`];
    const command = withoutUserAndUris(definition.command);
    return { kind: "command", request: { path, kind: "debug", command, isEphemeral: true } };
  }
  const { protocol, ...rest } = definition;
  return { ...rest, ...probeAddress(container, protocol) };
}

/** As in Mesos, a check command's user and URIs are ignored. */
function withoutUserAndUris({ uris: _files, user: _user, ...command }: CommandInfo): CommandInfo {
  return command;
}
