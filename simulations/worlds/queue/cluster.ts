// A cluster for runs that span hours or weeks: the real state machine with the leader's timers, but no Raft, disk or
// network. It skips the leader's passes while nothing changes.

import { assert } from "../../../src/kernel/assert.ts";
import { asId, asMillis, asTerm, asWallMillis, type Millis } from "../../../src/kernel/ids.ts";
import type { Clock, Timer } from "../../../src/kernel/ports.ts";
import { triggersAllocation } from "../../../src/master/leader/allocation-triggers.ts";
import { ALLOCATION_GAP_MS, DEADLINE_CHECK_MS } from "../../../src/master/limits.ts";
import { checkInvariants } from "../../../src/state/check-invariants.ts";
import type { Command, Context } from "../../../src/state/commands.ts";
import { hasExpired } from "../../../src/state/decide/deadlines.ts";
import { type Decision, decide } from "../../../src/state/decide.ts";
import type { Effect } from "../../../src/state/effects.ts";
import { effectsOf } from "../../../src/state/effects-of.ts";
import type { Event } from "../../../src/state/events.ts";
import { evolve } from "../../../src/state/evolve.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { type Policy, policyOf } from "../../../src/state/policy.ts";
import { hasPreemptionWork } from "../../../src/state/scheduling/pass.ts";
import { SearchSchedule } from "../../../src/state/scheduling/schedule.ts";
import { createClusterState, decodeSnapshot, encodeSnapshot } from "../../../src/state/snapshot.ts";
import { EventLoop, type Incarnation } from "../../../src/testkit/virtual/event-loop.ts";

const WALL_START_MS = Date.parse("2026-03-01T00:00:00Z");
/** The passes continue at their real interval for this long after a change. */
const BUSY_MS = 300;
const SETTINGS = { frameworkReconnectMs: 600_000, agentReconnectMs: 75_000 };

export interface Listener {
  /** Sees the state before the event. */
  onEvent?(event: Event, state: ClusterState): void;
  /** Called after all events of a command. */
  onApplied?(state: ClusterState): void;
  onEffect?(effect: Effect): void;
  /** All connections have ended. */
  onFailover?(): void;
}

export class QuickCluster {
  readonly loop: EventLoop = new EventLoop();
  readonly clock: Clock = this.clockOf({ name: "cluster", alive: true });
  readonly listeners: Listener[] = [];
  state: ClusterState = createClusterState();
  readonly #idlePassMs: number;
  #searches = new SearchSchedule();
  #pass: { readonly at: number; readonly timer: Timer } | undefined;
  #isAllocating = false;
  #changedAt = 0;
  #terms = 0;

  /** @param idlePassMs the interval of the leader's passes while nothing changes */
  constructor(policy: Partial<Policy>, idlePassMs: number) {
    this.#idlePassMs = idlePassMs;
    this.#lead();
    this.submit({ kind: "raise-format", format: FORMAT_VERSION });
    this.submit({ kind: "set-policy", policy: policyOf(policy) });
  }

  get now(): Millis {
    return asMillis(Math.floor(this.loop.now / 1_000));
  }

  get terms(): number {
    return this.#terms;
  }

  clockOf(life: Incarnation): Clock {
    return {
      wallMs: () => asMillis(WALL_START_MS + this.now),
      monotonicMs: () => this.now,
      after: (delayMs, action) => {
        const event = this.loop.schedule(delayMs * 1_000, life, action);
        return { cancel: () => this.loop.cancel(event) };
      },
    };
  }

  /** @throws what an event has thrown */
  async run(ms: number): Promise<void> {
    const failures: unknown[] = [];
    const failed = (error: unknown): void => {
      failures.push(error);
      this.loop.stop();
    };
    await this.loop.run(this.loop.now + ms * 1_000, {
      before: () => undefined,
      after: () => undefined,
      failed,
    });
    if (failures.length > 0) throw failures[0];
  }

  submit(command: Command): Decision {
    const context = this.#context();
    const decision = decide(this.state, command, context);
    if (decision.kind === "rejected") return decision;
    const effects = decision.events.flatMap((event) => {
      for (const listener of this.listeners) listener.onEvent?.(event, this.state);
      evolve(this.state, event, context.now, context.wall);
      return effectsOf(event, this.state);
    });
    if (decision.events.length > 0) this.#onChanged(decision.events);
    for (const effect of [...effects, ...decision.effects])
      for (const listener of this.listeners) listener.onEffect?.(effect);
    return decision.next === undefined ? decision : this.submit(decision.next);
  }

  /** The new leader starts from a snapshot. */
  failOver(): void {
    const restored = decodeSnapshot(encodeSnapshot(this.state));
    assert(restored.ok, "the snapshot is corrupt");
    this.state = restored.value;
    checkInvariants(this.state);
    this.#lead();
    for (const listener of this.listeners) listener.onFailover?.();
  }

  #lead(): void {
    this.#searches = new SearchSchedule();
    this.submit({ kind: "lead", memberId: asId("m1"), term: asTerm(++this.#terms) });
  }

  #context(): Context {
    const [now, wall] = [this.now, asWallMillis(this.clock.wallMs())];
    return { now, wall, newClusterId: asId("c"), settings: SETTINGS, searches: this.#searches };
  }

  #onChanged(events: readonly Event[]): void {
    for (const listener of this.listeners) listener.onApplied?.(this.state);
    this.#changedAt = this.now;
    this.#schedulePass(DEADLINE_CHECK_MS);
    if (events.some(triggersAllocation)) this.#requestCycle();
  }

  #requestCycle(): void {
    if (this.#isAllocating) return;
    this.#isAllocating = true;
    this.clock.after(ALLOCATION_GAP_MS, () => {
      this.#isAllocating = false;
      this.submit({ kind: "allocate" });
    });
  }

  #schedulePass(intervalMs: number): void {
    const at = (Math.floor(this.now / intervalMs) + 1) * intervalMs;
    if (this.#pass !== undefined && this.#pass.at <= at) return;
    this.#pass?.timer.cancel();
    this.#pass = { at, timer: this.clock.after(at - this.now, () => this.#runPass()) };
  }

  #runPass(): void {
    this.#pass = undefined;
    const { state, now } = this;
    if (hasExpired(state, now)) this.submit({ kind: "expire" });
    if (state.preemption.active.size > 0) this.submit({ kind: "advance-preemptions" });
    // A leader waits for its agents after an election.
    const isElected =
      this.clock.wallMs() - (state.leader?.electedAt ?? 0) < 1_000 && state.absentAgents.size > 0;
    if (hasPreemptionWork(state) && !isElected) this.submit({ kind: "preempt" });
    if (now % state.policy.allocationIntervalMs === 0) this.#requestCycle();
    const isBusy = now - this.#changedAt < BUSY_MS || state.preemption.active.size > 0;
    this.#schedulePass(isBusy ? DEADLINE_CHECK_MS : this.#idlePassMs);
  }
}
