// Searches the agents for room for the tasks of one demand, and records its choices in the ledger.

import {
  type AgentEntry,
  add,
  type ConstraintCache,
  NO_RESOURCES,
  type Resources,
  without,
} from "../../../allocator/index.ts";
import type { AgentId, FrameworkId, Millis, RoleName, TaskId } from "../../../kernel/ids.ts";
import { maxOf, pushAll, takeInTurns } from "../../../kernel/lists.ts";
import { allowsAgent } from "../../../placement/feasible.ts";
import { bySpread, isSpread, placeOnBest, ranked, type Workload } from "../../../placement/rank.ts";
import { agentOf, frameworkOf, taskOf } from "../../lookups.ts";
import type { Framework, Task } from "../../model.ts";
import { pairsOf, setPair } from "../../pairs.ts";
import { type AgentCandidate, candidateOf } from "../../placement/ranking.ts";
import { sizedPools } from "../../pools/sizing/machines.ts";
import { emptyMachines } from "../../pools/sizing/tenants.ts";
import { backoffOf, coversScalars, wholeOf } from "../demand/demands.ts";
import { DemandFit } from "../demand/fit.ts";
import { evictionOf } from "../demand/terms.ts";
import { stalledAt } from "../demand/waits.ts";
import { agentsUsedBy } from "../holds/plan.ts";
import {
  AGENTS_PER_WORK,
  CANDIDATE_WORK,
  FEW_AGENTS_MAX,
  PASS_WORK_MAX,
  PREEMPTIONS_PER_PASS_MAX,
  SPREAD_WAIT_MS,
  VICTIMS_PER_PASS_MAX,
} from "../limits.ts";
import type { Demand, Protection, Reason } from "../model.ts";
import type { QueueHold } from "../queue-model.ts";
import { Claimant, type Rights } from "../shares/claimant.ts";
import { protectsOtherTasks } from "../shares/lending.ts";
import { type Shares, topOf } from "../shares/shares.ts";
import type { Withheld } from "../shares/withheld.ts";
import { addCandidates, type Candidate, toVictims } from "./candidates.ts";
import { isBlockedByLargeTasks } from "./large-tasks.ts";
import { chooseVictims, comparePlans, type Plan, sortCandidates, taskCount } from "./victims.ts";

export interface Chosen extends Plan {
  readonly held: Resources;
  /** The victims are needed even if the task fits on the agent: for quota, or because its room is kept for others. */
  readonly freesQuota: boolean;
}

export interface SearchOptions {
  readonly cache: ConstraintCache;
  /** The agents that already hold resources for the demand. */
  readonly heldOn: readonly AgentId[];
  /** See `Waiting`. */
  readonly avoided?: readonly { readonly agentId: AgentId }[];
  readonly mayPreempt: boolean;
  readonly credit?: Resources;
  /** The demand's hold, for which backfilled tasks and those past their time limit are killed. */
  readonly hold?: QueueHold | undefined;
  readonly now: Millis;
  /**
   * Reclaims a guarantee instead of placing a task: returns the resources that are still missing. They may be freed on
   * several agents, and are not held.
   */
  readonly shortfall?: () => Resources;
}

/** The resources that a search leaves out, by agent. */
type Offered = ReadonlyMap<AgentId, Resources> | undefined;

const NO_OFFERS: Offered = new Map();

export class Search {
  claimant: Claimant;
  readonly placement: DemandFit;
  readonly protectedBy: Set<Protection> = new Set();
  work = 0;
  /** Whether any task had a reason against it. */
  hasCandidates = false;
  /** Where the search for victims continues; 0 if it has seen all agents. */
  next = 0;
  readonly #shares: Shares;
  readonly #options: SearchOptions;
  readonly #used: Set<AgentId>;
  /** The agent of each task that was granted or chosen, for the demand or for its group of replicas. */
  readonly #granted: AgentId[];
  readonly #avoided: ReadonlySet<AgentId>;
  readonly #stuck: readonly AgentId[];
  /** The frameworks whose tasks may be victims. */
  readonly #frameworks = new Map<FrameworkId, Framework>();
  readonly #framework: Framework;
  readonly #demand: Demand;
  /** Set for a gang. */
  readonly #rights: Rights | undefined;
  /** The agents of the demand's restart holds. A replacement gets its room back even if a GPU has become free there. */
  readonly #homes = new Set<AgentId>();
  #placed = 0;
  #withheld: Withheld | undefined;
  #offered: Offered;
  #evictable: readonly Task[] | undefined;

  constructor(shares: Shares, framework: Framework, demand: Demand, options: SearchOptions) {
    const { state } = shares.ledger;
    this.#shares = shares;
    this.#options = options;
    this.#framework = framework;
    this.#demand = demand;
    this.#rights = demand.gang && new Claimant(shares, framework, wholeOf(demand)).rights;
    this.claimant = this.#claim(demand.resources);
    this.placement = new DemandFit(state, framework, demand, options.cache, options.now);
    this.#used = new Set(options.heldOn);
    this.#granted = shares.ledger.ranking.grantedTo(framework.id, demand) ?? [...options.heldOn];
    this.#avoided = new Set(options.avoided?.map(({ agentId }) => agentId));
    this.#stuck = backoffOf(state.preemption.statements.get(framework.id), demand)?.stuckAgentIds ?? [];
  }

  /**
   * Keeps later placements out of held resources.
   * @param offered what they must also leave out, by agent
   */
  restrict(withheld: Withheld | undefined, offered?: Offered): void {
    this.#offered = offered;
    const isSame =
      withheld === this.#withheld ||
      (withheld?.holds.length ?? 0) + (this.#withheld?.holds.length ?? 0) === 0;
    this.#withheld = withheld;
    if (!isSame) this.claimant = this.#claim(this.claimant.demand.resources);
  }

  /**
   * Returns how many tasks fit on each agent without victims, whatever the quota, until `enough` are found.
   * @param weightMax how many of one agent's tasks count toward `enough`
   */
  countUnused(
    enough = Number.POSITIVE_INFINITY,
    weightMax = enough,
    offered = this.#offered,
  ): ReadonlyMap<AgentId, number> {
    const counts = new Map<AgentId, number>();
    let found = 0;
    for (const [agentId, agent] of enough > 0 ? this.#shares.ledger.agentsWithRoom(this.#demand, this) : []) {
      const count = this.#countOn(agentId, agent, offered);
      if (count > 0) counts.set(agentId, count);
      found += Math.min(weightMax, count);
      if (found >= enough) break;
    }
    return counts;
  }

  #countOn(agentId: AgentId, agent: AgentEntry, offered: Offered): number {
    const room = this.#shares.ledger.room(agentId, agent.free);
    // A busy cluster has most of its room in offers, and this check is the cheapest.
    const inOffers = offered?.get(agentId);
    if (inOffers !== undefined && !coversScalars(without(room, inOffers), this.#demand.resources)) return 0;
    const fits = this.placement.fitsInto(room);
    return fits && this.#allows(agentId, agent) ? this.placement.countIn(this.#room(agentId, offered)) : 0;
  }

  /**
   * Returns the agents for `count` restarts. They are the agents of the holds, unless others spread the replicas better.
   * Offers do not count: at a limit, the role may be declining the memory of all agents just now.
   */
  homesAmong(held: readonly AgentId[], count: number): readonly AgentId[] {
    const workload = this.#workload();
    if (workload.replicas.length === 0) return held;
    const { state } = this.#shares.ledger;
    const own = Map.groupBy(
      held.filter((id) => state.agents.has(id) && allowsAgent(this.#demand, id)),
      (id) => id,
    );
    const homes = [...own].map(([id, all]) => ({
      ...candidateOf(state, id),
      isPreferred: true,
      left: all.length,
    }));
    const others = this.#candidates(workload, count, this.#offered).filter(
      ({ place }) => !own.has(place.agentId),
    );
    const chosen: AgentId[] = [];
    // A task stays on an agent with GPUs or a maintenance window, too.
    const staying = homes.map((each) => ({
      ...each,
      hasGpus: false,
      place: { ...each.place, maintenance: null },
    }));
    placeOnBest(
      [...staying, ...others.map((each) => ({ ...each, isPreferred: false }))],
      workload,
      count,
      (each) => {
        if (each.left-- === 0) return "never";
        chosen.push(each.place.agentId);
        return "placed";
      },
    );
    return chosen;
  }

  /** Places one task on the agent of a restart hold, without victims, if it fits. */
  placeOn(agentId: AgentId): readonly Chosen[] {
    this.#homes.add(agentId);
    const agent = this.#shares.ledger.state.allocator.agents.get(agentId);
    // The held room is of no use to the guarantees of other roles.
    const isAtLimit = this.claimant.debts.some(({ cause }) => cause === "limit");
    const isAllowed = agent !== undefined && !isAtLimit && this.#allows(agentId, agent);
    this.work++;
    return isAllowed && this.placement.fitsInto(this.#room(agentId))
      ? [this.#record({ agentId, victims: [] })]
      : [];
  }

  /** Places up to `count` tasks without victims. */
  placeInUnused(count: number): readonly Chosen[] {
    const chosen: Chosen[] = [];
    if (count <= 0 || this.claimant.debts.length > 0) return chosen;
    const colocateBy = this.#demand.gang?.colocateBy ?? null;
    if (colocateBy === null) {
      if (this.#demand.gang && sizedPools(this.#shares.ledger.state).length > 0)
        this.#fillMachines(chosen, count);
      return [...chosen, ...this.#placeOnBest(count - chosen.length)];
    }
    for (const [agentId, fitting] of this.#colocated(colocateBy, count)) {
      const end = Math.min(count, chosen.length + fitting);
      while (chosen.length < end && this.claimant.debts.length === 0)
        chosen.push(this.#record({ agentId, victims: [] }));
    }
    return chosen;
  }

  /** A gang takes whole rented machines, and one agent for its rest if it can, so that it keeps few machines from being returned. */
  #fillMachines(chosen: Chosen[], count: number): void {
    const { state } = this.#shares.ledger;
    const fill = (agentId: AgentId, end: number) => {
      while (end <= count && chosen.length < end && this.claimant.debts.length === 0)
        chosen.push(this.#record({ agentId, victims: [] }));
    };
    for (const agentId of emptyMachines(state)) {
      const agent = state.allocator.agents.get(agentId);
      this.work += 1 / AGENTS_PER_WORK;
      if (agent !== undefined) fill(agentId, chosen.length + this.#countOn(agentId, agent, this.#offered));
    }
    const [rest, workload] = [count - chosen.length, this.#workload()];
    const candidates = rest === 0 ? [] : this.#candidates(workload, rest, this.#offered);
    const [single] = ranked(
      candidates.filter(({ left }) => left >= rest),
      workload,
    );
    if (single !== undefined) fill(single.place.agentId, count);
  }

  /** For a short time, a replica that belongs on an agent whose room is in an offer is left out, and gets no worse agent. */
  #placeOnBest(count: number): readonly Chosen[] {
    const chosen: Chosen[] = [];
    if (count === 0) return chosen;
    const { now } = this.#options;
    const waits = this.#demand.replicas !== undefined && now - stalledAt(this.#demand, now) < SPREAD_WAIT_MS;
    const workload = this.#workload();
    const candidates = this.#candidates(workload, count, waits ? NO_OFFERS : this.#offered);
    placeOnBest(candidates, workload, count, (candidate) => {
      const { agentId } = candidate.place;
      if (candidate.left-- === 0 || this.claimant.debts.length > 0) return "never";
      if (!waits || this.placement.fitsInto(this.#room(agentId)))
        chosen.push(this.#record({ agentId, victims: [] }));
      return "placed";
    });
    return chosen;
  }

  #workload(): Workload {
    const { ranking } = this.#shares.ledger;
    const replicas = isSpread(this.#demand) ? ranking.replicasOf(this.#demand, this.#granted) : [];
    this.work += replicas.length / AGENTS_PER_WORK;
    return { needs: this.#demand, replicas, loads: ranking.loads };
  }

  /** Returns the agents that may be among the best for `count` tasks. In a full cluster, it sorts nothing. */
  #candidates(workload: Workload, count: number, offered: Offered) {
    const { state, ranking } = this.#shares.ledger;
    const counts = new Map(this.countUnused(count + FEW_AGENTS_MAX, 1, offered));
    const hasRoom = ({ place: { agentId } }: AgentCandidate): boolean => {
      const agent = state.allocator.agents.get(agentId);
      this.work += 1 / AGENTS_PER_WORK;
      if (
        agent === undefined ||
        !coversScalars(this.#shares.ledger.room(agentId, agent.free), this.#demand.resources)
      )
        return false;
      return counts.getOrInsertComputed(agentId, () => this.#countOn(agentId, agent, offered)) > 0;
    };
    const isFree = ({ place }: AgentCandidate) => this.#offered?.has(place.agentId) !== true;
    const best =
      counts.size < count + FEW_AGENTS_MAX
        ? [...counts.keys()].map((agentId) => candidateOf(state, agentId))
        : ranking.shortlist.forCertain(
            workload,
            count,
            hasRoom,
            offered === this.#offered ? undefined : isFree,
          );
    return best.map((each) => ({
      ...each,
      isPreferred: offered === this.#offered || isFree(each),
      left: counts.get(each.place.agentId) ?? 0,
    }));
  }

  /** Puts the smallest location that has room for all tasks first or, if there is none, the largest ones. */
  #colocated(name: string, count: number): readonly (readonly [AgentId, number])[] {
    const locations = [
      ...Map.groupBy(this.countUnused(), ([agentId]) => this.placement.locationOf(agentId, name) ?? []),
    ]
      .map(([, agents]) => ({ agents, size: agents.reduce((all, [, each]) => all + each, 0) }))
      .sort((a, b) => b.size - a.size);
    const best = locations.findLast(({ size }) => size >= count);
    return (best === undefined ? locations : [best]).flatMap(({ agents }) =>
      agents.sort(([, a], [, b]) => b - a),
    );
  }

  /** Takes back placements that will not be held. */
  undo(all: readonly Chosen[]): void {
    const { ledger } = this.#shares;
    for (const chosen of all.toReversed()) {
      ledger.release(this.#demand.role, chosen.agentId, chosen.held);
      this.#pin(chosen.held, -1);
      this.#countVictims(chosen, 1);
      this.#used.delete(chosen.agentId);
      this.#granted.splice(this.#granted.lastIndexOf(chosen.agentId), 1);
      ledger.ranking.loads.count(chosen.agentId, chosen.held, -1);
      this.#placed--;
    }
    if (all.length > 0) this.claimant = this.#claim(this.#demand.resources);
  }

  /** Whether any task may be a victim. True if that takes more than `workMax` to find out. */
  mayFindVictims(workMax: number): boolean {
    const workEnd = this.work + workMax;
    return this.#agentsWithCandidates().some(
      (id) => this.work >= workEnd || this.#candidatesOn(id).length > 0,
    );
  }

  /**
   * Places up to `count` tasks on the best of the agents that it can examine within `workMax`.
   * @param from `next` of the previous search
   */
  placeWithVictims(count: number, from: number, workMax: number): readonly Chosen[] {
    const plans = [
      ...takeInTurns(
        this.#findPlans(from, workMax),
        Math.max(count, PREEMPTIONS_PER_PASS_MAX),
        ({ agentId }) => this.#zoneOf(agentId),
      ),
    ];
    const chosen: Chosen[] = [];
    let victims = 0;
    while (chosen.length < count && victims < VICTIMS_PER_PASS_MAX) {
      const plan = this.#takeBest(plans);
      if (plan === null) break;
      chosen.push(this.#record(plan));
      victims += taskCount(plan);
      // A gang leaves room on agents that have no plan.
      if (plan.victims.some(({ gangSize }) => gangSize > 1))
        pushAll(chosen, this.placeInUnused(count - chosen.length));
      const again = chosen.length < count ? this.#plan(plan.agentId) : null;
      if (again !== null) plans.push(again);
    }
    return chosen;
  }

  #findPlans(from: number, workMax: number): Plan[] {
    const agentIds = this.#acrossZones(this.#agentsWithCandidates());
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
    return plans.sort(this.#planOrder());
  }

  /** A search that ends early has then seen agents of every zone. */
  #acrossZones(agentIds: readonly AgentId[]): readonly AgentId[] {
    if (this.#demand.replicas === undefined) return agentIds;
    const zones = [...Map.groupBy(agentIds, (id) => this.#zoneOf(id)).values()];
    const turns = maxOf([0, ...zones.map(({ length }) => length)]);
    return Array.from({ length: turns }, (_, at) => zones.flatMap((zone) => zone[at] ?? [])).flat();
  }

  /** Zones matter only to replicas. */
  #zoneOf(agentId: AgentId): string | null | undefined {
    return this.#demand.replicas && agentOf(this.#shares.ledger.state, agentId).spec.facts?.zone;
  }

  /** The spread of replicas counts for more than the choice of victims. One large victim would otherwise make room for all. */
  #planOrder(): (a: Plan, b: Plan) => number {
    if (this.#demand.replicas === undefined) return (a, b) => comparePlans(this.claimant, a, b);
    const compare = bySpread(this.#workload());
    const where = ({ agentId }: Plan) => candidateOf(this.#shares.ledger.state, agentId);
    return (a, b) => compare(where(a), where(b)) || comparePlans(this.claimant, a, b);
  }

  /** Earlier choices may have invalidated a plan, so it is made again before it is used. */
  #takeBest(plans: Plan[]): Plan | null {
    const current = new Set<Plan>();
    const compare = this.#planOrder();
    while (plans.length > 0) {
      const best = plans.reduce((a, b) => (compare(b, a) < 0 ? b : a));
      plans.splice(plans.indexOf(best), 1);
      const plan = current.has(best) ? best : this.#plan(best.agentId);
      if (plan === null) continue;
      if (compare(plan, best) <= 0) return plan;
      current.add(plan);
      plans.push(plan);
    }
    return null;
  }

  #agentsWithCandidates(): readonly AgentId[] {
    const { hold, mayPreempt } = this.#options;
    const byRole = mayPreempt ? this.#rankAgents() : [];
    if (hold === undefined) return byRole;
    const held = hold.parts.flatMap(({ agentId }) => {
      const agent = this.#shares.ledger.state.allocator.agents.get(agentId);
      return agent !== undefined && this.#allows(agentId, agent) ? agentId : [];
    });
    return [...new Set([...held, ...byRole])];
  }

  /** Uses the allocator's sums, so it reads no tasks. Agents with the preferred roles come first. */
  #rankAgents(): readonly AgentId[] {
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
    const { isEntitled, demand } = this.claimant;
    const clients = [...ledger.state.allocator.clients].filter(([, { frameworkId, role, agentCount }]) => {
      if (agentCount === 0 || !(isEntitled || role === demand.role)) return false;
      const reason = this.claimant.reasonAgainst(role);
      if (reason === null) return false;
      if (!ledger.budgetsOf(frameworkId).protectsAll) return this.#mayHaveCandidatesAnywhere(frameworkId);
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
    return !this.#isRuledOut(agentId) && this.placement.allows(agentId, agent);
  }

  #isRuledOut(agentId: AgentId): boolean {
    return this.#avoided.has(agentId) || (this.claimant.demand.onePerAgent && this.#used.has(agentId));
  }

  #plan(agentId: AgentId): Plan | null {
    const { demand } = this.claimant;
    const isReclaim = this.#options.shortfall !== undefined;
    if (this.#isRuledOut(agentId) || demand.resources.length === 0) return null;
    if (this.placement.closesSoon(agentId)) return null;
    // The report on a demand that is not entitled needs to know whether there is any candidate.
    const maySkip = !isReclaim && (this.hasCandidates || this.claimant.isEntitled);
    if (maySkip && isBlockedByLargeTasks(this, agentId, this.#options)) return null;
    const all = this.#candidatesOn(agentId);
    const fitsWith = (freed: Resources, held: Resources) =>
      this.placement.fitsInto(without(add(this.#shares.ledger.room(agentId), freed), held));
    const candidates = this.#withheld?.replaceable(agentId, all, fitsWith) ?? all;
    const freeable = () => sortCandidates(this.claimant, candidates).map(({ resources }) => resources);
    const missing = isReclaim ? demand.resources : this.placement.missingFrom(this.#room(agentId), freeable);
    const victims = missing && chooseVictims(this, candidates, missing, isReclaim);
    return victims === null ? null : { agentId, victims };
  }

  #room(agentId: AgentId, offered = this.#offered): Resources {
    const unused = this.#shares.ledger.room(agentId);
    const unreserved = this.#homes.has(agentId) ? unused : this.placement.roomOn(agentId, unused);
    const room = without(unreserved, this.#withheld?.on(agentId) ?? NO_RESOURCES);
    return without(room, offered?.get(agentId) ?? NO_RESOURCES);
  }

  #candidatesOn(agentId: AgentId): Candidate[] {
    const { ledger } = this.#shares;
    const candidates: Candidate[] = [];
    const source = {
      ledger,
      agentId,
      now: this.#options.now,
      priority: this.claimant.priority,
      protectedBy: this.protectedBy,
      reasonAgainst: (task: Task) => this.#reasonAgainst(task),
    };
    for (const [frameworkId, taskIds] of this.#taskIdsFor(agentId)) {
      if (this.#options.hold === undefined && !this.#frameworks.has(frameworkId)) continue;
      if (this.#mayHaveCandidates(frameworkId, taskIds))
        addCandidates(candidates, source, frameworkOf(ledger.state, frameworkId), taskIds.keys());
      this.work += taskIds.size;
    }
    this.work += CANDIDATE_WORK * (1 + candidates.length);
    this.hasCandidates ||= candidates.length > 0;
    return this.#stuck.includes(agentId) ? candidates.filter(({ reason }) => reason !== null) : candidates;
  }

  /** Most demand may preempt only lower priorities of its own role, and most frameworks and agents have none. */
  #needsLowerPriority(): boolean {
    return !this.claimant.isEntitled && this.claimant.debts.length === 0;
  }

  #mayHaveCandidatesAnywhere(frameworkId: FrameworkId): boolean {
    const { ledger, demand } = this.claimant;
    if (!this.#needsLowerPriority() || (this.#options.hold !== undefined && ledger.mayHaveTimedTasks()))
      return true;
    const framework = frameworkOf(ledger.state, frameworkId);
    return ledger.mayHaveLowerPriority(framework, demand, this);
  }

  #mayHaveCandidates(frameworkId: FrameworkId, taskIds: ReadonlyMap<TaskId, true>): boolean {
    if (!this.#needsLowerPriority()) return true;
    const { demand, priority } = this.claimant;
    const { hold, now } = this.#options;
    for (const taskId of taskIds.keys()) {
      const task = taskOf(this.#shares.ledger.state, frameworkId, taskId);
      if ((task.priority ?? 0) < priority && task.role === demand.role) return true;
      if (hold !== undefined && evictionOf(task, hold.id, now) !== null) return true;
    }
    return false;
  }

  /** The agent's tasks, and those on other agents whose end would free quota. */
  #taskIdsFor(agentId: AgentId): ReadonlyMap<FrameworkId, ReadonlyMap<TaskId, true>> {
    const { tasks } = agentOf(this.#shares.ledger.state, agentId);
    const evictable = this.claimant.debts.length === 0 ? [] : this.#evictableForQuota();
    if (evictable.length === 0) return tasks;
    const all = new Map([...tasks].map(([frameworkId, ids]) => [frameworkId, new Map(ids)]));
    for (const { frameworkId, id } of evictable) setPair(all, frameworkId, id, true);
    return all;
  }

  #reasonAgainst(task: Task): Reason | null {
    const { hold, now } = this.#options;
    const eviction = hold === undefined ? null : evictionOf(task, hold.id, now);
    return (
      eviction ?? (this.#frameworks.has(task.frameworkId) ? this.claimant.reasonAgainst(task.role) : null)
    );
  }

  /** Tasks on any agent may have borrowed the hold's quota. */
  #evictableForQuota(): readonly Task[] {
    const { hold, now } = this.#options;
    if (hold === undefined || this.#evictable !== undefined) return this.#evictable ?? [];
    const { state } = this.#shares.ledger;
    const found: Task[] = [];
    const workEnd = this.work + PASS_WORK_MAX;
    const scope = this.claimant.debts.every((debt) => debt.scope !== null) ? topOf(hold.role) : null;
    for (const agentId of agentsUsedBy(state.allocator, scope)) {
      if (this.work >= workEnd || found.length >= VICTIMS_PER_PASS_MAX) break;
      for (const [frameworkId, taskId] of pairsOf(agentOf(state, agentId).tasks)) {
        const task = taskOf(state, frameworkId, taskId);
        if (evictionOf(task, hold.id, now) !== null) found.push(task);
        this.work++;
      }
    }
    this.#evictable = found;
    return found;
  }

  #record(plan: Plan): Chosen {
    const { agentId } = plan;
    const { ledger, demand, debts } = this.claimant;
    const room = ledger.room(agentId);
    const isKept =
      (this.#withheld?.on(agentId).length ?? 0) > 0 ||
      (this.#options.shortfall === undefined && this.placement.roomOn(agentId, room) !== room);
    this.#countVictims(plan, -1);
    const shortfall = this.#options.shortfall?.();
    const held = shortfall === undefined ? this.placement.select(this.#roomFor(plan)) : NO_RESOURCES;
    ledger.hold(demand.role, agentId, held);
    this.#pin(held, 1);
    this.#used.add(agentId);
    this.#granted.push(agentId);
    ledger.ranking.loads.count(agentId, held);
    this.#placed++;
    this.claimant = this.#claim(shortfall ?? demand.resources);
    return { ...plan, held, freesQuota: debts.length > 0 || isKept };
  }

  /** What victims free is for this task, even if the agent has less room than is held on it. */
  #roomFor({ agentId, victims }: Plan): Resources {
    const room = this.#room(agentId);
    return victims.length === 0 || this.placement.fitsInto(room) ? room : this.#shares.ledger.room(agentId);
  }

  /** @param change -1 to count the victims as terminated, and 1 to undo that */
  #countVictims({ agentId, victims }: Plan, change: 1 | -1): void {
    const { ledger } = this.#shares;
    for (const { role, resources, agentId: on = agentId } of toVictims(victims, agentId))
      if (change < 0) ledger.release(role, on, resources);
      else ledger.hold(role, on, resources);
    for (const { frameworkId, tasks } of victims) {
      ledger.budgetsOf(frameworkId).count(tasks, change);
      for (const task of tasks)
        if (change < 0) ledger.victims.add(task);
        else ledger.victims.delete(task);
    }
  }

  #claim(resources: Resources): Claimant {
    const demand = this.#demand;
    const unplaced = wholeOf(demand, Math.max(1, demand.count - this.#placed)).resources;
    return new Claimant(
      this.#shares,
      this.#framework,
      { ...demand, resources },
      {
        withheld: this.#withheld,
        credit: this.#options.credit ?? NO_RESOURCES,
        isHolder: this.#options.hold !== undefined,
        gang: this.#rights && { rights: this.#rights, unplaced },
      },
    );
  }

  #pin(held: Resources, sign: 1 | -1): void {
    const { ledger, framework, demand } = this.claimant;
    if (protectsOtherTasks(ledger.state, framework)) this.#shares.pin(demand.role, held, sign);
  }
}
