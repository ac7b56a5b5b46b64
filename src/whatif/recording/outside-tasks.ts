// Finds the tasks that outside frameworks wanted, with their request times, demand and durations.
// A task is requested when its framework first states demand for it. Without stated demand, the estimate is the latest
// of: the start of the recording, the framework joining the role, its last REVIVE after a suppression, and its last
// decline of an offer that the task would have fit. A preempted task and its relaunch count as one task.

import { contains, formatResources, type Resources, sum } from "../../allocator/index.ts";
import { DEMAND_LABEL } from "../../contract/queue-labels.ts";
import { readTaskLabel } from "../../kernel/declarations/task-labels.ts";
import {
  asId,
  asMillis,
  type FrameworkId,
  type Millis,
  type RoleName,
  type TaskId,
} from "../../kernel/ids.ts";
import { DEMAND_SINCE } from "../../migrations/state/old-formats.ts";
import type { Event, EventOf, TaskLaunched } from "../../state/events.ts";
import { findTask } from "../../state/lookups.ts";
import type { ClusterState, Task } from "../../state/model.ts";
import { namedVolumeId } from "../../state/named-volumes/model.ts";
import type { VolumeUser } from "../../state/named-volumes/types.ts";
import type { Demand } from "../../state/scheduling/model.ts";
import type { TaskTerms } from "../../state/scheduling/queue-model.ts";
import { isTerminal } from "../../state/statuses.ts";
import { launchesOf } from "../../state/task-groups.ts";
import { DECLINES_RETAINED_MAX, UNSERVED_WAIT_MS_MIN } from "../limits.ts";
import type { StatsCollector } from "../report/stats.ts";
import type { Unknowns } from "../unknowns.ts";
import { declaredDemand, declaresPlacement, scalarsOf } from "./declared-demand.ts";
import { RecordedDemand, type Wait } from "./recorded-demand.ts";
import { RecordedGangs } from "./recorded-gangs.ts";
import type { RecordedTask } from "./recorded-task.ts";

export interface OutsideTasks {
  /** In launch order, followed by the tasks that never ran. */
  readonly tasks: readonly RecordedTask[];
  /** The tasks that were running at the start. Their duration counts from then. */
  readonly running: readonly RecordedTask[];
  /** The frameworks that sent REQUEST or launched a gang, or that ran while the log could not record it. */
  readonly statingFrameworks: ReadonlySet<FrameworkId>;
  /** False if the log's format was too old, at some point, to record demand. */
  readonly recordsDemand: boolean;
}

/** The events that change one framework's stated demand, other than launches. */
const DEMAND_EVENTS: ReadonlySet<Event["kind"]> = new Set<Event["kind"]>([
  "DemandStated",
  "FrameworkSubscribed",
  "FrameworkUpdated",
  "FrameworkDisconnected",
  "FrameworkRemoved",
]);

interface DeclinedOffer {
  readonly at: Millis;
  readonly resources: Resources;
}

interface TrackedTask {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  readonly agentId: string;
  readonly startedAt: Millis;
  readonly task: RecordedTask;
  endedAt: Millis | null;
}

export class OutsideTaskReader {
  readonly #state: ClusterState;
  readonly #from: Millis;
  readonly #stats: StatsCollector;
  readonly #isOutside: (id: FrameworkId) => boolean;
  readonly #tasks: RecordedTask[] = [];
  readonly #running: RecordedTask[] = [];
  readonly #demand: RecordedDemand = new RecordedDemand();
  readonly #gangs = new RecordedGangs();
  readonly #statingFrameworks: Set<FrameworkId> = new Set();
  /** The preempted tasks that have not been launched again, by `repeatKey`. */
  readonly #preempted: Map<string, TrackedTask[]> = new Map();
  /** The duration of the latest task that finished, by `workOf`. */
  readonly #durations: Map<string, number> = new Map();
  #recordsDemand = true;
  readonly #open: Map<string, TrackedTask> = new Map();
  readonly #ended: TrackedTask[] = [];
  readonly #since: Map<string, Millis> = new Map();
  readonly #declines: Map<string, DeclinedOffer[]> = new Map();

  /** @param state the caller applies each event between `before` and `after` */
  constructor(state: ClusterState, stats: StatsCollector, isOutside: (id: FrameworkId) => boolean) {
    const from = state.time;
    this.#state = state;
    this.#from = from;
    this.#stats = stats;
    this.#isOutside = isOutside;
    for (const framework of state.frameworks.values()) {
      for (const task of framework.tasks.values())
        if (task.holdsResources && isOutside(framework.id)) this.#adopt(task);
      this.#readDemand(framework.id, from);
    }
    for (const { id, users } of state.namedVolumes.values()) this.#mounted(id, users);
  }

  before(event: Event, time: Millis): void {
    if ("frameworkId" in event && event.frameworkId !== undefined && !this.#isOutside(event.frameworkId))
      return;
    this.#readOffers(event, time);
    this.#readTasks(event, time);
  }

  after(event: Event, time: Millis): void {
    if (DEMAND_EVENTS.has(event.kind) && "frameworkId" in event) this.#readDemand(event.frameworkId, time);
    if (event.kind === "LeaderElected")
      for (const id of this.#state.frameworks.keys()) this.#readDemand(id, time);
  }

  finish(unknowns: Unknowns): OutsideTasks {
    for (const { task, startedAt, endedAt } of this.#ended)
      if (endedAt !== null) task.durationMs = endedAt - startedAt;
    for (const wait of this.#demand.unserved()) this.#neverLaunched(wait);
    // The framework did not ask to run these again, so they needed at least the time that they had.
    for (const { task, startedAt, endedAt } of [...this.#preempted.values()].flat())
      task.durationMs = (endedAt ?? startedAt) - startedAt;
    this.#gangs.finish(unknowns);
    return {
      tasks: this.#tasks,
      running: this.#running,
      statingFrameworks: this.#statingFrameworks,
      recordsDemand: this.#recordsDemand,
    };
  }

  #adopt(task: Task): void {
    const { frameworkId, id: taskId, role } = task;
    const running = {
      frameworkId,
      taskId,
      role,
      demand: declaredDemand(this.#state, task),
      terms: ownTerms(task.terms),
      group: task.group && `running ${task.group.number}`,
      isPlacementAssumed: !declaresPlacement(task),
      requestedAt: this.#from,
      durationMs: null,
      withdrawnAt: null,
    };
    this.#running.push(running);
    this.#track(running, taskId, task.agentId, this.#from);
  }

  #track(task: RecordedTask, taskId: TaskId, agentId: string, startedAt: Millis): void {
    const { frameworkId } = task;
    this.#open.set(keyOf(frameworkId, taskId), {
      frameworkId,
      taskId,
      agentId,
      startedAt,
      task,
      endedAt: null,
    });
    this.#gangs.add(task, startedAt);
    if (task.demand.gang !== undefined) this.#statingFrameworks.add(frameworkId);
  }

  #mounted(volumeId: string, users: readonly VolumeUser[]): void {
    for (const { frameworkId, taskId } of users) {
      const task = this.#open.get(keyOf(frameworkId, taskId))?.task;
      if (task !== undefined) task.volumeId = volumeId;
    }
  }

  #readDemand(frameworkId: FrameworkId, time: Millis): void {
    const statement = this.#state.preemption.statements.get(frameworkId);
    const isRecorded = this.#state.format >= DEMAND_SINCE;
    this.#recordsDemand &&= isRecorded;
    if (!this.#isOutside(frameworkId)) return;
    if (statement !== undefined || !isRecorded) this.#statingFrameworks.add(frameworkId);
    this.#demand.update(frameworkId, statement?.demands ?? [], time);
  }

  /** The task is assumed to run as long as the latest task of the same demand that finished, or else indefinitely. */
  #neverLaunched({ frameworkId, demand: stated, since, withdrawnAt }: Wait): void {
    if (withdrawnAt !== null && withdrawnAt - since < UNSERVED_WAIT_MS_MIN) return;
    const { role, name } = stated;
    const demand = withResources(stated, scalarsOf(stated.resources));
    const budget = this.#state.preemption.statements
      .get(frameworkId)
      ?.budgets.find((each) => each.name === name);
    const taskId = asId<TaskId>(budget?.taskIdPrefixes[0] ?? name);
    const task = this.#taskFor({ frameworkId, taskId, role, demand, requestedAt: since });
    this.#gangs.add(task, since);
    const unnamed = workOf(frameworkId, { ...demand, name: "" });
    task.durationMs =
      this.#durations.get(workOf(frameworkId, demand)) ?? this.#durations.get(unnamed) ?? null;
    task.withdrawnAt = withdrawnAt;
    if (withdrawnAt === null) this.#stats.stillWaiting(task, since);
    else this.#stats.withdrawn(task, since, withdrawnAt);
  }

  /** Returns the preempted task that the request repeats, or else adds a task. */
  #taskFor(request: Omit<RecordedTask, "durationMs" | "withdrawnAt">): RecordedTask {
    const preempted = this.#preempted.get(repeatKey(request)) ?? [];
    // A request that is older than the preempted attempt is for another task.
    const isRepeat = (preempted[0]?.startedAt ?? Number.POSITIVE_INFINITY) <= request.requestedAt;
    const repeated = isRepeat ? preempted.shift() : undefined;
    if (repeated !== undefined) return repeated.task;
    const task = { ...request, durationMs: null, withdrawnAt: null };
    this.#tasks.push(task);
    return task;
  }

  #readOffers(event: Event, time: Millis): void {
    if (event.kind === "OffersAccepted" && event.unused.length > 0)
      this.#recordDecline(event.frameworkId, event.role, event.unused, time);
    if (event.kind === "OffersDeclined") {
      for (const offerId of event.offerIds) {
        const offer = this.#state.offers.get(offerId);
        if (offer !== undefined) this.#recordDecline(event.frameworkId, offer.role, offer.resources, time);
      }
    }
    if (event.kind === "FrameworkSubscribed" || event.kind === "FrameworkUpdated") this.#joined(event, time);
    if (event.kind === "FrameworkRevived") this.#revived(event, time);
  }

  #joined(event: EventOf<"FrameworkSubscribed"> | EventOf<"FrameworkUpdated">, time: Millis): void {
    const before = this.#state.frameworks.get(event.frameworkId)?.spec.roles ?? [];
    for (const role of event.spec.roles)
      if (!before.includes(role)) this.#since.set(keyOf(event.frameworkId, role), time);
  }

  #revived({ frameworkId, roles }: EventOf<"FrameworkRevived">, time: Millis): void {
    const suppressed = this.#state.frameworks.get(frameworkId)?.suppressedRoles ?? [];
    for (const role of roles) if (suppressed.includes(role)) this.#since.set(keyOf(frameworkId, role), time);
  }

  #recordDecline(frameworkId: FrameworkId, role: RoleName, resources: Resources, at: Millis): void {
    const list = this.#declines.getOrInsert(keyOf(frameworkId, role), []);
    list.push({ at, resources });
    if (list.length > DECLINES_RETAINED_MAX) list.shift();
  }

  #readTasks(event: Event, time: Millis): void {
    if (event.kind === "TaskLaunched" || event.kind === "TaskGroupLaunched") {
      this.#launched(launchesOf(event), time);
    }
    if (event.kind === "TaskUnreachable")
      this.#close(this.#open.get(keyOf(event.frameworkId, event.taskId)), time);
    if (event.kind === "TaskStatusUpdated" && isTerminal(event.latestState)) this.#terminated(event, time);
    if (event.kind === "TaskTimeLimitExtended") this.#extended(event);
    if (event.kind === "VolumeMounted") this.#mounted(namedVolumeId(event), event.users);
    if (event.kind === "TaskRecovered") this.#recovered(event);
    if (event.kind === "FrameworkRemoved" || event.kind === "AgentRemoved") {
      for (const open of [...this.#open.values()]) {
        const isAffected =
          event.kind === "AgentRemoved"
            ? open.agentId === event.agentId
            : open.frameworkId === event.frameworkId;
        if (isAffected) this.#close(open, time);
      }
    }
  }

  #extended({ frameworkId, taskId, timeLimitMs }: EventOf<"TaskTimeLimitExtended">): void {
    const task = this.#open.get(keyOf(frameworkId, taskId))?.task;
    if (task) task.terms = { ...task.terms, timeLimitMs: timeLimitMs + (task.terms?.graceMs ?? 0) };
  }

  /** A task group is one task in stated demand. */
  #launched(launches: readonly TaskLaunched[], time: Millis): void {
    const [first] = launches;
    if (first === undefined) return;
    const { frameworkId, role, agentId, priority = 0 } = first;
    const total = sum(launches.map(allocatedBy));
    const demandId = first.terms?.demandId ?? readTaskLabel(first.wire, DEMAND_LABEL) ?? first.terms?.gang;
    const wait = this.#demand.take(
      { frameworkId, role, agentId, resources: total, priority, demandId },
      time,
    );
    const requestedAt = wait?.since ?? this.#unstatedRequestTime(frameworkId, role, scalarsOf(total), time);
    const group = launches.length > 1 ? `launched ${this.#tasks.length}` : undefined;
    for (const launch of launches) {
      const { taskId } = launch;
      const launched = { ...launch, id: taskId, resources: allocatedBy(launch) };
      const demand =
        wait === undefined
          ? declaredDemand(this.#state, launched)
          : withResources(wait.demand, scalarsOf(launched.resources), launch === first);
      const task = this.#taskFor({
        frameworkId,
        taskId,
        role,
        demand,
        terms: ownTerms(launch.terms),
        group,
        isPlacementAssumed: wait === undefined && !declaresPlacement(launched),
        requestedAt,
      });
      this.#stats.started(task, requestedAt, time);
      this.#track(task, taskId, agentId, time);
    }
  }

  /** A framework that states its demand has not waited for a task that it did not state. */
  #unstatedRequestTime(frameworkId: FrameworkId, role: RoleName, demand: Resources, time: Millis): Millis {
    const isStating = this.#state.preemption.statements.has(frameworkId);
    return isStating ? time : this.#estimateRequestTime(frameworkId, role, demand, time);
  }

  #terminated({ frameworkId, taskId, latestState }: EventOf<"TaskStatusUpdated">, time: Millis): void {
    const key = keyOf(frameworkId, taskId);
    const open = this.#open.get(key);
    if (open === undefined) return;
    const { task, startedAt } = open;
    if (latestState === "TASK_FINISHED")
      this.#durations.set(workOf(frameworkId, task.demand), time - startedAt);
    if (
      latestState !== "TASK_KILLED" ||
      findTask(this.#state, frameworkId, taskId)?.preempted === undefined
    ) {
      this.#close(open, time);
      return;
    }
    this.#open.delete(key);
    this.#preempted.getOrInsert(repeatKey(task), []).push({ ...open, endedAt: time });
  }

  #estimateRequestTime(frameworkId: FrameworkId, role: RoleName, demand: Resources, time: Millis): Millis {
    const key = keyOf(frameworkId, role);
    const decline = this.#declines
      .get(key)
      ?.findLast(({ at, resources }) => at < time && contains(resources, demand));
    return asMillis(Math.max(this.#from, this.#since.get(key) ?? this.#from, decline?.at ?? this.#from));
  }

  #close(open: TrackedTask | undefined, time: Millis): void {
    if (open === undefined) return;
    open.endedAt = time;
    this.#gangs.ended(open.task);
    this.#ended.push(open);
    this.#open.delete(keyOf(open.frameworkId, open.taskId));
  }

  /** Reopens a task that was only unreachable. */
  #recovered({ frameworkId, taskId, status }: EventOf<"TaskRecovered">): void {
    if (isTerminal(status.state)) return;
    const at = this.#ended.findLastIndex(
      (open) => open.frameworkId === frameworkId && open.taskId === taskId,
    );
    const [open] = at < 0 ? [] : this.#ended.splice(at, 1);
    if (open === undefined) return;
    open.endedAt = null;
    this.#open.set(keyOf(frameworkId, taskId), open);
  }
}

function allocatedBy({ resources, executor }: TaskLaunched): Resources {
  return sum([resources, executor?.starts?.resources ?? []]);
}

/** The replay creates the named volumes separately. */
function withResources({ volumeDiskMb: _, ...demand }: Demand, scalars: Resources, hasPorts = true): Demand {
  const ports = demand.resources.filter(({ value }) => hasPorts && value.kind !== "scalar");
  return { ...demand, resources: sum([scalars, ports]), ...(!hasPorts && { dynamicPorts: 0 }) };
}

/** Omits what the recorded offers added. */
function ownTerms({ demandId: _id, backfillOf: _backfill, ...terms }: TaskTerms = {}): TaskTerms {
  return terms;
}

/** Identifies tasks that are interchangeable in the simulation. */
function shapeOf({
  frameworkId,
  role,
  demand,
}: Pick<RecordedTask, "frameworkId" | "role" | "demand">): string {
  return keyOf(frameworkId, `${role} ${demand.priority} ${formatResources(demand.resources)}`);
}

/** A member of a gang repeats only a member of the same gang. */
function repeatKey(task: Pick<RecordedTask, "frameworkId" | "role" | "demand">): string {
  return `${shapeOf(task)} ${task.demand.gang === undefined ? "" : task.demand.id}`;
}

function workOf(frameworkId: FrameworkId, demand: Demand): string {
  return `${shapeOf({ frameworkId, role: demand.role, demand })} ${demand.name}`;
}

function keyOf(frameworkId: FrameworkId, other: string): string {
  return JSON.stringify([frameworkId, other]);
}
