// Runs preemption in a simulated cluster. Frameworks send REQUEST for their pending tasks, and the production `decide`
// selects the victims, as often as a master would.

import { builtInKindOf } from "../../kernel/built-in/frameworks.ts";
import type { FrameworkId, Millis, TaskId } from "../../kernel/ids.ts";
import type { Command } from "../../state/commands.ts";
import type { EventOf } from "../../state/events.ts";
import { evolve } from "../../state/evolve.ts";
import { PREEMPTION_SINCE, QUEUE_SINCE } from "../../state/format.ts";
import type { ClusterState } from "../../state/model.ts";
import type { Request } from "../../state/scheduling/model.ts";
import { hasPreemptionWork } from "../../state/scheduling/pass.ts";
import { PREEMPTION_IDLE_AFTER_MS, PREEMPTION_PASS_MS } from "./limits.ts";
import type { PendingTasks } from "./pending-tasks.ts";

/** Decides and applies a command. @returns whether it produced events */
type Submit = (command: Command) => boolean;

export class SimulatedPreemption {
  readonly #state: ClusterState;
  readonly #pending: PendingTasks;
  readonly #submit: Submit;
  readonly #statingFrameworks: ReadonlySet<FrameworkId>;
  readonly #budgets: Map<FrameworkId, Omit<Request, "demands">>;
  /** The frameworks whose tasks, roles or budgets have changed since the last step. */
  readonly #changed: Set<FrameworkId>;
  #passAt = Number.POSITIVE_INFINITY;
  #changedAt = 0;

  /** @param statingFrameworks the frameworks that send REQUEST */
  constructor(
    state: ClusterState,
    pending: PendingTasks,
    statingFrameworks: ReadonlySet<FrameworkId>,
    submit: Submit,
  ) {
    this.#state = state;
    this.#pending = pending;
    this.#submit = submit;
    this.#statingFrameworks = statingFrameworks;
    this.#budgets = new Map(state.preemption.statements);
    this.#changed = new Set(state.frameworks.keys());
  }

  /** The time of the next pass. */
  get next(): number {
    return this.#passAt;
  }

  /** Keeps the budgets of a recorded statement. Its demand depends on the recorded offers, so it is ignored. */
  setBudgets(event: EventOf<"DemandStated">): void {
    this.#budgets.set(event.frameworkId, event);
    this.markChanged(event.frameworkId);
  }

  /** @param frameworkId defaults to all frameworks */
  markChanged(frameworkId?: FrameworkId): void {
    for (const id of frameworkId === undefined ? this.#state.frameworks.keys() : [frameworkId])
      this.#changed.add(id);
  }

  stateDemand(now: Millis): void {
    const state = this.#state;
    if ((!state.policy.preemption && state.format < QUEUE_SINCE) || this.#changed.size === 0) return;
    this.#changedAt = now;
    if (state.format < PREEMPTION_SINCE)
      evolve(state, { kind: "FormatRaised", format: PREEMPTION_SINCE }, now);
    for (const frameworkId of this.#changed) {
      const spec = state.frameworks.get(frameworkId)?.spec;
      if (spec === undefined || !this.#statingFrameworks.has(frameworkId)) continue;
      const isServices = builtInKindOf(spec) === "services";
      const { budgets = [], protectsOtherTasks = isServices } = this.#budgets.get(frameworkId) ?? {};
      const demands = this.#pending.demandsOf(frameworkId, spec.roles);
      this.#submit({ kind: "request", frameworkId, demands, budgets, protectsOtherTasks });
    }
    this.#changed.clear();
  }

  /**
   * Runs a pass if one is due, and schedules the next. A log can be idle for weeks, so passes stop while nothing changes.
   * @returns whether the pass changed the state
   */
  step(now: Millis): boolean {
    const isDue = this.#passAt <= now;
    const results = isDue ? PASS.map((command) => this.#submit(command)) : [];
    const hasChanged = results.includes(true);
    if (isDue) this.#passAt = Number.POSITIVE_INFINITY;
    if (hasChanged) this.#changedAt = now;
    const isIdle =
      now - this.#changedAt > PREEMPTION_IDLE_AFTER_MS && this.#state.preemption.active.size === 0;
    if (!isIdle && hasPreemptionWork(this.#state))
      this.#passAt = Math.min(this.#passAt, now + PREEMPTION_PASS_MS);
    return hasChanged;
  }

  /** Returns the victims that the master has killed, including those that have terminated. */
  killedVictims(): readonly { readonly frameworkId: FrameworkId; readonly taskId: TaskId }[] {
    const victims = [...this.#state.preemption.active.values()].flatMap(({ phase, victims }) =>
      phase === "stopping" ? victims.filter(({ reason }) => reason !== null) : [],
    );
    return victims.flatMap(({ frameworkId, taskIds }) => taskIds.map((taskId) => ({ frameworkId, taskId })));
  }
}

const PASS: readonly Command[] = [{ kind: "advance-preemptions" }, { kind: "preempt" }];
