// Searches the agents for room for the tasks of one demand, and records its choices in the ledger.
import {
  type AgentEntry,
  type ConstraintCache,
  NO_RESOURCES,
  type Resources,
  without,
} from "../../allocator/index.ts";
import type { AgentId, FrameworkId, RoleName } from "../../kernel/ids.ts";
import { agentOf, frameworkOf } from "../lookups.ts";
import type { Framework } from "../model.ts";
import { addCandidates, type Candidate } from "./candidates.ts";
import { Claimant } from "./claimant.ts";
import { backoffOf } from "./demands.ts";
import { protectsOtherTasks } from "./lending.ts";
import { AGENTS_PER_WORK, CANDIDATE_WORK, PREEMPTIONS_PER_PASS_MAX, VICTIMS_PER_PASS_MAX } from "./limits.ts";
import type { Demand, Protection } from "./model.ts";
import { Placement } from "./placement.ts";
import type { Shares } from "./shares.ts";
import { chooseVictims, comparePlans, type Plan, taskCount } from "./victims.ts";

export interface Chosen extends Plan {
  readonly held: Resources;
  /** The victims are needed for quota or for the reserve of free GPUs, even if the task fits on the agent. */
  readonly freesQuota: boolean;
}

export interface SearchOptions {
  readonly cache: ConstraintCache;
  /** The agents that already hold resources for the demand. */
  readonly heldOn: readonly AgentId[];
  /**
   * Reclaims a guarantee instead of placing a task: returns the resources that are still missing. They may be freed on
   * several agents, and are not held.
   */
  readonly shortfall?: () => Resources;
}

export class Search {
  claimant: Claimant;
  readonly placement: Placement;
  readonly protectedBy: Set<Protection> = new Set();
  work = 0;
  /** Whether any task had a reason against it. */
  hasCandidates = false;
  /** Where the search for victims continues; 0 if it has seen all agents. */
  next = 0;
  readonly #shares: Shares;
  readonly #options: SearchOptions;
  readonly #used: Set<AgentId>;
  readonly #stuck: readonly AgentId[];
  /** The frameworks whose tasks may be victims. */
  readonly #frameworks = new Map<FrameworkId, Framework>();

  constructor(shares: Shares, framework: Framework, demand: Demand, options: SearchOptions) {
    const { state } = shares.ledger;
    this.#shares = shares;
    this.#options = options;
    this.claimant = new Claimant(shares, framework, demand);
    this.placement = new Placement(state, framework, demand, options.cache);
    this.#used = new Set(options.heldOn);
    this.#stuck = backoffOf(state.preemption.statements.get(framework.id), demand)?.stuckAgentIds ?? [];
  }

  /** Places up to `count` tasks without victims. */
  placeInUnused(count: number): readonly Chosen[] {
    const { ledger } = this.#shares;
    const chosen: Chosen[] = [];
    for (const [agentId, agent] of ledger.state.allocator.agents) {
      if (chosen.length >= count || this.claimant.debts.length > 0) break;
      this.work += 1 / AGENTS_PER_WORK;
      while (
        chosen.length < count &&
        this.claimant.debts.length === 0 &&
        this.placement.fitsInto(this.placement.roomOn(agentId, ledger.room(agentId, agent.free))) &&
        this.#allows(agentId, agent)
      )
        chosen.push(this.#record({ agentId, victims: [] }));
    }
    return chosen;
  }

  /** Returns resources from `placeInUnused` that will not be held. */
  release({ agentId, held }: Chosen): void {
    this.#shares.ledger.release(this.claimant.demand.role, agentId, held);
    this.#pin(held, -1);
  }

  /**
   * Places up to `count` tasks on the best of the agents that it can examine within `workMax`.
   * @param from `next` of the previous search
   */
  placeWithVictims(count: number, from: number, workMax: number): readonly Chosen[] {
    const plans = this.#findPlans(from, workMax);
    const chosen: Chosen[] = [];
    let victims = 0;
    while (chosen.length < count && victims < VICTIMS_PER_PASS_MAX) {
      const plan = this.#takeBest(plans);
      if (plan === null) break;
      chosen.push(this.#record(plan));
      victims += taskCount(plan);
      const again = chosen.length < count ? this.#plan(plan.agentId) : null;
      if (again !== null) plans.push(again);
    }
    return chosen;
  }

  #findPlans(from: number, workMax: number): Plan[] {
    const agentIds = this.#agentsWithCandidates();
    const plans: Plan[] = [];
    const workEnd = this.work + workMax;
    let index = from < agentIds.length ? from : 0;
    for (const agentId of agentIds.slice(index)) {
      if (this.work >= workEnd) break;
      const plan = this.#plan(agentId);
      if (plan !== null) plans.push(plan);
      index++;
    }
    this.next = index < agentIds.length ? index : 0;
    return plans.sort((a, b) => comparePlans(this.claimant, a, b)).slice(0, PREEMPTIONS_PER_PASS_MAX);
  }

  /** Earlier choices may have invalidated a plan, so it is made again before it is used. */
  #takeBest(plans: Plan[]): Plan | null {
    const current = new Set<Plan>();
    while (plans.length > 0) {
      const best = plans.reduce((a, b) => (comparePlans(this.claimant, b, a) < 0 ? b : a));
      plans.splice(plans.indexOf(best), 1);
      const plan = current.has(best) ? best : this.#plan(best.agentId);
      if (plan === null) continue;
      if (comparePlans(this.claimant, plan, best) <= 0) return plan;
      current.add(plan);
      plans.push(plan);
    }
    return null;
  }

  /** Uses the allocator's sums, so it reads no tasks. Agents with the preferred roles come first. */
  #agentsWithCandidates(): readonly AgentId[] {
    const ranks = this.#rankClients();
    const byRank: AgentId[][] = [];
    const { agents } = this.#shares.ledger.state.allocator;
    if (ranks.size === 0) return [];
    this.work += agents.size / AGENTS_PER_WORK;
    for (const [agentId, agent] of agents) {
      let best = Number.POSITIVE_INFINITY;
      for (const number of agent.allocations.keys()) {
        best = Math.min(best, ranks.get(number) ?? best);
        if (best === 0) break;
      }
      if (best === Number.POSITIVE_INFINITY || !this.#allows(agentId, agent)) continue;
      byRank[best] ??= [];
      byRank[best]?.push(agentId);
    }
    return byRank.flat();
  }

  /** Returns the rank of the role of each client whose tasks may be victims. */
  #rankClients(): ReadonlyMap<number, number> {
    const { ledger } = this.#shares;
    const clients = [...ledger.state.allocator.clients].filter(([, { frameworkId, role, agentCount }]) => {
      const reason = agentCount === 0 ? null : this.claimant.reasonAgainst(role);
      if (reason === null || !ledger.budgetsOf(frameworkId).protectsAll) return reason !== null;
      if (reason.kind !== "priority") this.protectedBy.add("budget");
      return false;
    });
    this.work += ledger.state.allocator.clients.size;
    for (const [, { frameworkId }] of clients)
      this.#frameworks.set(frameworkId, frameworkOf(ledger.state, frameworkId));
    const roles = [...new Set(clients.map(([, { role }]) => role))].sort((a, b) =>
      this.claimant.compareRoles(a, b),
    );
    const ranks = new Map<RoleName, number>(roles.map((role, rank) => [role, rank]));
    return new Map(clients.map(([number, { role }]) => [number, ranks.get(role) ?? 0]));
  }

  #allows(agentId: AgentId, agent: AgentEntry): boolean {
    return !this.#isTaken(agentId) && this.placement.allows(agentId, agent);
  }

  #isTaken(agentId: AgentId): boolean {
    return this.claimant.demand.onePerAgent && this.#used.has(agentId);
  }

  #plan(agentId: AgentId): Plan | null {
    const { ledger, demand } = this.claimant;
    const isReclaim = this.#options.shortfall !== undefined;
    if (this.#isTaken(agentId) || demand.resources.length === 0) return null;
    const room = isReclaim
      ? NO_RESOURCES
      : this.placement.usable(this.placement.roomOn(agentId, ledger.room(agentId)));
    const candidates = this.#candidatesOn(agentId);
    const victims = chooseVictims(this, candidates, without(demand.resources, room), isReclaim);
    return victims === null ? null : { agentId, victims };
  }

  #candidatesOn(agentId: AgentId): Candidate[] {
    const candidates: Candidate[] = [];
    for (const [frameworkId, taskIds] of agentOf(this.#shares.ledger.state, agentId).tasks) {
      const framework = this.#frameworks.get(frameworkId);
      if (framework === undefined) continue;
      addCandidates(candidates, this.claimant, framework, taskIds.keys());
      this.work += taskIds.size;
    }
    this.work += CANDIDATE_WORK * (1 + candidates.length);
    this.hasCandidates ||= candidates.length > 0;
    return this.#stuck.includes(agentId) ? candidates.filter(({ reason }) => reason !== null) : candidates;
  }

  #record(plan: Plan): Chosen {
    const { agentId, victims } = plan;
    const { ledger, framework, demand, debts } = this.claimant;
    const room = ledger.room(agentId);
    const keepsReserve =
      this.#options.shortfall === undefined && this.placement.roomOn(agentId, room) !== room;
    for (const { frameworkId, role, tasks, resources } of victims) {
      ledger.release(role, agentId, resources);
      ledger.budgetsOf(frameworkId).count(tasks, -1);
      for (const task of tasks) ledger.victims.add(task);
    }
    const shortfall = this.#options.shortfall?.();
    const held = shortfall === undefined ? this.placement.select(ledger.room(agentId)) : NO_RESOURCES;
    ledger.hold(demand.role, agentId, held);
    this.#pin(held, 1);
    this.#used.add(agentId);
    this.claimant = new Claimant(this.#shares, framework, {
      ...demand,
      resources: shortfall ?? demand.resources,
    });
    return { ...plan, held, freesQuota: debts.length > 0 || keepsReserve };
  }

  #pin(held: Resources, sign: 1 | -1): void {
    const { ledger, framework, demand } = this.claimant;
    if (protectsOtherTasks(ledger.state, framework)) this.#shares.pin(demand.role, held, sign);
  }
}
