// Invariant 2: no resource is offered or used twice, no task is launched twice, and no task is lost.

import type { HistoryEntry } from "../../src/master/types.ts";
import type { TaskLaunched, TaskStatusUpdated } from "../../src/state/events.ts";
import type { ClusterState } from "../../src/state/model.ts";
import { isTerminal } from "../../src/state/statuses.ts";
import { launchesOf } from "../../src/state/task-groups.ts";
import type { SimContainer, SimRuntime } from "../../src/testkit/virtual/sim-runtime.ts";
import { type Check, CheckFailure, createCheck } from "./check.ts";
import { checkInvariants } from "./state/check-invariants.ts";
import type { TaskLedger, TaskRecord } from "./task-ledger.ts";

const check: Check = createCheck("nothing-twice");

export interface MachineSize {
  readonly cpuMillis: number;
  readonly memoryBytes: number;
}

/** Must be called before the ledger records the entry. */
export function checkLaunches(ledger: TaskLedger, { index, events }: HistoryEntry): void {
  for (const event of events) {
    if (event.kind === "TaskStatusUpdated") checkUpdate(ledger, index, event);
    if (event.kind !== "TaskLaunched" && event.kind !== "TaskGroupLaunched") continue;
    for (const launch of launchesOf(event)) checkLaunch(ledger, index, launch);
  }
}

function checkLaunch(ledger: TaskLedger, index: number, launch: TaskLaunched): void {
  const { launchedAt } = ledger.of(launch.frameworkId, launch.taskId);
  check(launchedAt === null, "a task is launched twice in the log", () => ({ ...launch, index, launchedAt }));
}

/**
 * An agent retries an update, across leaders, until it is acknowledged. The log may record it once, and once more if
 * the retry reports that the task has since terminated.
 */
function checkUpdate(ledger: TaskLedger, index: number, event: TaskStatusUpdated): void {
  const { frameworkId, taskId, status } = event;
  const { updates, hasEnded } = ledger.of(frameworkId, taskId);
  const isKnown = status.uuid !== null && updates.has(status.uuid);
  const isNewlyTerminal = isTerminal(event.latestState) && !hasEnded;
  check(!isKnown || isNewlyTerminal, "a status update is recorded twice in the log", () => ({
    ...event,
    index,
  }));
}

/** Checks that the cluster state offers or uses no resource twice. */
export function checkState(state: ClusterState): void {
  try {
    checkInvariants(state);
  } catch (error) {
    throw new CheckFailure("nothing-twice", String(error), { events: state.eventCount });
  }
}

/**
 * Checks a started container: it is the task's only one, its launch is committed, and the machine has capacity for it.
 */
export function checkStart(
  ledger: TaskLedger,
  container: SimContainer,
  runtime: SimRuntime,
  size: MachineSize,
): void {
  const { frameworkId, taskId, machine } = container;
  const task = ledger.of(frameworkId, taskId);
  const details = () => ({
    taskId,
    frameworkId,
    machine,
    before: task.containers.map((each) => each.machine),
  });
  check(task.launchedAt !== null, "a task started before its launch was committed", details);
  check(task.containers.length === 0, "a task is started twice", details);
  task.containers.push(container);
  checkCapacity(ledger, runtime, size, machine);
}

/** Ignores removed frameworks: their resources are released while their containers are still in the grace period. */
function checkCapacity(ledger: TaskLedger, runtime: SimRuntime, size: MachineSize, machine: string): void {
  const running = runtime.running().filter(({ frameworkId }) => !ledger.isRemoved(frameworkId));
  const cpuMillis = running.reduce((all, { spec }) => all + spec.limits.cpuMillis, 0);
  // A task in a group may exceed its own allocation by using the group's shared memory.
  const allocatedBytes = ({ limits }: SimContainer["spec"]): number =>
    limits.softMemoryBytes ?? limits.memoryBytes;
  const memoryBytes = running.reduce((all, { spec }) => all + allocatedBytes(spec), 0);
  check(
    cpuMillis <= size.cpuMillis && memoryBytes <= size.memoryBytes,
    "tasks exceed their machine's capacity",
    () => ({ machine, used: { cpuMillis, memoryBytes }, size, tasks: running.map(({ taskId }) => taskId) }),
  );
}

/**
 * Final check: every launched task of a remaining framework has a terminal state that the framework knows.
 * @param stranded permanently unreachable tasks, exempt if they never ran
 */
export function checkNoneLost(ledger: TaskLedger, stranded: ReadonlySet<string>): void {
  for (const task of ledger.tasks.values()) {
    if (task.launchedAt === null || ledger.isRemoved(task.frameworkId)) continue;
    if (stranded.has(task.taskId) && task.containers.length === 0) continue;
    check(task.ended !== null, "a task was lost", () => summarizeTask(task));
  }
}

export function summarizeTask(task: TaskRecord): Readonly<Record<string, unknown>> {
  const { containers, updates, received, group, ...rest } = task;
  return {
    ...rest,
    group: group.map(({ taskId }) => taskId),
    containers: containers.map(({ machine, waitStatus, signalled }) => ({ machine, waitStatus, signalled })),
    updates: [...updates].map(([uuid, state]) => `${state}${received.has(uuid) ? "" : " (not received)"}`),
  };
}
