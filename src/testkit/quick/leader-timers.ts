// The leader's periodic commands in the quick cluster. A master submits them ten times a second. Here they keep that
// rhythm, but run only after a change or a timeout, so the cost of a run does not depend on its length.

import type { Millis } from "../../kernel/ids.ts";
import type { Clock, Timer } from "../../kernel/ports.ts";
import { allocationGapMs } from "../../master/leader/allocation-triggers.ts";
import { ALLOCATION_GAP_MS, DEADLINE_CHECK_MS } from "../../master/limits.ts";
import type { Command } from "../../state/commands.ts";
import { agentsAwaitingCopies } from "../../state/decide/agents/availability.ts";
import { hasExpired } from "../../state/decide/deadlines.ts";
import type { Event } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { isCollectionDue } from "../../state/network/collection.ts";
import { SizingSchedule } from "../../state/pools/sizing/schedule.ts";
import { ELECTION_AGENT_WAIT_MS } from "../../state/scheduling/limits.ts";
import { hasDisconnectedAgents, hasPreemptionWork } from "../../state/scheduling/pass.ts";
import { QueueIndex } from "../../state/scheduling/queue-index/queue-index.ts";
import type { SearchSchedule } from "../../state/scheduling/schedule.ts";
import { nextExpiry, nextOptimisticOffer } from "./timeouts.ts";

interface Leader {
  readonly state: ClusterState;
  readonly now: Millis;
  readonly idlePassMs: number;
  submit(command: Command): unknown;
}

/** These change no allocation cycle. */
const BOOKKEEPING: ReadonlySet<Event["kind"]> = new Set(["TaskStatusAcknowledged", "StoreChanged"]);

export class LeaderTimers {
  #queue = new QueueIndex();
  readonly #sizing = new SizingSchedule();
  readonly #leader: Leader;
  readonly #clock: Clock;
  readonly #tick: Alarm;
  readonly #cycle: Alarm;
  #electedAt = Number.NEGATIVE_INFINITY;
  #idleAt = 0;
  #collectedAt: number;

  constructor(leader: Leader, clock: Clock) {
    this.#leader = leader;
    this.#clock = clock;
    this.#collectedAt = leader.now;
    this.#tick = new Alarm(clock, () => this.#onTick());
    this.#cycle = new Alarm(clock, () => this.#allocate());
    this.#tickAt(0);
  }

  get searches(): SearchSchedule {
    return this.#queue.searches;
  }

  startTerm(): void {
    this.#queue = new QueueIndex();
    this.#electedAt = this.#leader.now;
  }

  onEvents(events: readonly Event[]): void {
    const { state, now } = this.#leader;
    this.#tickAt(now);
    for (const event of events) this.#queue.onEvent(state, event);
    if (events.every(({ kind }) => BOOKKEEPING.has(kind))) return;
    const gapMs = allocationGapMs(events);
    if (gapMs === null) this.#periodicCycleAt(now);
    else this.#cycle.setNoLaterThan(now + gapMs);
  }

  #allocate(): void {
    this.#leader.submit({ kind: "allocate" });
    this.#periodicCycleAt(nextOptimisticOffer(this.#leader.state, this.#leader.now));
  }

  #onTick(): void {
    const { state, now, idlePassMs } = this.#leader;
    if (now >= this.#idleAt) {
      this.#idleAt = roundUp(now + 1, idlePassMs);
      this.#queue.reset();
      this.#periodicCycleAt(now);
    }
    if (hasExpired(state, now)) this.#leader.submit({ kind: "expire" });
    // These agents hold no data, so no drain waits for a copy.
    for (const { id: agentId } of agentsAwaitingCopies(state))
      this.#leader.submit({ kind: "finish-drain", agentId });
    if (isCollectionDue(state, now - this.#collectedAt)) {
      this.#collectedAt = now;
      this.#leader.submit({ kind: "collect-virtual-addresses" });
    }
    if (hasPreemptionWork(state)) this.#serveQueue();
    if (this.#sizing.take(state, now)) this.#leader.submit({ kind: "size-pools" });
    this.#tickAt(Math.min(this.#idleAt, nextExpiry(state), this.#sizing.nextAt(state)));
  }

  #serveQueue(): void {
    const { state, now } = this.#leader;
    if (state.preemption.active.size > 0) {
      this.#leader.submit({ kind: "advance-preemptions" });
      this.#tickAt(now);
    }
    const nextPassAt = () => this.#queue.nextPassAt(state, now, this.#clock.wallMs());
    const awaitsAgents = now - this.#electedAt < ELECTION_AGENT_WAIT_MS && hasDisconnectedAgents(state);
    if (nextPassAt() <= now && !awaitsAgents) this.#leader.submit({ kind: "preempt" });
    this.#tickAt(nextPassAt());
  }

  #tickAt(time: number): void {
    this.#tick.setNoLaterThan(roundUp(Math.max(time, this.#leader.now + 1), DEADLINE_CHECK_MS));
  }

  #periodicCycleAt(time: number): void {
    const intervalMs = this.#leader.state.policy.allocationIntervalMs;
    const requestAt = roundUp(time + 1 - ALLOCATION_GAP_MS, intervalMs);
    this.#cycle.setNoLaterThan(requestAt + ALLOCATION_GAP_MS);
  }
}

/** A timer that keeps the earliest of the requested times. */
class Alarm {
  readonly #clock: Clock;
  readonly #action: () => void;
  #at = Number.POSITIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(clock: Clock, action: () => void) {
    this.#clock = clock;
    this.#action = action;
  }

  setNoLaterThan(at: number): void {
    if (at >= this.#at) return;
    this.#at = at;
    this.#timer?.cancel();
    this.#timer = this.#clock.after(at - this.#clock.monotonicMs(), () => {
      this.#at = Number.POSITIVE_INFINITY;
      this.#action();
    });
  }
}

function roundUp(time: number, intervalMs: number): number {
  return Math.ceil(time / intervalMs) * intervalMs;
}
