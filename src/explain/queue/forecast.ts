// Runs the allocator and the queue forward on a copy of the state, to find when each demand starts its next task. Tasks
// run until their time limit, or for ever if they have none. No work arrives, and frameworks use what they are offered.

import {
  type Allocation,
  addFilter,
  allocate,
  allocateTo,
  ConstraintCache,
  expireFilters,
  type Resources,
  recoverResources,
  revive,
  suppress,
  without,
} from "../../allocator/index.ts";
import { heapPop, heapPush } from "../../kernel/heap.ts";
import { type AgentId, asId, asWallMillis, type FrameworkId, type Millis } from "../../kernel/ids.ts";
import { labelsOf } from "../../state/accounting/consumers.ts";
import type { Event } from "../../state/events.ts";
import { newTask } from "../../state/evolve/tasks.ts";
import { evolve } from "../../state/evolve.ts";
import { after, agentOf, frameworkOf } from "../../state/lookups.ts";
import type { ClusterState, Task } from "../../state/model.ts";
import { deletePair, setPair } from "../../state/pairs.ts";
import { allocateOptions } from "../../state/requirements.ts";
import { assignPreemptions } from "../../state/scheduling/demand/demands.ts";
import { DemandFit } from "../../state/scheduling/demand/fit.ts";
import { applyTerms } from "../../state/scheduling/demand/terms.ts";
import {
  AGENTS_PER_WORK,
  FORECAST_STEPS_MIN,
  FORECAST_WORK_MAX,
  RIVALRY_MS,
} from "../../state/scheduling/limits.ts";
import { reduceDemand } from "../../state/scheduling/log/evolve.ts";
import type { Demand, Preemption } from "../../state/scheduling/model.ts";
import { decideSchedulingPass } from "../../state/scheduling/pass.ts";
import { deleteRestartHold } from "../../state/scheduling/restarts/hold-index.ts";
import { demandNameOf } from "../../state/scheduling/restarts/lookups.ts";
import { SearchSchedule } from "../../state/scheduling/schedule.ts";
import { contestOptions } from "../../state/scheduling/shares/contest.ts";
import { RecentUsage, userOf } from "../../state/scheduling/shares/recent-usage.ts";
import { indexTask } from "../../state/scheduling/shares/task-index.ts";
import { type Waiting, waitingKey } from "../../state/scheduling/shares/waiting.ts";
import { toWallTime } from "../../state/wall-time.ts";
import { scratchCopy } from "./scratch.ts";

/** The work of considering a demand, apart from its agents, and of launching a task. */
const DEMAND_WORK = 20;
const LAUNCH_WORK = 30;
/** The tasks that one unit of work copies. */
const TASKS_PER_WORK = 4;

/**
 * Returns the estimated start of each demand by its key, in cluster time. A demand is missing if its start depends on tasks
 * without a time limit, or lies beyond the work that a forecast may do.
 * @param queue the demands, in order
 */
export function forecastStarts(
  state: ClusterState,
  now: Millis,
  queue: readonly Waiting[],
): ReadonlyMap<string, Millis> {
  const tasks = state.frameworks.values().reduce((all, each) => all + each.tasks.size, 0);
  const stepWork = state.agents.size / AGENTS_PER_WORK + DEMAND_WORK;
  const covered = queue.slice(0, Math.ceil(FORECAST_WORK_MAX / FORECAST_STEPS_MIN / stepWork));
  if (covered.length === 0 || tasks / TASKS_PER_WORK >= FORECAST_WORK_MAX) return new Map();
  return new Forecast(state, now, covered, tasks / TASKS_PER_WORK).run();
}

interface End {
  readonly at: Millis;
  /** Null for a moment at which only the queue may change. */
  readonly task: Task | null;
}

class Forecast {
  readonly #state: ClusterState;
  readonly #cache = new ConstraintCache();
  readonly #schedule = new SearchSchedule();
  readonly #ends: End[] = [];
  readonly #pending: Set<string>;
  readonly #starts = new Map<string, Millis>();
  readonly #usage: RecentUsage;
  /** Of the tasks that the forecast has launched. */
  readonly #owners = new Map<Task, string | undefined>();
  #now: Millis;
  #work: number;
  #launches = 0;

  constructor(real: ClusterState, now: Millis, covered: readonly Waiting[], work: number) {
    const state = scratchCopy(real);
    this.#state = state;
    this.#now = Math.max(now, state.time) as Millis;
    this.#usage = new RecentUsage(real, now);
    this.#work = work;
    this.#pending = new Set(covered.map(({ key }) => key));
    const demands = new Set(covered.map(({ demand }) => demand));
    this.#keepDemands((_, demand) => demands.has(demand));
    for (const { tasks } of state.frameworks.values())
      for (const task of tasks.values()) if (task.holdsResources) this.#scheduleEnd(task);
  }

  run(): ReadonlyMap<string, Millis> {
    this.#setClock(this.#now);
    this.#complete([...this.#state.preemption.active.values()]);
    heapPush(this.#ends, { at: after(this.#now, RIVALRY_MS), task: null }, isEarlier);
    do this.#settle();
    while (this.#goesOn && this.#advance());
    return this.#starts;
  }

  get #workLeft(): number {
    return FORECAST_WORK_MAX - this.#work - this.#schedule.work;
  }

  get #goesOn(): boolean {
    return this.#pending.size > 0 && this.#workLeft > 0;
  }

  #keepDemands(isKept: (frameworkId: FrameworkId, demand: Demand) => boolean): void {
    const { statements } = this.#state.preemption;
    for (const [id, statement] of statements)
      statements.set(id, { ...statement, demands: statement.demands.filter((each) => isKept(id, each)) });
  }

  /** Gives up the back half of the queue, which leaves the remaining work to the front. */
  #narrow(): void {
    const dropped = new Set([...this.#pending].slice(Math.ceil(this.#pending.size / 2)));
    for (const key of dropped) this.#pending.delete(key);
    if (dropped.size > 0) this.#keepDemands((id, demand) => !dropped.has(waitingKey(id, demand)));
  }

  /** Starts all that can start now. */
  #settle(): void {
    const first = this.#launches;
    for (let before = -1; this.#goesOn && before !== this.#launches;) {
      before = this.#launches;
      this.#allocate();
      this.#schedule.restart();
      do this.#pass();
      while (this.#goesOn && this.#schedule.isBehind);
    }
    // A demand that has just launched gets its next hold a moment later.
    const isArray = this.#state.preemption.statements
      .values()
      .some(({ demands }) => demands.some(({ wait }) => wait?.launchedAt === this.#now));
    if (this.#launches > first && isArray)
      heapPush(this.#ends, { at: after(this.#now, RIVALRY_MS), task: null }, isEarlier);
  }

  /** Moves to the next time at which tasks end. @returns false if there is none */
  #advance(): boolean {
    const [next] = this.#ends;
    if (next === undefined) return false;
    this.#setClock(Math.max(this.#now, next.at) as Millis);
    while ((this.#ends[0]?.at ?? Number.POSITIVE_INFINITY) <= this.#now)
      this.#end(heapPop(this.#ends, isEarlier)?.task ?? undefined);
    return true;
  }

  #setClock(now: Millis): void {
    this.#state.wall = asWallMillis(toWallTime(this.#state, now));
    this.#state.time = now;
    this.#usage.advance(now - this.#now);
    this.#now = now;
  }

  #allocate(): void {
    const state = this.#state;
    const { allocator } = state;
    expireFilters(allocator, this.#now);
    for (const { id, spec } of state.frameworks.values()) {
      const wanted = this.#offerableDemands(id).map(({ role }) => role);
      suppress(allocator, id, spec.roles);
      if (wanted.length > 0) revive(allocator, id, [...new Set(wanted)]);
    }
    while (this.#goesOn && allocator.live.all > 0) {
      const allocations = allocate(allocator, this.#now, {
        ...allocateOptions(state, this.#cache, this.#now),
        ...contestOptions(state, { now: this.#now, usage: this.#usage }, this.#schedule),
      });
      this.#work += state.frameworks.size + allocator.withFree.size;
      if (allocations.length === 0) return;
      for (const allocation of allocations) if (this.#goesOn) this.#use(allocation);
    }
  }

  #offerableDemands(frameworkId: FrameworkId): readonly Demand[] {
    return (
      this.#state.preemption.statements.get(frameworkId)?.demands.filter(({ gang }) => gang === undefined) ??
      []
    );
  }

  /** Launches what fits, in the framework's order, and declines the rest. */
  #use({ frameworkId, role, agentId, resources }: Allocation): void {
    const state = this.#state;
    const agent = state.allocator.agents.get(agentId);
    let rest = resources;
    for (const demand of this.#offerableDemands(frameworkId)) {
      this.#work += 1;
      if (demand.role !== role || agent === undefined || rest.length === 0) continue;
      const placement = new DemandFit(state, frameworkOf(state, frameworkId), demand, this.#cache);
      const fitting = Math.min(demand.count, placement.countIn(placement.roomOn(agentId, rest)));
      for (let left = fitting > 0 && placement.allows(agentId, agent) ? fitting : 0; left > 0; left--) {
        const used = placement.select(rest);
        rest = without(rest, used);
        this.#launch(frameworkId, demand, agentId, used, null);
      }
    }
    if (rest.length > 0) addFilter(state.allocator, frameworkId, role, agentId, rest, after(this.#now, 1));
  }

  #pass(): void {
    const state = this.#state;
    const { time: now, wall } = state;
    const workBefore = this.#workLeft;
    const decision = decideSchedulingPass(state, { now, wall, searches: this.#schedule, usage: this.#usage });
    for (const { demands } of state.preemption.statements.values())
      this.#work += DEMAND_WORK * demands.length;
    const started: Preemption[] = [];
    for (const event of decision.kind === "accepted" ? decision.events : []) {
      if (event.kind === "PreemptionStarted") started.push(event.preemption);
      else if (!isTimeout(event)) evolve(state, event, now, wall);
    }
    this.#complete(started);
    if ((workBefore - this.#workLeft) * FORECAST_STEPS_MIN > this.#workLeft) this.#narrow();
  }

  /** Ends the victims and launches the waiting tasks at once. */
  #complete(preemptions: readonly Preemption[]): void {
    const state = this.#state;
    const active = new Map(preemptions.map((each) => [each.id, each]));
    const assigned = assignPreemptions({ ...state.preemption, active });
    state.preemption.active.clear();
    for (const { frameworkId, taskIds } of preemptions.flatMap(({ victims }) => victims))
      for (const taskId of taskIds) this.#end(state.frameworks.get(frameworkId)?.tasks.get(taskId));
    for (const [demand, own] of assigned)
      for (const { frameworkId, agentId, held, grant } of own)
        if (state.agents.has(agentId))
          this.#launch(frameworkId, demand, agentId, held, grant?.backfillOf ?? null);
  }

  /** `evolve` would also change parts of the state that the copy shares. */
  #launch(
    frameworkId: FrameworkId,
    demand: Demand,
    agentId: AgentId,
    resources: Resources,
    backfillOf: number | null,
  ): void {
    const state = this.#state;
    const { id, role, priority, gang, timeLimitMs } = demand;
    // No real task id has a slash.
    const taskId = asId<Task["id"]>(`/${this.#launches++}`);
    const terms = {
      ...(id !== undefined && { demandId: id }),
      ...(id !== undefined && gang !== undefined && { gang: id }),
      ...(timeLimitMs !== undefined && { timeLimitMs }),
      ...(backfillOf !== null && { backfillOf }),
    };
    const launch = {
      frameworkId,
      taskId,
      agentId,
      role,
      resources,
      priority,
      terms,
      wire: {},
      executor: null,
    };
    const event = { kind: "TaskLaunched", ...launch } as const;
    const task = { ...newTask(event, state.wall), priority };
    applyTerms(task, terms, this.#now);
    allocateTo(state.allocator, frameworkId, role, agentId, resources);
    frameworkOf(state, frameworkId).tasks.set(taskId, task);
    indexTask(frameworkOf(state, frameworkId), task);
    setPair(agentOf(state, agentId).tasks, frameworkId, taskId, true);
    reduceDemand(state, [event]);
    this.#owners.set(task, demand.owner);
    this.#countUsage(task, 1);
    this.#useRestartHold(frameworkId, demand);
    this.#scheduleEnd(task);
    this.#work += LAUNCH_WORK;
    const key = waitingKey(frameworkId, demand);
    if (this.#pending.delete(key)) this.#starts.set(key, this.#now);
  }

  #useRestartHold(frameworkId: FrameworkId, { role, name }: Demand): void {
    const { restartHolds } = this.#state.preemption;
    const used = restartHolds
      .values()
      .find(
        (hold) =>
          hold.frameworkId === frameworkId && hold.role === role && demandNameOf(this.#state, hold) === name,
      );
    deleteRestartHold(restartHolds, used?.key ?? "");
    this.#work += restartHolds.size / TASKS_PER_WORK;
  }

  #scheduleEnd(task: Task | undefined): void {
    const at = task?.kill === null ? task.deadline?.endsBy : this.#now;
    if (task !== undefined && at !== undefined) heapPush(this.#ends, { at, task }, isEarlier);
  }

  /** The task's record belongs to the real state, so it is removed without being changed. */
  #end(task: Task | undefined): void {
    if (task?.holdsResources !== true) return;
    const { id, frameworkId, role, agentId, resources } = task;
    if (!frameworkOf(this.#state, frameworkId).tasks.delete(id)) return;
    deletePair(agentOf(this.#state, agentId).tasks, frameworkId, id);
    recoverResources(this.#state.allocator, frameworkId, role, agentId, resources);
    this.#countUsage(task, -1);
    this.#work += 1;
  }

  #countUsage(task: Task, sign: 1 | -1): void {
    const owner = this.#owners.get(task) ?? labelsOf(task).user;
    const user = userOf(this.#state, frameworkOf(this.#state, task.frameworkId), task.role, owner);
    this.#usage.count(user, task.resources, sign);
  }
}

function isEarlier(a: End, b: End): boolean {
  return a.at < b.at;
}

/** A task that has a restart hold is expected to return. */
function isTimeout(event: Event): boolean {
  return (
    event.kind === "RestartHoldsReleased" && event.releases.every(({ outcome }) => outcome === "expired")
  );
}
