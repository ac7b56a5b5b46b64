// Records the ground truth for each task: requests, log entries, containers, and the updates that its framework
// received. The checkers of invariants 2 and 5 read it.
import type { TaskStatus } from "../../src/contract/types.ts";
import type { HistoryEntry } from "../../src/master/types.ts";
import type { Event, TaskStatusUpdated } from "../../src/state/events.ts";
import type { TaskStatus as LoggedStatus } from "../../src/state/model.ts";
import { isTerminal } from "../../src/state/statuses.ts";
import type { SimContainer } from "../../src/testkit/virtual/sim-runtime.ts";

export interface TaskRecord {
  readonly frameworkId: string;
  readonly taskId: string;
  /** Index of the entry that launched it. */
  launchedAt: number | null;
  rejected: boolean;
  /** A kill was requested by its framework or by draining its agent. */
  killRequested: boolean;
  /** All tasks of its task group, if any. */
  group: readonly TaskRecord[];
  /** Its ACCEPT was sent more than once, so the framework may get an invalid-offers error. */
  repeated: boolean;
  readonly containers: SimContainer[];
  lostPower: boolean;
  /**
   * The master generated its terminal status. That is sent only once; later the framework learns it by reconciliation.
   */
  endedByMaster: boolean;
  /** The log shows a terminal state, which the framework may not have received yet. */
  hasEnded: boolean;
  /** The state of each of the agent's updates in the log, by UUID. */
  readonly updates: Map<string, string>;
  /** UUIDs of the updates that the framework has received. */
  readonly received: Set<string>;
  /** The terminal state that the framework received. */
  ended: { readonly state: string; readonly uuid: string | null } | null;
}

export class TaskLedger {
  readonly tasks = new Map<string, TaskRecord>();
  readonly removedFrameworks = new Set<string>();
  readonly tornDown = new Set<string>();
  readonly #launchedOn = new Map<string, TaskRecord[]>();

  of(frameworkId: string, taskId: string): TaskRecord {
    const key = `${frameworkId} ${taskId}`;
    const known = this.tasks.get(key);
    if (known !== undefined) return known;
    const fresh = newTaskRecord(frameworkId, taskId);
    this.tasks.set(key, fresh);
    return fresh;
  }

  committed({ index, events }: HistoryEntry): void {
    for (const event of events) this.#apply(index, event);
  }

  isRemoved(frameworkId: string): boolean {
    return this.removedFrameworks.has(frameworkId);
  }

  #launched(agentId: string, task: TaskRecord, index: number): void {
    task.launchedAt ??= index;
    const others = this.#launchedOn.get(agentId);
    if (others === undefined) this.#launchedOn.set(agentId, [task]);
    else others.push(task);
  }

  #apply(index: number, event: Event): void {
    switch (event.kind) {
      case "TaskLaunched":
        this.#launched(event.agentId, this.of(event.frameworkId, event.taskId), index);
        return;
      case "TaskGroupLaunched": {
        const group = event.tasks.map(({ taskId }) => this.of(event.frameworkId, taskId));
        for (const task of group) {
          task.group = group;
          this.#launched(event.agentId, task, index);
        }
        return;
      }
      case "AgentDrainStarted":
        for (const task of this.#launchedOn.get(event.agentId) ?? []) task.killRequested = true;
        return;
      case "TaskRefused":
        this.of(event.frameworkId, event.taskId).rejected = true;
        return;
      case "TaskStatusUpdated":
        updated(this.of(event.frameworkId, event.taskId), event);
        return;
      case "TaskRecovered":
        recovered(this.of(event.frameworkId, event.taskId), event.status);
        return;
      case "FrameworkRemoved":
        this.removedFrameworks.add(event.frameworkId);
        return;
      default:
        return;
    }
  }
}

/** True if a kill was requested for the task or its group, or if a task of its group failed or did not start. */
export function mayBeKilled({ killRequested, group }: TaskRecord): boolean {
  return killRequested || group.some((each) => each.killRequested || !hasNotFailed(each));
}

function hasNotFailed({ containers: [container], lostPower }: TaskRecord): boolean {
  return container !== undefined && !lostPower && (container.waitStatus ?? 0) === 0;
}

function updated(task: TaskRecord, { status: { uuid, state }, latestState }: TaskStatusUpdated): void {
  task.hasEnded ||= isTerminal(latestState);
  if (uuid !== null) task.updates.set(uuid, state);
  else if (isTerminal(state)) task.endedByMaster = true;
}

/**
 * If an agent reregisters without the task, the master generates the terminal status. Otherwise the agent reports it.
 */
function recovered(task: TaskRecord, { state }: LoggedStatus): void {
  if (ENDED_WITHOUT_AGENT.has(state)) task.endedByMaster = true;
}

const ENDED_WITHOUT_AGENT: ReadonlySet<string> = new Set(["TASK_LOST", "TASK_GONE", "TASK_DROPPED"]);

function newTaskRecord(frameworkId: string, taskId: string): TaskRecord {
  return {
    frameworkId,
    taskId,
    launchedAt: null,
    rejected: false,
    killRequested: false,
    group: [],
    repeated: false,
    containers: [],
    lostPower: false,
    endedByMaster: false,
    hasEnded: false,
    updates: new Map(),
    received: new Set(),
    ended: null,
  };
}

export function hexOf(bytes: Uint8Array | undefined): string | null {
  return bytes === undefined ? null : Buffer.from(bytes).toString("hex");
}

/** Summarizes a status for a failure report. */
export function describeStatus(status: TaskStatus): Readonly<Record<string, unknown>> {
  const { state, reason, message, source } = status;
  return { taskId: status.task_id.value, state, reason, message, source, uuid: hexOf(status.uuid) };
}
