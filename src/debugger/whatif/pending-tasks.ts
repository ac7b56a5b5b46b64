// The queues of simulated frameworks: which tasks wait, which of them fit an offer, and the demand that they state.

import { contains, RegexCache, type Resources, satisfies, without } from "../../allocator/index.ts";
import type { AgentId, FrameworkId, Millis, RoleName } from "../../kernel/ids.ts";
import { groupBy } from "../../kernel/lists.ts";
import { allowsAgent } from "../../placement/feasible.ts";
import type { ClusterState, Offer } from "../../state/model.ts";
import { networkAttributesOf } from "../../state/network/offer-attributes.ts";
import { agentPropertiesOf } from "../../state/requirements.ts";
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
  readonly #regexes: RegexCache = new RegexCache();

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
    let remaining = offer.resources;
    for (const pending of queue.slice(0, TASKS_TRIED_PER_OFFER_MAX)) {
      if (remaining.length === 0) break;
      const { demand } = pending;
      if (!contains(remaining, demand.resources) || !this.#accepts(demand, offer.agentId)) continue;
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

  #accepts(demand: Demand, agentId: AgentId): boolean {
    if (!allowsAgent(demand, agentId)) return false;
    if (demand.constraints === null) return true;
    const agent = agentPropertiesOf(this.#state, agentId);
    const attributes = [...agent.attributes, ...networkAttributesOf(this.#state.network, agentId)];
    return satisfies(demand.constraints, { ...agent, attributes }, this.#regexes.matches);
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
