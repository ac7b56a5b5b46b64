// Invariant 2: no resource is offered or used twice, no task is launched twice, and no task is lost.

import type { HistoryEntry } from "../../src/master/types.ts";
import type { SimContainer, SimRuntime } from "../../src/simulation/virtual/sim-runtime.ts";
import { checkInvariants } from "../../src/state/check-invariants.ts";
import type { TaskLaunched, TaskStatusUpdated } from "../../src/state/events.ts";
import type { ClusterState } from "../../src/state/model.ts";
import { isTerminal } from "../../src/state/statuses.ts";
import { launchesOf } from "../../src/state/task-groups.ts";
import { type Check, CheckFailure, checkOf } from "./check.ts";
import type { TaskFacts, TaskLedger } from "./task-ledger.ts";

const check: Check = checkOf("nothing-twice");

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
  const isNews = isTerminal(event.latestState) && !hasEnded;
  check(!isKnown || isNews, "a status update is recorded twice in the log", () => ({ ...event, index }));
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
  const facts = ledger.of(frameworkId, taskId);
  const where = () => ({
    taskId,
    frameworkId,
    machine,
    before: facts.containers.map((each) => each.machine),
  });
  check(facts.launchedAt !== null, "a task started before its launch was committed", where);
  check(facts.containers.length === 0, "a task is started twice", where);
  facts.containers.push(container);
  checkRoom(ledger, runtime, size, machine);
}

/** Ignores removed frameworks: their resources are released while their containers are still in the grace period. */
function checkRoom(ledger: TaskLedger, runtime: SimRuntime, size: MachineSize, machine: string): void {
  const running = runtime.running().filter(({ frameworkId }) => !ledger.isRemoved(frameworkId));
  const cpuMillis = running.reduce((all, { spec }) => all + spec.limits.cpuMillis, 0);
  // A task in a group may exceed its own allocation by using the group's shared memory.
  const givenBytes = ({ limits }: SimContainer["spec"]): number =>
    limits.softMemoryBytes ?? limits.memoryBytes;
  const memoryBytes = running.reduce((all, { spec }) => all + givenBytes(spec), 0);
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
  for (const facts of ledger.tasks.values()) {
    if (facts.launchedAt === null || ledger.isRemoved(facts.frameworkId)) continue;
    if (stranded.has(facts.taskId) && facts.containers.length === 0) continue;
    check(facts.ended !== null, "a task was lost", () => summaryOf(facts));
  }
}

export function summaryOf(facts: TaskFacts): Readonly<Record<string, unknown>> {
  const { containers, updates, received, group, ...rest } = facts;
  return {
    ...rest,
    group: group.map(({ taskId }) => taskId),
    containers: containers.map(({ machine, waitStatus, signalled }) => ({ machine, waitStatus, signalled })),
    updates: [...updates].map(([uuid, state]) => `${state}${received.has(uuid) ? "" : " (not received)"}`),
  };
}
