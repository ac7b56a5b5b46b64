// Recovers from lost messages: after each subscription, and periodically for the containers that are in transition.
import type { TaskRef } from "../../runtime/core.ts";
import {
  CHECKS_PER_STEP_MAX,
  PLACEMENT_WAIT_MS,
  RECONCILE_INTERVAL_MS,
  WAIT_CHECK_MS_MAX,
  WAIT_CHECK_MS_MIN,
} from "./limits.ts";
import { probeAgent } from "./lost-agents.ts";
import type { CoreState, Tracked, Wait } from "./model.ts";
import { reviveAgain } from "./offers.ts";
import { sendKillIfDue } from "./status-updates.ts";
import { call, containerIdOf, type Step, schedule } from "./step.ts";
import { FRAMEWORK_KEY } from "./store-entries.ts";

/** Earlier calls may have been lost, and earlier offers are invalid. */
export function onSubscribed(step: Step, frameworkId: string): void {
  const { state, nowMs } = step;
  if (state.frameworkId !== frameworkId) step.writes.push([FRAMEWORK_KEY, frameworkId]);
  state.frameworkId = frameworkId;
  state.isSubscribed = true;
  state.unconfirmed.clear();
  const ids = [...state.containers.all(), ...state.leftovers.values()].map(({ id }) => id);
  const tasks = ids.flatMap((id) => taskRefOf(state, id) ?? []);
  // The reconciliation is repeated until the master has responded for the task.
  for (const id of tasks.map(({ taskId }) => containerIdOf(taskId)))
    state.checks.set(
      id,
      Math.min(state.checks.get(id) ?? Number.POSITIVE_INFINITY, nowMs + RECONCILE_INTERVAL_MS),
    );
  reconcile(step, tasks);
  // Implicit reconciliation finds the tasks that belong to no container.
  call(step, { kind: "reconcile", tasks: [] });
  for (const container of state.containers.all()) sendKillIfDue(step, container);
  for (const role of state.roles.keys()) state.roles.set(role, "offered");
  for (const wait of state.waiting.values()) {
    wait.since = nowMs;
    state.roles.set(wait.role, "offered");
    step.revive.add(wait.role);
  }
  step.offerCalls.push({ kind: "roles", roles: [...state.roles.keys()] });
}

function taskRefOf({ containers, leftovers }: CoreState, id: string): Required<TaskRef> | undefined {
  const container = containers.get(id);
  const taskId = container?.task?.id ?? leftovers.get(id)?.taskId;
  const agentId = (container?.home ?? leftovers.get(id))?.agentId;
  return taskId === undefined || agentId === undefined ? undefined : { taskId, agentId };
}

function reconcile(step: Step, tasks: readonly TaskRef[]): void {
  if (tasks.length > 0) call(step, { kind: "reconcile", tasks });
}

/** Handles one batch. If more checks are due, the next step runs immediately. */
export function runChecks(step: Step): void {
  const { state, nowMs } = step;
  const due = [...state.checks].filter(([, at]) => at <= nowMs).slice(0, CHECKS_PER_STEP_MAX);
  const tasks: TaskRef[] = [];
  for (const [id] of due) {
    state.checks.delete(id);
    const [container, wait, task] = [state.containers.get(id), state.waiting.get(id), taskRefOf(state, id)];
    if (task !== undefined) {
      state.checks.set(id, nowMs + RECONCILE_INTERVAL_MS);
      if (!awaitsAccept(step, id)) tasks.push(task);
      if (container !== undefined && !state.unconfirmed.has(id)) sendKillIfDue(step, container);
    } else if (container !== undefined && wait !== undefined) checkWait(step, container, wait);
    else if (container !== undefined) schedule(step, container, false);
  }
  reconcile(step, tasks);
}

/**
 * A reconciliation that overtook the ACCEPT would report the task as gone, and the container would start twice. So the
 * offer is declined first, which also frees it if the ACCEPT was lost.
 */
function awaitsAccept(step: Step, id: string): boolean {
  const launch = step.state.unconfirmed.get(id);
  if (launch === undefined) return false;
  if (step.nowMs - (launch.sentAt ?? step.nowMs) < RECONCILE_INTERVAL_MS / 2) return true;
  step.offerCalls.push({ kind: "decline", offerIds: [launch.offerId], refuseSeconds: 0 });
  return false;
}

function checkWait(step: Step, container: Tracked, { since, ...wait }: Wait): void {
  const { state, nowMs } = step;
  const waitedMs = nowMs - since;
  const intervalMs = container.goal === "restart" ? Math.min(waitedMs, WAIT_CHECK_MS_MAX) : 0;
  state.checks.set(container.id, nowMs + Math.max(intervalMs, WAIT_CHECK_MS_MIN));
  if (container.home !== undefined) probeAgent(step, container.id, container.home.agentId);
  // The last REVIVE, or the role update before it, may have been lost.
  if (waitedMs > PLACEMENT_WAIT_MS / 2 && !step.revive.has(wait.role)) {
    if (!wait.wasRejected) step.offerCalls.push({ kind: "roles", roles: [...state.roles.keys()] });
    reviveAgain(step, wait.role);
  }
  if (nowMs - Math.max(since, state.progressAt) >= PLACEMENT_WAIT_MS || waitedMs >= WAIT_CHECK_MS_MAX)
    step.effects.push({ kind: "overdue", id: container.id, waitedMs, ...wait });
}
