// Runs the core: processes scheduler events, requests and timers one step at a time, and applies each step's effects
// once its writes are persisted.

import { type Deferred, deferred } from "../../../kernel/deferred.ts";
import { minOf } from "../../../kernel/lists.ts";
import type { Timer } from "../../../kernel/ports.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import type { RunningCore, RuntimePorts, SchedulerInput } from "../../runtime/core.ts";
import { Outbox } from "../../runtime/outbox.ts";
import type { Adopter } from "../../runtime/survivors.ts";
import type { Demand, DisruptionBudgets } from "../../sdk/scheduler/demand.ts";
import { adjustToRestore, adopt, classify } from "./adoption.ts";
import { ContainerIndex } from "./container-index.ts";
import type { CoreState, Effect, Notification, Outcome, TaskBuilder, Tracked } from "./model.ts";
import { controlOffers, demandOf, handleOffers, needsVolumes } from "./offers.ts";
import type { Progress } from "./operations.ts";
import { onSubscribed, runChecks } from "./reconciliation.ts";
import { handleStatusUpdate } from "./status-updates.ts";
import { roleOf, type Step, track, trackLeftover } from "./step.ts";
import type { Entry, Stored } from "./store-entries.ts";

export interface CorePorts extends RuntimePorts<Entry> {
  readonly builder: TaskBuilder;
  notify(notification: Notification): void;
}

export interface RequestOptions {
  /** The outcomes that end a pending request. */
  readonly until?: readonly Outcome["kind"][];
  readonly audit?: UserRequest | undefined;
}

export interface Accepted {
  readonly progress: Progress;
  /** Resolves only if the request is `pending` or `joined`. Rejects when the term ends. */
  readonly outcome: Promise<Outcome>;
}

interface Waiter {
  readonly until: readonly Outcome["kind"][];
  readonly outcome: Deferred<Outcome>;
}

export class DockerCore implements RunningCore {
  /** Includes changes that are not persisted yet. */
  readonly state: CoreState;
  readonly adopter: Adopter = {
    classify: (task, live) => classify(this.state, task, live),
    adopt: (survivors) => this.run((step) => adopt(step, survivors, this.#ports.restore?.counterBase ?? 0)),
  };
  readonly #ports: CorePorts;
  readonly #outbox: Outbox<Entry, Effect>;
  readonly #waiters = new Map<string, readonly Waiter[]>();
  #timer: { readonly at: number; readonly timer: Timer } | undefined;

  constructor(ports: CorePorts, stored: Stored) {
    this.#ports = ports;
    this.state = newState(stored);
    this.#outbox = new Outbox({
      persist: (groups, onBehalfOf) => ports.persist(groups, onBehalfOf),
      send: (effects) => this.#apply(effects),
    });
    void this.run((step) => {
      for (const container of stored.containers) track(step, container);
      if (ports.restore?.isNew) adjustToRestore(step, ports.restore.counterBase);
      // Restoring a container is not a change.
      step.effects.length = 0;
      for (const leftover of stored.leftovers) trackLeftover(step, leftover);
    }).catch(() => undefined);
  }

  /** Runs one step. Resolves when its writes are persisted and its effects have been applied. */
  async run<Value>(apply: (step: Step) => Value, audit?: UserRequest): Promise<Value> {
    const outbox = this.#outbox;
    if (outbox.error !== undefined) throw outbox.error;
    const { clock, builder } = this.#ports;
    const step: Step = {
      ...{ state: this.state, builder, ...clock.now(), revive: new Set() },
      ...{ writes: [], effects: [], offerCalls: [], outcomes: [] },
    };
    const value = apply(step);
    controlOffers(step);
    for (const action of step.offerCalls) this.#ports.send(action);
    if (audit !== undefined && step.writes.length > 0)
      outbox.onBehalfOf(audit, () => outbox.auditCurrentRequest());
    const applied = outbox.add({ entries: step.writes, actions: step.effects });
    for (const [id, outcome] of step.outcomes) this.#settle(id, outcome, applied);
    this.#resetTimer();
    await applied;
    return value;
  }

  /** Applies an operation to a container, or refuses it with 404. */
  request(
    id: string,
    operation: (step: Step, container: Tracked) => Progress,
    { until = [], audit }: RequestOptions = {},
  ): Promise<Accepted> {
    return this.run((step) => {
      const container = this.state.containers.get(id);
      const missing = { status: 404, message: `No such container: ${id}` };
      const progress = container === undefined ? missing : operation(step, container);
      const outcome = deferred<Outcome>();
      if (progress === "pending" || progress === "joined")
        this.#waiters.set(id, [...(this.#waiters.get(id) ?? []), { until, outcome }]);
      return { progress, outcome: outcome.promise };
    }, audit);
  }

  handle(input: SchedulerInput): Promise<void> {
    return this.run((step) => {
      if (input.kind === "subscribed") onSubscribed(step, input.frameworkId);
      else if (input.kind === "disconnected") step.state.isSubscribed = false;
      else if (input.kind === "offers") handleOffers(step, input);
      else if (input.kind === "status") handleStatusUpdate(step, input.status);
    });
  }

  needsVolumes(): boolean {
    return needsVolumes(this.state, this.#ports.builder);
  }

  demand(): readonly Demand[] {
    return demandOf(this.state, this.#ports.builder);
  }

  /** Docker never evicts a container, and a container cannot move, so none is preemptible. */
  budgets(): DisruptionBudgets {
    return { budgets: [], protectOtherTasks: true };
  }

  stop(cause?: Error): void {
    this.#timer?.timer.cancel();
    this.#outbox.close(cause);
    for (const { outcome } of [...this.#waiters.values()].flat()) outcome.reject(this.#outbox.error);
  }

  #settle(id: string, result: Outcome, applied: Promise<void>): void {
    const waiters = this.#waiters.get(id) ?? [];
    const isEnded = ({ until }: Waiter): boolean => result.kind === "removed" || until.includes(result.kind);
    for (const { outcome } of waiters.filter(isEnded))
      applied.then(() => outcome.resolve(result), outcome.reject);
    const others = waiters.filter((waiter) => !isEnded(waiter));
    if (others.length > 0) this.#waiters.set(id, others);
    else this.#waiters.delete(id);
  }

  #apply(effects: readonly Effect[]): void {
    const ports = this.#ports;
    for (const effect of effects) {
      if (effect.kind === "call") ports.send(effect.action);
      else if (effect.kind === "launch-sent") effect.launch.sentAt = ports.clock.now().nowMs;
      else ports.notify(effect);
    }
    if (effects.length > 0) ports.refreshDemand?.();
  }

  /** Checks are suspended while the framework is disconnected. */
  #resetTimer(): void {
    const { clock } = this.#ports;
    const at = this.state.isSubscribed ? minOf(this.state.checks.values()) : Number.POSITIVE_INFINITY;
    if (at === this.#timer?.at) return;
    this.#timer?.timer.cancel();
    this.#timer = undefined;
    if (at === Number.POSITIVE_INFINITY) return;
    const timer = clock.after(Math.max(0, at - clock.now().nowMs), () => {
      this.#timer = undefined;
      this.run(runChecks).catch(() => undefined);
    });
    this.#timer = { at, timer };
  }
}

function newState({ frameworkId, containers }: Stored): CoreState {
  return {
    ...{ frameworkId, isSubscribed: false, containers: new ContainerIndex(), progressAt: 0 },
    ...{ leftovers: new Map(), waiting: new Map(), unconfirmed: new Map(), lostLaunches: new Map() },
    ...{ checks: new Map(), volumeUsers: new Map(), tasksPerAgent: new Map() },
    roles: new Map(["*", ...containers.map(roleOf)].map((role) => [role, "suppressed"])),
  };
}
