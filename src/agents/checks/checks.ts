// Schedules task checks and health checks and applies their outcomes, as Mesos' built-in executors do. Reported results
// are checkpointed with the task, so that they are not reported again after an agent restart. Custom executors check
// their own tasks.
import type { CheckInfo, CheckStatusInfo, CommandInfo } from "../../contract/types.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import { uuidFrom } from "../../kernel/random.ts";
import { type Core, perform, saveTask, tasksIn } from "../core.ts";
import { end } from "../ending.ts";
import type { ContainerRecord, TaskRecord } from "../records.ts";
import { enqueue } from "../status-streams.ts";
import { commandStatus, type StatusFacts } from "../statuses.ts";
import { pathOf, placeOf } from "./addresses.ts";
import { judge } from "./health.ts";
import { complaint, emptyResult, isSameResult, type Outcome, resultOf } from "./outcome.ts";
import type { Asked, Purpose } from "./question.ts";
import { checkTerms, type HealthTerms, healthTerms, type Question, type Terms } from "./terms.ts";

const PURPOSES: readonly Purpose[] = ["health", "check"];

/** Schedules the first checks of a task that has started running. */
export function beginChecks(core: Core, { containerId }: ContainerRecord, task: TaskRecord): void {
  for (const purpose of PURPOSES) {
    const terms = termsOf(task, purpose);
    if (terms === null) continue;
    task.checks = { sinceMs: core.now.steadyMs, failures: 0 };
    saveTask(core, task);
    plan(core, containerId, purpose, terms.delayMs);
  }
}

/** Reschedules checks after an agent restart, with jitter so that they do not all run at once. */
export function resumeChecks(core: Core, { containerId }: ContainerRecord): void {
  for (const task of tasksIn(core, containerId)) {
    for (const purpose of PURPOSES) {
      const terms = termsOf(task, purpose);
      if (terms === null) continue;
      const untilFirstMs = terms.delayMs - ageMs(core, task);
      const anyMs = (core.random.uint32() / 2 ** 32) * terms.intervalMs;
      plan(core, containerId, purpose, Math.max(untilFirstMs, anyMs));
    }
  }
}

/** Called when the deadline `health:<id>` or `check:<id>` expires. */
export function checkDue(core: Core, container: ContainerRecord, purpose: Purpose): void {
  const task = checkedTask(core, container);
  const terms = task === null ? null : termsOf(task, purpose);
  if (terms === null) return;
  const { containerId: id } = container;
  const asked = askedOf(core, container, terms.question);
  perform(core, { do: "ask", id, purpose, asked, timeoutMs: terms.timeoutMs });
}

/** Applies a check's outcome. Ignored if the task is being killed or has terminated. */
export function checked(core: Core, id: ContainerId, purpose: Purpose, outcome: Outcome): void {
  const container = core.containers.get(id);
  const task = container === undefined ? null : checkedTask(core, container);
  if (container === undefined || task === null) return;
  plan(core, id, purpose, termsOf(task, purpose)?.intervalMs ?? 0);
  if (outcome.kind === "not-made") {
    // Debug level: this can repeat at every check of a thousand tasks, and an unavailable runtime is logged elsewhere.
    core.tracer.debug("check skipped", { task: task.taskId, purpose, why: outcome.why });
    return;
  }
  const { health_check, check } = task.info;
  if (purpose === "health" && health_check !== undefined) {
    takeHealth(core, container, task, healthTerms(health_check), complaint(outcome));
  } else if (check !== undefined) takeResult(core, container, task, check, resultOf(check, outcome));
}

function plan(core: Core, id: ContainerId, purpose: Purpose, inMs: number): void {
  core.deadlines.set(`${purpose}:${id}`, core.now.monotonicMs + inMs);
}

function termsOf({ info: { health_check, check } }: TaskRecord, purpose: Purpose): Terms | null {
  if (purpose === "health") return health_check === undefined ? null : healthTerms(health_check);
  return check === undefined ? null : checkTerms(check);
}

function checkedTask(core: Core, container: ContainerRecord): TaskRecord | null {
  if (container.phase !== "running" || container.ending !== null) return null;
  return tasksIn(core, container.containerId)[0] ?? null;
}

function ageMs(core: Core, task: TaskRecord): number {
  return core.now.steadyMs - (task.checks?.sinceMs ?? core.now.steadyMs);
}

function takeHealth(
  core: Core,
  container: ContainerRecord,
  task: TaskRecord,
  terms: HealthTerms,
  wrong: string | null,
): void {
  const before = task.checks ?? { sinceMs: core.now.steadyMs, failures: 0 };
  const { health, isNews, mustEnd } = judge(before, wrong === null, ageMs(core, task), terms);
  if (!isNews) return;
  task.checks = { ...before, ...health };
  const reason = "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED";
  const count = `${health.failures} of ${terms.failuresMax}`;
  const message = wrong === null ? {} : { message: `Health check failed (${count}): ${wrong}` };
  // If the update was dropped, the next check reports the change.
  if (!tell(core, container, task, { reason, ...message })) {
    task.checks = { ...before, failures: health.failures };
  }
  if (mustEnd) end(core, container, "unhealthy", container.graceMs);
}

function takeResult(
  core: Core,
  container: ContainerRecord,
  task: TaskRecord,
  check: CheckInfo,
  result: CheckStatusInfo,
): void {
  const before = task.checks ?? { sinceMs: core.now.steadyMs, failures: 0 };
  if (isSameResult(before.result ?? emptyResult(check), result)) return;
  task.checks = { ...before, result };
  const isTold = tell(core, container, task, { reason: "REASON_TASK_CHECK_STATUS_UPDATED" });
  if (!isTold) task.checks = before;
}

/** Sends a status update that carries the latest results of both the health check and the general check. */
function tell(
  core: Core,
  container: ContainerRecord,
  task: TaskRecord,
  facts: Pick<StatusFacts, "reason" | "message">,
): boolean {
  const { healthy, result } = task.checks ?? {};
  const known = {
    ...(healthy === undefined ? {} : { healthy }),
    ...(result === undefined ? {} : { check_status: result }),
  };
  return enqueue(
    core,
    task,
    commandStatus(core, task, container, { state: "TASK_RUNNING", ...facts, ...known }),
  );
}

function askedOf(core: Core, container: ContainerRecord, question: Question): Asked {
  if (question.kind === "command") {
    const path = [...pathOf(core, container), `check-${uuidFrom(core.random)}`];
    const command = inContainer(question.command);
    return { kind: "command", order: { path, kind: "debug", command, isPassing: true } };
  }
  const { protocol, ...rest } = question;
  return { ...rest, ...placeOf(container, protocol) };
}

/** As in Mesos, a check command's user and URIs are ignored. */
function inContainer({ uris: _files, user: _user, ...command }: CommandInfo): CommandInfo {
  return command;
}
