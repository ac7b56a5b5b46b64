// Applies recorded framework and agent lifecycle events to a simulated cluster. The simulation has different tasks and
// offers, so those that conflict with an event are terminated first. A recorded SUPPRESS or teardown is deferred while
// the framework still has pending tasks.
import { availableOn, contains } from "../../allocator/index.ts";
import type { FrameworkId, Millis, RoleName, TaskId } from "../../kernel/ids.ts";
import type { Event, EventOf } from "../../state/events.ts";
import { evolve } from "../../state/evolve.ts";
import { findTask, isConnected } from "../../state/lookups.ts";
import type { ClusterState, Offer, TaskStatus } from "../../state/model.ts";
import { isTerminal } from "../../state/statuses.ts";

type IsWaiting = (frameworkId: FrameworkId, role: RoleName) => boolean;

export class Lifecycle {
  readonly #state: ClusterState;
  readonly #isWaiting: IsWaiting;
  readonly #removals: Map<FrameworkId, EventOf<"FrameworkRemoved">> = new Map();
  readonly #suppressions: Map<FrameworkId, Set<RoleName>> = new Map();

  constructor(state: ClusterState, isWaiting: IsWaiting) {
    this.#state = state;
    this.#isWaiting = isWaiting;
  }

  apply(event: Event, now: Millis): void {
    if (!this.#isApplicable(event)) return;
    if (event.kind === "FrameworkSuppressed") {
      const roles = this.#suppressions.get(event.frameworkId) ?? new Set();
      for (const role of event.roles) roles.add(role);
      this.#suppressions.set(event.frameworkId, roles);
      return;
    }
    if (event.kind === "FrameworkRemoved" && isConnected(this.#state.frameworks.get(event.frameworkId))) {
      this.#removals.set(event.frameworkId, event);
      return;
    }
    if (event.kind === "FrameworkRevived") {
      const roles = this.#suppressions.get(event.frameworkId);
      for (const role of event.roles) roles?.delete(role);
    }
    this.#clearConflicts(event, now);
    if (event.kind === "AgentResourcesConverted" && !this.#isFree(event)) return;
    if (event.kind === "AgentDrained" && !this.#isEmpty(event)) return;
    evolve(this.#state, this.#withKnownExecutors(event), now);
  }

  /**
   * Applies the deferred suppressions and removals that no longer have to wait. @returns whether a framework was
   * removed
   */
  applyDeferred(now: Millis): boolean {
    let wasRemoved = false;
    for (const [frameworkId, roles] of this.#suppressions) {
      const done = [...roles].filter((role) => !this.#isWaiting(frameworkId, role));
      for (const role of done) roles.delete(role);
      if (roles.size === 0) this.#suppressions.delete(frameworkId);
      if (done.length > 0 && this.#state.frameworks.has(frameworkId))
        evolve(this.#state, { kind: "FrameworkSuppressed", frameworkId, roles: done }, now);
    }
    for (const [frameworkId, event] of this.#removals) {
      if (this.#isBusy(frameworkId)) continue;
      this.#removals.delete(frameworkId);
      if (this.#state.frameworks.has(frameworkId)) evolve(this.#state, event, now);
      wasRemoved = true;
    }
    return wasRemoved;
  }

  /** Asks for offers for a new pending task, and suppresses them afterwards if they were suppressed. */
  revive(frameworkId: FrameworkId, role: RoleName, now: Millis): void {
    const framework = this.#state.frameworks.get(frameworkId);
    if (framework?.spec.roles.includes(role) !== true) return;
    const roles = [role];
    if (framework.suppressedRoles.includes(role))
      this.apply({ kind: "FrameworkSuppressed", frameworkId, roles }, now);
    evolve(this.#state, { kind: "FrameworkRevived", frameworkId, roles }, now);
  }

  /** @returns false if the task has already terminated */
  updateTask(frameworkId: FrameworkId, taskId: TaskId, state: TaskStatus["state"], now: Millis): boolean {
    const task = findTask(this.#state, frameworkId, taskId);
    if (task === undefined || !task.holdsResources) return false;
    const status: TaskStatus = { state, uuid: null, at: now, wire: {} };
    const { agentId } = task;
    evolve(
      this.#state,
      { kind: "TaskStatusUpdated", frameworkId, taskId, agentId, status, latestState: state },
      now,
    );
    return true;
  }

  rescind(
    predicate: (offer: Offer) => boolean,
    now: Millis,
    cause: "weights-updated" | "timeout" = "weights-updated",
  ): void {
    const matching = [...this.#state.offers.values()].filter(predicate);
    if (matching.length === 0) return;
    const offers = matching.map(({ id, frameworkId }) => ({ frameworkId, offerId: id }));
    evolve(this.#state, { kind: "OffersRescinded", cause, offers }, now);
  }

  /** Whether the framework or agent that the event refers to is in a state that allows the event. */
  #isApplicable(event: Event): boolean {
    const { agents, frameworks } = this.#state;
    if (event.kind === "AgentRegistered") return !agents.has(event.agentId);
    if (event.kind === "FrameworkSubscribed") return !this.#state.completedFrameworks.has(event.frameworkId);
    if (event.kind === "ExecutorExited") {
      const executors = frameworks.get(event.frameworkId)?.executors.get(event.agentId);
      return executors?.has(event.executorId) ?? false;
    }
    if ("agentId" in event && !agents.has(event.agentId)) return false;
    if ("frameworkId" in event && !frameworks.has(event.frameworkId)) return false;
    return true;
  }

  #clearConflicts(event: Event, now: Millis): void {
    switch (event.kind) {
      case "AgentUnreachable":
      case "AgentRemoved":
      case "AgentDrained":
        this.rescind(({ agentId }) => agentId === event.agentId, now);
        for (const [frameworkId, taskIds] of [...(this.#state.agents.get(event.agentId)?.tasks ?? [])])
          for (const taskId of [...taskIds.keys()])
            this.updateTask(frameworkId, taskId, "TASK_FINISHED", now);
        return;
      case "AgentDeactivated":
      case "AgentDrainStarted":
      case "AgentDisconnected":
      case "AgentReregistered":
      case "AgentResumed":
      case "AgentResourcesConverted":
        this.rescind(({ agentId }) => agentId === event.agentId, now);
        return;
      case "FrameworkUpdated": {
        const { frameworkId, spec } = event;
        this.rescind((offer) => offer.frameworkId === frameworkId && !spec.roles.includes(offer.role), now);
        return;
      }
      case "WeightsUpdated":
      case "QuotasUpdated":
        this.rescind(() => true, now);
        return;
      default:
    }
  }

  /** A recorded conversion is skipped if a simulated task uses the resources. */
  #isFree({ agentId, consumed }: EventOf<"AgentResourcesConverted">): boolean {
    return contains(availableOn(this.#state.allocator, agentId), consumed);
  }

  /**
   * A terminal task that was unacknowledged at the start of the recording is never acknowledged here, so its agent
   * keeps draining.
   */
  #isEmpty({ agentId }: EventOf<"AgentDrained">): boolean {
    return this.#state.draining.has(agentId) && this.#state.agents.get(agentId)?.tasks.size === 0;
  }

  /** Drops lost executors that do not exist in the simulated cluster. */
  #withKnownExecutors(event: Event): Event {
    if (event.kind !== "AgentReregistered" && event.kind !== "AgentCorrected") return event;
    const lostExecutors = event.lostExecutors.filter(({ frameworkId, executorId }) =>
      this.#state.frameworks.get(frameworkId)?.executors.get(event.agentId)?.has(executorId),
    );
    return { ...event, lostExecutors };
  }

  #isBusy(frameworkId: FrameworkId): boolean {
    const framework = this.#state.frameworks.get(frameworkId);
    if (framework === undefined || !isConnected(framework)) return false;
    if (framework.spec.roles.some((role) => this.#isWaiting(frameworkId, role))) return true;
    return [...framework.tasks.values()].some(({ state }) => !isTerminal(state));
  }
}
