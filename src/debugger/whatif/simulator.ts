// Simulates a cluster from a recording. Frameworks and agents join and leave as recorded, and frameworks request the
// tasks that they launched or waited for. Offers and preemptions come from the production `decide`, `evolve` and
// allocator, running on the log's clock.
import { nextFilterExpiry, type Resources } from "../../allocator/index.ts";
import {
  asId,
  asMillis,
  asWallMillis,
  type FrameworkId,
  type Millis,
  type OfferId,
  type TaskId,
} from "../../kernel/ids.ts";
import type { Command, Context } from "../../state/commands.ts";
import { rescindConflictingOffers } from "../../state/decide/offers/conflicts.ts";
import { decide } from "../../state/decide.ts";
import type { Event } from "../../state/events.ts";
import { evolve } from "../../state/evolve.ts";
import { agentOf } from "../../state/lookups.ts";
import type { ClusterState, Offer } from "../../state/model.ts";
import { SearchSchedule } from "../../state/scheduling/schedule.ts";
import { Lifecycle } from "./lifecycle.ts";
import {
  IDLE_CYCLES_MAX,
  IDLE_DOUBLINGS_MAX,
  IDLE_INTERVAL_MS,
  STEPS_PER_REPORT,
  VICTIM_EXIT_MS,
} from "./limits.ts";
import { DEFAULT_BEHAVIOR, refuseMsAt } from "./offer-behavior.ts";
import { type PendingTask, PendingTasks } from "./pending-tasks.ts";
import { keyOf, type RecordedTask, type Recording } from "./recording.ts";
import { SimulatedPreemption } from "./simulated-preemption.ts";
import { type RunResult, StatsCollector } from "./stats.ts";
import { TimedQueue } from "./timed-queue.ts";

/** One launch of a recorded task. */
interface Attempt {
  readonly task: RecordedTask;
  readonly taskId: TaskId;
  readonly startedAt: Millis;
}

/**
 * Yields the number of milliseconds simulated so far.
 * @param state the state at the start of the recording; it is mutated
 * @param policy events that change the policy, applied first
 * @param policyOf adapts a recorded event to that policy; null drops the event
 */
export function* simulate(
  state: ClusterState,
  recording: Recording,
  policy: readonly Event[],
  policyOf: (event: Event) => Event | null,
): Generator<number, RunResult> {
  const simulator = new Simulator(state, recording, policyOf);
  simulator.start(policy);
  for (let steps = 0; simulator.next <= recording.until; steps++) {
    if (steps % STEPS_PER_REPORT === 0) yield simulator.next - recording.from;
    simulator.step();
  }
  return simulator.finish();
}

class Simulator {
  readonly #state: ClusterState;
  readonly #recording: Recording;
  readonly #policyOf: (event: Event) => Event | null;
  readonly #stats: StatsCollector;
  readonly #lifecycle: Lifecycle;
  readonly #arrivals: TimedQueue<RecordedTask> = new TimedQueue();
  readonly #withdrawals: TimedQueue<PendingTask> = new TimedQueue();
  readonly #exits: TimedQueue<Attempt & { readonly isPreempted: boolean }> = new TimedQueue();
  readonly #responses: TimedQueue<OfferId> = new TimedQueue();
  readonly #pending: PendingTasks;
  readonly #preemption: SimulatedPreemption;
  readonly #searches: SearchSchedule = new SearchSchedule();
  /** The attempts that are running and have not been killed, by framework and task id. */
  readonly #attempts: Map<string, Attempt> = new Map();
  #now: Millis;
  #lifecycleIndex = 0;
  #started = 0;
  #cycleAt: number;
  /** The number of allocation cycles since anything other than a declined offer happened. */
  #idleCycles = 0;
  #pausedUntil = 0;

  constructor(state: ClusterState, recording: Recording, policyOf: (event: Event) => Event | null) {
    this.#state = state;
    this.#recording = recording;
    this.#policyOf = policyOf;
    this.#stats = new StatsCollector(recording.from, recording.until);
    this.#now = recording.from;
    this.#cycleAt = recording.from;
    this.#pending = new PendingTasks(state);
    this.#preemption = new SimulatedPreemption(state, this.#pending, recording.statingFrameworks, (command) =>
      this.#submit(command),
    );
    this.#lifecycle = new Lifecycle(state, (frameworkId, role) => this.#pending.has(frameworkId, role));
    for (const task of recording.tasks) this.#arrivals.add(task.requestedAt, task);
    for (const task of recording.running) this.#track(task, task.taskId);
  }

  /** Rescinds outstanding offers, in the baseline too, because they were made under the earlier policy. */
  start(policy: readonly Event[]): void {
    for (const event of policy) evolve(this.#state, event, this.#now);
    this.#lifecycle.rescind(() => true, this.#now);
  }

  get next(): number {
    return Math.min(
      this.#recording.lifecycleEvents[this.#lifecycleIndex]?.at ?? Number.POSITIVE_INFINITY,
      this.#arrivals.next,
      this.#withdrawals.next,
      this.#exits.next,
      this.#preemption.next,
      this.#responses.next,
      nextFilterExpiry(this.#state.allocator) ?? Number.POSITIVE_INFINITY,
      this.#nextTimeout,
      this.#cycleAt,
    );
  }

  /** When the oldest offer times out. */
  get #nextTimeout(): number {
    const { offerTimeoutMs } = this.#state.policy;
    if (offerTimeoutMs === null) return Number.POSITIVE_INFINITY;
    for (const { madeAt } of this.#state.offers.values()) return madeAt + offerTimeoutMs;
    return Number.POSITIVE_INFINITY;
  }

  /** Processes everything that is due at the next timestamp, then runs an allocation cycle if one is due. */
  step(): void {
    const now = asMillis(Math.max(this.#now, this.next));
    this.#stats.advance(this.#state, now);
    this.#now = now;
    this.#applyLifecycleEvents();
    this.#finishTasks();
    for (let task = this.#arrivals.takeDue(now); task !== undefined; task = this.#arrivals.takeDue(now))
      this.#arrive(task, task.requestedAt);
    this.#withdrawTasks();
    const expiry = nextFilterExpiry(this.#state.allocator);
    if (expiry !== null && expiry <= now) {
      evolve(this.#state, { kind: "FiltersExpired", until: now }, now);
      this.#cycleAt = Math.min(this.#cycleAt, Math.max(now, this.#pausedUntil));
    }
    this.#respondToDueOffers();
    this.#expireOffers();
    this.#lifecycle.applyDeferred(now);
    this.#preemption.stateDemand(now);
    if (this.#preemption.step(now)) this.#afterPreemptionPass();
    if (this.#cycleAt <= now) this.#cycle();
    if (this.#lifecycle.applyDeferred(now)) this.#cycleNow();
  }

  finish(): RunResult {
    this.#stats.advance(this.#state, this.#recording.until);
    for (const { task, since } of this.#pending.all()) this.#stats.stillWaiting(task, since);
    return this.#stats.finish(this.#state);
  }

  #expireOffers(): void {
    const timeoutMs = this.#state.policy.offerTimeoutMs;
    if (timeoutMs === null || this.#nextTimeout > this.#now) return;
    this.#lifecycle.rescind(({ madeAt }) => madeAt + timeoutMs <= this.#now, this.#now, "timeout");
    this.#cycleSoon();
  }

  #cycleNow(): void {
    this.#cycleAt = this.#now;
    this.#idleCycles = 0;
  }

  #applyLifecycleEvents(): void {
    const { lifecycleEvents } = this.#recording;
    for (
      let next = lifecycleEvents[this.#lifecycleIndex];
      next !== undefined && next.at <= this.#now;
      next = lifecycleEvents[this.#lifecycleIndex]
    ) {
      this.#lifecycleIndex += 1;
      if (next.event.kind === "DemandStated") {
        this.#preemption.setBudgets(next.event);
        continue;
      }
      this.#preemption.markChanged("frameworkId" in next.event ? next.event.frameworkId : undefined);
      const event = this.#policyOf(next.event);
      if (event !== null) this.#lifecycle.apply(event, this.#now);
      this.#cycleNow();
    }
  }

  #finishTasks(): void {
    for (let end = this.#exits.takeDue(this.#now); end !== undefined; end = this.#exits.takeDue(this.#now)) {
      const { task, taskId, startedAt, isPreempted } = end;
      const { frameworkId, role, demand } = task;
      this.#attempts.delete(keyOf(frameworkId, taskId));
      this.#preemption.markChanged(frameworkId);
      this.#cycleNow();
      const state = isPreempted ? "TASK_KILLED" : "TASK_FINISHED";
      if (!this.#lifecycle.updateTask(frameworkId, taskId, state, this.#now) || !isPreempted) continue;
      this.#stats.preempted(task, demand.resources, this.#now - startedAt);
      this.#arrive(task, this.#now);
      this.#lifecycle.revive(frameworkId, role, this.#now);
    }
  }

  #afterPreemptionPass(): void {
    for (const { frameworkId, taskId } of this.#preemption.killedVictims()) {
      const attempt = this.#attempts.get(keyOf(frameworkId, taskId));
      if (attempt === undefined) continue;
      this.#attempts.delete(keyOf(frameworkId, taskId));
      this.#exits.add(asMillis(this.#now + VICTIM_EXIT_MS), { ...attempt, isPreempted: true });
    }
    this.#cycleNow();
  }

  #arrive(task: RecordedTask, since: Millis): void {
    this.#idleCycles = 0;
    this.#pausedUntil = 0;
    this.#cycleSoon();
    const pending = this.#pending.add(task, since);
    if (task.withdrawnAt !== null) this.#withdrawals.add(task.withdrawnAt, pending);
    this.#preemption.markChanged(task.frameworkId);
    // A framework states its demand shortly after its REVIVE. By then, the simulated one has declined those offers.
    const { recordsDemand, statingFrameworks } = this.#recording;
    if (!recordsDemand || !statingFrameworks.has(task.frameworkId)) return;
    this.#lifecycle.revive(task.frameworkId, task.role, this.#now);
    this.#cycleNow();
  }

  #withdrawTasks(): void {
    for (
      let due = this.#withdrawals.takeDue(this.#now);
      due !== undefined;
      due = this.#withdrawals.takeDue(this.#now)
    ) {
      if (!this.#pending.remove(due)) continue;
      this.#stats.withdrawn(due.task, due.since, this.#now);
      this.#preemption.markChanged(due.task.frameworkId);
    }
  }

  /** @returns whether the command produced events */
  #submit(command: Command): boolean {
    const decision = decide(this.#state, command, this.#context());
    if (decision.kind !== "accepted") return false;
    for (const event of decision.events) {
      evolve(this.#state, event, this.#now);
      if (event.kind === "OffersMade") for (const offer of event.offers) this.#onOffer(offer);
    }
    return decision.events.length > 0;
  }

  #cycle(): void {
    this.#cycleAt = Number.POSITIVE_INFINITY;
    const hasOffered = this.#submit({ kind: "allocate" });
    this.#idleCycles += 1;
    this.#pausedUntil = this.#now + idleIntervalMs(this.#idleCycles);
    this.#respondToDueOffers();
    if (hasOffered) this.#cycleSoon();
    this.#cycleAt = Math.min(this.#cycleAt, this.#nextOptimisticOfferAt());
  }

  /** The next time that a framework has waited, or held an offer, long enough to trigger optimistic offers. */
  #nextOptimisticOfferAt(): number {
    const { allocator, offers, policy } = this.#state;
    const { optimisticAfterMs: afterMs } = policy;
    if (afterMs === null) return Number.POSITIVE_INFINITY;
    let next = Number.POSITIVE_INFINITY;
    const consider = (since: Millis): void => {
      if (since + afterMs > this.#now) next = Math.min(next, since + afterMs);
    };
    for (const { waitsSince } of allocator.clients.values()) if (waitsSince !== null) consider(waitsSince);
    for (const { madeAt } of offers.values()) consider(madeAt);
    return next;
  }

  #cycleSoon(): void {
    const soon = Math.max(this.#now + this.#state.policy.allocationIntervalMs, this.#pausedUntil);
    this.#cycleAt = Math.min(this.#cycleAt, soon);
  }

  #onOffer(offer: Offer): void {
    this.#stats.offered(offer);
    const { responseMs } = this.#behavior(offer.frameworkId);
    if (responseMs !== null) this.#responses.add(asMillis(this.#now + responseMs), offer.id);
  }

  #respondToDueOffers(): void {
    for (
      let id = this.#responses.takeDue(this.#now);
      id !== undefined;
      id = this.#responses.takeDue(this.#now)
    ) {
      const offer = this.#state.offers.get(id);
      if (offer === undefined) continue;
      this.#respond(offer);
      this.#cycleSoon();
    }
  }

  #respond(offer: Offer): void {
    const { frameworkId, agentId, role, id } = offer;
    const { taken, remaining } = this.#pending.take(offer);
    const { accepts, declines } = this.#behavior(frameworkId);
    const filters = taken.length > 0 ? accepts : declines;
    const refuseMs = refuseMsAt(filters.length > 0 ? filters : declines, this.#now);
    const refuseUntil = this.#refuseUntil(refuseMs);
    if (taken.length === 0) {
      evolve(this.#state, { kind: "OffersDeclined", frameworkId, offerIds: [id], refuseUntil }, this.#now);
      return;
    }
    this.#rescindOverlapping(offer, remaining);
    const accepted = { frameworkId, agentId, role, offerIds: [id], unused: remaining, refuseUntil };
    evolve(this.#state, { kind: "OffersAccepted", ...accepted }, this.#now);
    for (const pending of taken) this.#launch(pending, offer);
  }

  /** Rescinds optimistic offers of the resources that are now used, as a real ACCEPT does. */
  #rescindOverlapping({ id, agentId, resources }: Offer, remaining: Resources): void {
    const agent = agentOf(this.#state, agentId);
    for (const event of rescindConflictingOffers(this.#state, agent, [id], resources, remaining))
      evolve(this.#state, event, this.#now);
  }

  /** A filter lasts at least one allocation interval. */
  #refuseUntil(refuseMs: number): Millis | null {
    if (refuseMs === 0) return null;
    const ms = Math.max(refuseMs, this.#state.policy.allocationIntervalMs);
    return asMillis(Math.min(this.#now + ms, Number.MAX_SAFE_INTEGER));
  }

  #launch({ task, since }: PendingTask, { agentId, role, frameworkId }: Offer): void {
    const taskId = asId<TaskId>(`${task.taskId}#${this.#started++}`);
    const { resources, priority } = task.demand;
    const launch = { frameworkId, taskId, agentId, role, resources, wire: {}, executor: null };
    evolve(
      this.#state,
      { kind: "TaskLaunched", ...launch, ...(priority === 0 ? {} : { priority }) },
      this.#now,
    );
    // Budgets count only running tasks.
    this.#lifecycle.updateTask(frameworkId, taskId, "TASK_RUNNING", this.#now);
    this.#stats.started(task, since, this.#now);
    this.#idleCycles = 0;
    this.#pausedUntil = 0;
    this.#preemption.markChanged(frameworkId);
    this.#track(task, taskId);
  }

  /** Records an attempt that starts now, and schedules its end. */
  #track(task: RecordedTask, taskId: TaskId): void {
    const attempt = { task, taskId, startedAt: this.#now };
    this.#attempts.set(keyOf(task.frameworkId, taskId), attempt);
    const finishesAt = this.#now + (task.durationMs ?? Number.POSITIVE_INFINITY);
    const endsAt = Math.min(finishesAt, task.withdrawnAt ?? Number.POSITIVE_INFINITY);
    if (Number.isFinite(endsAt)) this.#exits.add(asMillis(endsAt), { ...attempt, isPreempted: false });
  }

  #behavior(frameworkId: FrameworkId) {
    return this.#recording.behaviors.get(frameworkId) ?? DEFAULT_BEHAVIOR;
  }

  #context(): Context {
    const settings = { frameworkReconnectMs: 0, agentReconnectMs: 0 };
    return {
      now: this.#now,
      wall: asWallMillis(this.#now),
      newClusterId: asId("whatif"),
      settings,
      searches: this.#searches,
    };
  }
}

/** A log can be idle for weeks, so the interval between cycles doubles until something happens. */
function idleIntervalMs(idleCycles: number): number {
  const idle = idleCycles - IDLE_CYCLES_MAX;
  return idle <= 0 ? 0 : IDLE_INTERVAL_MS * 2 ** Math.min(idle - 1, IDLE_DOUBLINGS_MAX);
}
