// Chooses the agents of samples with the search that chooses those of grants. It holds nothing.
import { add, type ConstraintCache, NO_RESOURCES, type Resources, sum } from "../../../allocator/index.ts";
import { type AgentId, asId, type FrameworkId, type Millis } from "../../../kernel/ids.ts";
import { pushAll } from "../../../kernel/lists.ts";
import type { ClusterState } from "../../model.ts";
import { SAMPLE_SPARE_AGENTS, SAMPLE_TASKS_MAX } from "../limits.ts";
import type { Demand } from "../model.ts";
import type { AgentIndex } from "../shares/agent-index.ts";
import { Claimant } from "../shares/claimant.ts";
import { Ledger } from "../shares/ledger.ts";
import { Shares } from "../shares/shares.ts";
import { type Chosen, Search } from "./search.ts";

export interface BestAgents {
  readonly agentIds: readonly AgentId[];
  /** What the tasks need on each agent. Set if whole offers would use up the role's quota before the last agent. */
  readonly parts: ReadonlyMap<AgentId, Resources> | undefined;
}

/** Serves one slice of an allocation cycle. */
export class SampleSearch {
  readonly #shares: Shares;
  readonly #options: { readonly cache: ConstraintCache; readonly now: Millis };
  /** An offer has all of its agent's room, so another role would have to wait for the response. */
  readonly #offered = new Map<AgentId, Resources>();

  constructor(state: ClusterState, cache: ConstraintCache, now: Millis, index?: AgentIndex) {
    const ledger = new Ledger(state, index);
    for (const { parts, awaitsQuota } of state.preemption.holds.values())
      for (const { agentId, resources } of awaitsQuota ? [] : parts)
        if (state.agents.has(agentId)) ledger.withhold(agentId, resources, 1);
    for (const { agentId, resources, optimistic } of state.offers.values())
      if (optimistic !== true)
        this.#offered.set(agentId, add(this.#offered.get(agentId) ?? NO_RESOURCES, resources));
    this.#shares = new Shares(ledger);
    this.#options = { cache, now };
  }

  /**
   * Returns `none` if the role needs the offers of all agents.
   * @param missed the agents that were named before, but not offered to the role
   */
  bestAgents(
    frameworkId: FrameworkId,
    demands: readonly Demand[],
    missed: Iterable<string>,
  ): BestAgents | "no-quota" | "none" {
    const { ledger } = this.#shares;
    const framework = ledger.state.frameworks.get(frameworkId);
    const [first] = demands;
    if (framework === undefined || first === undefined || !ledger.state.allocator.frameworks.has(frameworkId))
      return "none";
    if (demands.reduce((all, { count }) => all + count, 0) > SAMPLE_TASKS_MAX) return "none";
    const avoided = [...missed].map((id) => ({ agentId: asId<AgentId>(id) }));
    const options = { ...this.#options, avoided, heldOn: [], mayPreempt: false };
    const parts = new Map<AgentId, Resources>();
    const spares: AgentId[] = [];
    let lacksQuota = false;
    for (const demand of demands) {
      if (ledger.lacksRoom(demand)) {
        lacksQuota ||= new Claimant(this.#shares, framework, demand).debts.length > 0;
        continue;
      }
      const search = new Search(this.#shares, framework, demand, options);
      lacksQuota ||= search.claimant.debts.length > 0;
      for (const { agentId, held } of this.#place(search, demand.count))
        parts.set(agentId, add(parts.get(agentId) ?? NO_RESOURCES, scalarsOf(held)));
      if (avoided.length > 0)
        pushAll(spares, [...search.countUnused(SAMPLE_SPARE_AGENTS, 1, this.#offered).keys()]);
      if (search.placement.isBehind) return "none";
    }
    if (parts.size + avoided.length === 0) return lacksQuota ? "no-quota" : "none";
    for (const id of parts.keys()) this.#offered.set(id, ledger.room(id));
    const rest = sum([...parts.keys()].map((id) => scalarsOf(ledger.room(id))));
    const isCut =
      parts.size > 1 && new Claimant(this.#shares, framework, { ...first, resources: rest }).debts.length > 0;
    return { agentIds: [...parts.keys(), ...spares], parts: isCut ? parts : undefined };
  }

  #place(search: Search, count: number): readonly Chosen[] {
    search.restrict(undefined, this.#offered);
    const free = search.placeInUnused(count);
    search.restrict(undefined);
    return [...free, ...search.placeInUnused(count - free.length)];
  }
}

function scalarsOf(resources: Resources): Resources {
  return resources.filter(({ value }) => value.kind === "scalar");
}
