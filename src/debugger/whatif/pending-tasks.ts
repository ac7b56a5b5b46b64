// The queues of simulated frameworks: which tasks wait, which of them fit an offer, and the demand that they state.

import { contains, type Resources, without } from "../../allocator/index.ts";
import type { AgentId, FrameworkId, Millis, RoleName } from "../../kernel/ids.ts";
import { groupBy } from "../../kernel/lists.ts";
import { matchRegex } from "../../placement/constraints/regex.ts";
import { checkAgent } from "../../placement/feasible.ts";
import { agentOf } from "../../state/lookups.ts";
import type { ClusterState, Offer } from "../../state/model.ts";
import { siteOf } from "../../state/placement/sites.ts";
import { demandKey, isSameWork } from "../../state/scheduling/demand/demands.ts";
import type { Demand } from "../../state/scheduling/model.ts";
import { TASKS_TRIED_PER_OFFER_MAX } from "./limits.ts";
import { keyOf, type RecordedTask } from "./recording.ts";

export interface PendingTask {
  readonly task: RecordedTask;
  readonly since: Millis;
  /** The task's demand, which also excludes the agents that its peers have taken since. */
  demand: Demand;
}

export class PendingTasks {
  readonly #state: ClusterState;
  /** By framework and role, each sorted by priority and then by arrival. */
  readonly #queues: Map<string, PendingTask[]> = new Map();

  constructor(state: ClusterState) {
    this.#state = state;
  }

  add(task: RecordedTask, since: Millis): PendingTask {
    const pending = { task, since, demand: task.demand };
    const queue = this.#queueOf(task.frameworkId, task.role);
    queue.splice(
      queue.findLastIndex(({ demand }) => demand.priority >= task.demand.priority) + 1,
      0,
      pending,
    );
    return pending;
  }

  /** @returns false if the task is no longer pending */
  remove(pending: PendingTask): boolean {
    const queue = this.#queueOf(pending.task.frameworkId, pending.task.role);
    const at = queue.indexOf(pending);
    if (at >= 0) queue.splice(at, 1);
    return at >= 0;
  }

  has(frameworkId: FrameworkId, role: RoleName): boolean {
    return this.#queueOf(frameworkId, role).length > 0;
  }

  all(): readonly PendingTask[] {
    return [...this.#queues.values()].flat();
  }

  /** Removes the tasks that fit the offer: first fit, by priority and then in order of arrival. */
  take(offer: Offer): { readonly taken: readonly PendingTask[]; readonly remaining: Resources } {
    const queue = this.#queueOf(offer.frameworkId, offer.role);
    const taken = new Set<PendingTask>();
    const site = siteOf(this.#state, agentOf(this.#state, offer.agentId), offer.role);
    const context = { wallMs: this.#state.wall, matches: matchRegex };
    let remaining = offer.resources;
    for (const pending of queue.slice(0, TASKS_TRIED_PER_OFFER_MAX)) {
      if (remaining.length === 0) break;
      const { demand } = pending;
      // The launch repeats the recorded resources, so no others can stand in for them.
      if (!contains(remaining, demand.resources) || checkAgent(demand, site, context) !== null) continue;
      remaining = without(remaining, demand.resources);
      taken.add(pending);
      if (demand.onePerAgent) excludeAgent(queue, demand, offer.agentId);
    }
    if (taken.size > 0) {
      const rest = queue.filter((pending) => !taken.has(pending));
      this.#queues.set(keyOf(offer.frameworkId, offer.role), rest);
    }
    return { taken: [...taken], remaining };
  }

  /** Covers the tasks that `take` tries. */
  demandsOf(frameworkId: FrameworkId, roles: readonly RoleName[]): readonly Demand[] {
    const perTask = roles.flatMap((role) =>
      this.#queueOf(frameworkId, role)
        .slice(0, TASKS_TRIED_PER_OFFER_MAX)
        .map(({ demand }) => demand),
    );
    const groups = groupBy(perTask, (demand) => `${demand.preemptible} ${demandKey(demand)}`);
    return [...groups.values()].flatMap((group) =>
      group[0] === undefined ? [] : [{ ...group[0], count: group.length }],
    );
  }

  #queueOf(frameworkId: FrameworkId, role: RoleName): PendingTask[] {
    const key = keyOf(frameworkId, role);
    const queue = this.#queues.get(key) ?? [];
    this.#queues.set(key, queue);
    return queue;
  }
}

function excludeAgent(queue: readonly PendingTask[], launched: Demand, agentId: AgentId): void {
  for (const pending of queue) {
    const { demand } = pending;
    if (isSameWork(demand, launched))
      pending.demand = { ...demand, excludedAgentIds: [...demand.excludedAgentIds, agentId] };
  }
}
