// Extracts a workload from a log, independent of the offers that were made: each framework's tasks with their request
// times and durations, its responses to offers, and the lifecycle events of frameworks and agents.
// The log does not record when a task was requested. The estimate is the latest of: the start of the recording, the
// framework joining the role, its last REVIVE after a suppression, and its last decline of an offer that the task would
// have fit.
import { add, contains, type Resources } from "../../allocator/index.ts";
import { asMillis, type FrameworkId, type Millis, type RoleName, type TaskId } from "../../kernel/ids.ts";
import type { Entry } from "../../state/codec.ts";
import type { Event, EventOf, TaskLaunched } from "../../state/events.ts";
import { evolve } from "../../state/evolve.ts";
import type { ClusterState } from "../../state/model.ts";
import { isTerminal } from "../../state/statuses.ts";
import { launchesOf } from "../../state/task-groups.ts";
import { DECLINES_RETAINED_MAX, STEPS_PER_REPORT } from "./limits.ts";
import { type OfferBehavior, OfferBehaviorReader } from "./offer-behavior.ts";
import { type RunResult, StatsCollector } from "./stats.ts";

export interface RecordedTask {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  readonly role: RoleName;
  /**
   * The scalar resources of the task and of an executor that it started. Ports are ignored: another agent would offer
   * other ports.
   */
  readonly demand: Resources;
  readonly requestedAt: Millis;
  /** Null if the task was still running at the end of the recording. */
  durationMs: number | null;
}

/** The exit of a task that was already running at the start of the recording. */
interface RecordedExit {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  readonly at: Millis;
}

export interface Recording {
  readonly from: Millis;
  readonly until: Millis;
  /** Changes to frameworks, agents, weights, quotas and settings. Excludes offer and task events. */
  readonly lifecycleEvents: readonly { readonly at: Millis; readonly event: Event }[];
  /** In launch order. */
  readonly tasks: readonly RecordedTask[];
  readonly exits: readonly RecordedExit[];
  readonly behaviors: ReadonlyMap<FrameworkId, OfferBehavior>;
  /** The statistics of the actual history. */
  readonly run: RunResult;
}

const LIFECYCLE_EVENTS: ReadonlySet<Event["kind"]> = new Set<Event["kind"]>([
  "LeaderElected",
  "FrameworkSubscribed",
  "FrameworkUpdated",
  "FrameworkDisconnected",
  "FrameworkRemoved",
  "FrameworkSuppressed",
  "FrameworkRevived",
  "AgentRegistered",
  "AgentReregistered",
  "AgentCorrected",
  "AgentDisconnected",
  "AgentUnreachable",
  "AgentRemoved",
  "AgentDeactivated",
  "AgentReactivated",
  "AgentDrainStarted",
  "AgentDrained",
  "MaintenanceScheduled",
  "MaintenanceStarted",
  "MaintenanceStopped",
  "AgentResourcesConverted",
  "ExecutorExited",
  "WeightsUpdated",
  "QuotasUpdated",
  "PolicyChanged",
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
  /** Null if the task was launched before the recording. */
  readonly task: RecordedTask | null;
  endedAt: Millis | null;
}

/** Yields the number of entries processed. @param state the state before the first entry; it is advanced to the end */
export function* record(state: ClusterState, entries: readonly Entry[]): Generator<number, Recording> {
  const until = asMillis(Math.max(state.time, entries.at(-1)?.time ?? state.time));
  // The empty state before bootstrap has no time.
  const from = state.time > 0 ? state.time : (entries[0]?.time ?? state.time);
  const builder = new RecordingBuilder(state, from, until);
  for (const [done, entry] of entries.entries()) {
    if (done % STEPS_PER_REPORT === 0) yield done;
    for (const event of entry.events) builder.read(event, entry.time);
  }
  return builder.finish();
}

class RecordingBuilder {
  readonly #state: ClusterState;
  readonly #from: Millis;
  readonly #until: Millis;
  readonly #stats: StatsCollector;
  readonly #behaviorReader: OfferBehaviorReader;
  readonly #lifecycleEvents: { at: Millis; event: Event }[] = [];
  readonly #tasks: RecordedTask[] = [];
  readonly #open: Map<string, TrackedTask> = new Map();
  readonly #ended: TrackedTask[] = [];
  readonly #since: Map<string, Millis> = new Map();
  readonly #declines: Map<string, DeclinedOffer[]> = new Map();

  constructor(state: ClusterState, from: Millis, until: Millis) {
    this.#state = state;
    this.#from = from;
    this.#until = until;
    this.#stats = new StatsCollector(from, until);
    this.#behaviorReader = new OfferBehaviorReader();
    for (const framework of state.frameworks.values()) {
      for (const task of framework.tasks.values()) {
        if (!task.holdsResources) continue;
        const { id: taskId, agentId } = task;
        const open = { frameworkId: framework.id, taskId, agentId, startedAt: this.#from };
        this.#open.set(keyOf(framework.id, taskId), { ...open, task: null, endedAt: null });
      }
    }
  }

  read(event: Event, time: Millis): void {
    this.#stats.advance(this.#state, time);
    if (LIFECYCLE_EVENTS.has(event.kind)) this.#lifecycleEvents.push({ at: time, event });
    this.#behaviorReader.read(this.#state, event, time);
    this.#readOffers(event, time);
    this.#readTasks(event, time);
    evolve(this.#state, event, time);
  }

  finish(): Recording {
    for (const open of this.#ended) {
      if (open.task !== null && open.endedAt !== null) open.task.durationMs = open.endedAt - open.startedAt;
    }
    const exits = this.#ended.flatMap(({ frameworkId, taskId, task, endedAt }) =>
      task === null && endedAt !== null ? [{ frameworkId, taskId, at: endedAt }] : [],
    );
    return {
      from: this.#from,
      until: this.#until,
      lifecycleEvents: this.#lifecycleEvents,
      tasks: this.#tasks,
      exits,
      behaviors: this.#behaviorReader.behaviors(this.#state, this.#until),
      run: this.#stats.finish(this.#state),
    };
  }

  #readOffers(event: Event, time: Millis): void {
    if (event.kind === "OffersMade") for (const offer of event.offers) this.#stats.offered(offer);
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
    const key = keyOf(frameworkId, role);
    const list = this.#declines.get(key) ?? [];
    list.push({ at, resources });
    if (list.length > DECLINES_RETAINED_MAX) list.shift();
    this.#declines.set(key, list);
  }

  #readTasks(event: Event, time: Millis): void {
    if (event.kind === "TaskLaunched" || event.kind === "TaskGroupLaunched") {
      for (const launch of launchesOf(event)) this.#launched(launch, time);
    }
    const hasExited =
      event.kind === "TaskUnreachable" ||
      (event.kind === "TaskStatusUpdated" && isTerminal(event.latestState));
    if (hasExited) this.#close(this.#open.get(keyOf(event.frameworkId, event.taskId)), time);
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

  #launched(event: TaskLaunched, time: Millis): void {
    const { frameworkId, taskId, role, agentId } = event;
    const demand = demandOf(event);
    const requestedAt = this.#estimateRequestTime(frameworkId, role, demand, time);
    const task: RecordedTask = { frameworkId, taskId, role, demand, requestedAt, durationMs: null };
    this.#tasks.push(task);
    this.#stats.started(task, requestedAt, time);
    const open = { frameworkId, taskId, agentId, startedAt: time, task, endedAt: null };
    this.#open.set(keyOf(frameworkId, taskId), open);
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

function demandOf({ resources, executor }: TaskLaunched): Resources {
  const starts = executor?.starts?.resources ?? [];
  return add(
    resources.filter(({ value }) => value.kind === "scalar"),
    starts.filter(({ value }) => value.kind === "scalar"),
  );
}

export function keyOf(frameworkId: FrameworkId, other: string): string {
  return JSON.stringify([frameworkId, other]);
}
