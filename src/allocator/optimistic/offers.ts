// Optimistic offers: after a cycle has allocated the free resources, it also offers resources that are held in other
// frameworks' offers. The first ACCEPT in the log wins. An optimistic offer counts toward no share and does not change
// the agent's free resources. The feature is off unless the operator sets a delay T.
//
// There are two rules:
// - A client that has had no offer for T is offered all unused resources, so no client starves.
// - An offer that is unanswered for T is stale. Each cycle offers its resources to one more client, in sort order.
//
// A framework is never offered resources for which it already has an offer.
import type { AgentId, FrameworkId, Millis, RoleName } from "../../kernel/ids.ts";
import { asId } from "../../kernel/ids.ts";
import { isInRoleSubtree } from "../../placement/resources/metadata.ts";
import { add, contains, NO_RESOURCES, type Resources, without } from "../../placement/resources/resources.ts";
import type { AgentSkipCheck } from "../cycle/candidate-agents.ts";
import type { WorkCounter } from "../cycle/work.ts";
import type { Grant, RankedClient, RankedGroup, SorterPass } from "../drf/sorter.ts";
import { compareIds } from "../id-order.ts";
import { OPTIMISTIC_CHECK_WORK, OPTIMISTIC_OFFERS_MAX } from "../limits.ts";
import { agentOf, clientOf } from "../lookups.ts";
import type { AgentEntry, Allocation, AllocatorState, ClientNumber, OutstandingOffer } from "../model.ts";
import { exclusiveOf } from "../resources/shared.ts";
import {
  compareByWaitTime,
  copyCursor,
  indexAfter,
  type OptimisticCursor,
  type SliceResult,
  type WaitingClient,
} from "./cursor.ts";
import { protectedRoles } from "./protected-roles.ts";

/** The settings and callbacks that the cycle provides for optimistic offers. */
export interface OptimisticContext {
  /** The delay T, in milliseconds. */
  readonly afterMs: number;
  readonly offersMax: number;
  /** Returns why the cycle skips an agent's free resources, or null if the agent is a candidate. */
  readonly skipKindOf: AgentSkipCheck;
  /** Returns the part of `view` to offer to the client, or null. */
  readonly offerFor: (
    agentId: AgentId,
    agent: AgentEntry,
    view: Resources,
    client: RankedClient,
  ) => Resources | null;
  /** Allocates to the first eligible client in sort order and charges it. */
  readonly allocateToFirst: (pass: SorterPass) => Grant | null;
  readonly onOffer: (agentId: AgentId, agent: AgentEntry, client: RankedClient, resources: Resources) => void;
  readonly work: WorkCounter;
  /** The work budget of this slice. */
  readonly workMax: number;
  /** Whether constraint evaluation ran out of budget, so that unevaluated agents count as excluded. */
  readonly isBehind: () => boolean;
}

/** An agent with resources that are offered but not used. */
interface ContestedAgent {
  readonly agent: AgentEntry;
  /** The resources that are still unallocated after the cycle. */
  rest: Resources;
  /** The regular offers, which hold their resources exclusively. */
  readonly held: HeldOffer[];
  /** The resources in optimistic offers, by framework. */
  readonly optimisticByFramework: Map<FrameworkId, Resources>;
  /** `rest` plus all held resources, computed lazily. */
  unused: Resources | null;
}

interface HeldOffer {
  readonly frameworkId: FrameworkId;
  readonly resources: Resources;
  readonly madeAt: Millis;
}

export class OptimisticOffers {
  readonly #s: AllocatorState;
  readonly #now: Millis;
  /** When this cycle started making optimistic offers. */
  #startedAt: Millis;
  readonly #contested: Map<AgentId, ContestedAgent> = new Map();
  /** The clients that have a regular or optimistic offer. */
  readonly #offered: Set<ClientNumber> = new Set();
  readonly #outstanding: readonly OutstandingOffer[];
  readonly #protectedRoles: readonly RoleName[];

  /** @param wanted with preemption, the roles whose guarantee is not lent */
  constructor(
    s: AllocatorState,
    now: Millis,
    outstanding: Iterable<OutstandingOffer>,
    wanted: Iterable<RoleName> = [],
  ) {
    this.#s = s;
    this.#now = now;
    this.#startedAt = now;
    this.#outstanding = [...outstanding];
    this.#protectedRoles = protectedRoles(s, wanted, this.#outstanding);
    for (const offer of this.#outstanding) this.#trackOffer(offer);
  }

  /** The outstanding optimistic offers, which count against quota although they are not allocated. */
  *optimistic(): Generator<OutstandingOffer> {
    for (const offer of this.#outstanding) if (offer.optimistic === true) yield offer;
  }

  /** Returns the agent's resources for which the framework already has an optimistic offer. */
  offeredTo(frameworkId: FrameworkId, agentId: AgentId): Resources {
    return this.#contested.get(agentId)?.optimisticByFramework.get(frameworkId) ?? NO_RESOURCES;
  }

  /**
   * Makes optimistic offers. Call it after the regular allocations, and again in each slice until `next` is null.
   * @param allocations the regular allocations of this slice
   * @param from where the previous slice stopped; null in the first slice
   */
  makeOffers(
    context: OptimisticContext,
    clients: readonly RankedClient[],
    allocations: readonly Allocation[],
    from: OptimisticCursor | null,
  ): SliceResult {
    for (const allocation of allocations) {
      this.#trackOffer({ ...allocation, madeAt: this.#now });
      const contested = this.#contestedAgent(allocation.agentId);
      contested.rest = without(contested.rest, exclusiveOf(allocation.resources));
    }
    const agentIds = this.#unusedAgents(context);
    const cursor = from === null ? this.#initialCursor(context, clients) : copyCursor(from);
    this.#startedAt = cursor.startedAt;
    const offers: Allocation[] = [];
    // Setting up a slice costs about as much as checking one client against every agent, so allow at least that much
    // work.
    const limit = Math.max(context.workMax, agentIds.length * OPTIMISTIC_CHECK_WORK);
    const bounded = { ...context, workMax: context.work.done + limit };
    const isDone =
      this.#offerToWaiting(bounded, clients, agentIds, cursor, offers) &&
      this.#offerAllStale(bounded, agentIds, cursor, offers);
    return { made: offers, next: isDone ? null : cursor };
  }

  #initialCursor(
    { afterMs, offersMax }: OptimisticContext,
    clients: readonly RankedClient[],
  ): OptimisticCursor {
    const capacity = Math.max(0, OPTIMISTIC_OFFERS_MAX - [...this.optimistic()].length);
    const waiting = clients.filter(({ number }) => this.#isWaiting(number, afterMs, this.#now));
    const limit = Math.min(offersMax, capacity);
    return {
      startedAt: this.#now,
      offersPerClient: Math.max(1, Math.floor(limit / Math.max(1, waiting.length))),
      offersMax: limit,
      stage: "waiting",
      made: 0,
      client: null,
      agentId: null,
      staleStageOffers: [],
    };
  }

  /** Returns the agents that have outstanding offers, or free resources that some client would accept. */
  #unusedAgents({ skipKindOf }: OptimisticContext): readonly AgentId[] {
    const held = [...this.#contested].filter(([agentId, { agent }]) => {
      const kind = skipKindOf(agentId, agent);
      return kind !== "inactive" && kind !== "not-whitelisted";
    });
    const free = [...this.#s.withFree.keys()].filter(
      (agentId) => !this.#contested.has(agentId) && skipKindOf(agentId, agentOf(this.#s, agentId)) === null,
    );
    return [...held.map(([agentId]) => agentId), ...free].sort(compareIds);
  }

  /**
   * Serves the longest-waiting clients first, up to the offer limit. The remaining clients wait for the next cycle.
   * @returns false if the slice ends before all clients were considered
   */
  #offerToWaiting(
    context: OptimisticContext,
    clients: readonly RankedClient[],
    agentIds: readonly AgentId[],
    cursor: OptimisticCursor,
    offers: Allocation[],
  ): boolean {
    if (cursor.stage !== "waiting") return true;
    const byNumber = new Map(clients.map((client) => [client.number, client]));
    for (const waiting of this.#waitingFrom(context, clients, cursor)) {
      const client = byNumber.get(waiting.number);
      if (client === undefined) continue;
      if (cursor.client?.number !== waiting.number) {
        cursor.client = {
          ...waiting,
          remaining: Math.min(cursor.offersPerClient, context.offersMax - cursor.made),
        };
        cursor.agentId = null;
      }
      if (!this.#offerAgents(context, client, cursor.client, agentIds, cursor, offers)) return false;
    }
    cursor.stage = "stale";
    cursor.agentId = null;
    return true;
  }

  /**
   * Returns the waiting clients that this cycle has not served, starting with the one at which the last slice stopped.
   */
  #waitingFrom(
    { afterMs }: OptimisticContext,
    clients: readonly RankedClient[],
    { client: last, startedAt }: OptimisticCursor,
  ): readonly WaitingClient[] {
    const waiting: WaitingClient[] = [];
    for (const { number, frameworkId, role } of clients) {
      if (number === last?.number || !this.#isWaiting(number, afterMs, startedAt)) continue;
      const entry = { number, frameworkId, role, since: clientOf(this.#s, number).waitsSince ?? startedAt };
      if (last === null || compareByWaitTime(entry, last) > 0) waiting.push(entry);
    }
    waiting.sort(compareByWaitTime);
    return last === null ? waiting : [last, ...waiting];
  }

  #offerAgents(
    context: OptimisticContext,
    client: RankedClient,
    waiting: { remaining: number },
    agentIds: readonly AgentId[],
    cursor: OptimisticCursor,
    offers: Allocation[],
  ): boolean {
    for (
      let index = indexAfter(agentIds, cursor.agentId);
      index < agentIds.length && waiting.remaining > 0;
      index++
    ) {
      const agentId = agentIds[index];
      if (agentId === undefined) break;
      if (context.work.done >= context.workMax) return false;
      const offer = this.#offerTo(context, agentId, client, true);
      if (offer === null && context.isBehind()) return false;
      cursor.agentId = agentId;
      if (offer === null) continue;
      this.#makeOffer(context, agentId, client, offer, offers);
      cursor.made++;
      waiting.remaining--;
    }
    waiting.remaining = 0;
    return true;
  }

  /** @returns false if the slice ends before all agents were visited */
  #offerAllStale(
    context: OptimisticContext,
    agentIds: readonly AgentId[],
    cursor: OptimisticCursor,
    offers: Allocation[],
  ): boolean {
    for (const entry of cursor.staleStageOffers) chargeAgain(context, entry);
    const start = indexAfter(agentIds, cursor.agentId);
    for (let index = start; index < agentIds.length && cursor.made < cursor.offersMax; index++) {
      const agentId = agentIds[index];
      if (agentId === undefined) break;
      if (context.work.done >= context.workMax) return false;
      context.work.done++;
      const grant = this.#grantStale(context, agentId);
      if (context.isBehind()) return false;
      cursor.agentId = agentId;
      if (grant === null) continue;
      cursor.staleStageOffers = [
        ...cursor.staleStageOffers,
        this.#makeOffer(context, agentId, grant.client, grant.resources, offers),
      ];
      cursor.made++;
    }
    return true;
  }

  #grantStale(context: OptimisticContext, agentId: AgentId): Grant | null {
    const contested = this.#contested.get(agentId);
    if (contested === undefined || !contested.held.some((held) => this.#isStale(held, context.afterMs)))
      return null;
    return context.allocateToFirst({
      shouldEnter: () => true,
      offerFor: (client) => this.#offerTo(context, agentId, client, false),
    });
  }

  #offerTo(
    context: OptimisticContext,
    agentId: AgentId,
    client: RankedClient,
    isWaiting: boolean,
  ): Resources | null {
    context.work.done += OPTIMISTIC_CHECK_WORK;
    const contested = this.#contestedAgent(agentId);
    if (this.#filtersAll(contested, client)) return null;
    const view = this.#view(contested, client, isWaiting, context.afterMs);
    return view.length === 0 ? null : context.offerFor(agentId, contested.agent, view, client);
  }

  /**
   * Fast path: whether one of the client's filters covers all unused resources, so that no view needs to be computed.
   */
  #filtersAll(contested: ContestedAgent, { number }: RankedClient): boolean {
    const filters = contested.agent.filters.get(number);
    if (filters === undefined) return false;
    const { rest, held } = contested;
    contested.unused ??= held.reduce((all, { resources }) => add(all, resources), rest);
    const { unused } = contested;
    return filters.some(({ until, resources }) => until > this.#now && contains(resources, unused));
  }

  /**
   * Returns the unused resources that can be offered to the client. Unless the client is waiting, the result is empty
   * if stale offers add nothing new.
   */
  #view(
    { rest, held, optimisticByFramework }: ContestedAgent,
    client: RankedClient,
    isWaiting: boolean,
    afterMs: number,
  ): Resources {
    const own = optimisticByFramework.get(client.frameworkId) ?? NO_RESOURCES;
    let others = NO_RESOURCES;
    for (const entry of held) {
      if (entry.frameworkId === client.frameworkId) continue;
      if (isWaiting || this.#isStale(entry, afterMs)) others = add(others, entry.resources);
    }
    const hasNewResources = isWaiting || without(others, own).length > 0;
    return hasNewResources ? without(add(rest, others), own) : NO_RESOURCES;
  }

  #makeOffer(
    context: OptimisticContext,
    agentId: AgentId,
    client: RankedClient,
    resources: Resources,
    offers: Allocation[],
  ): Allocation {
    const { frameworkId, role, number } = client;
    const allocation = { frameworkId, role, agentId, resources, optimistic: true } as const;
    offers.push(allocation);
    this.#offered.add(number);
    const contested = this.#contestedAgent(agentId);
    this.#trackOptimistic(contested, frameworkId, resources);
    context.onOffer(agentId, contested.agent, client, resources);
    return allocation;
  }

  #trackOffer({ frameworkId, role, agentId, resources, madeAt, optimistic }: OutstandingOffer): void {
    const number = this.#s.frameworks.get(frameworkId)?.clients.get(role);
    if (number !== undefined) this.#offered.add(number);
    const contested = this.#contestedAgent(agentId);
    if (optimistic === true) {
      this.#trackOptimistic(contested, frameworkId, resources);
      return;
    }
    const exclusive = exclusiveOf(resources);
    if (exclusive.length === 0 || this.#protectedRoles.some((each) => isInRoleSubtree(role, each))) return;
    contested.held.push({ frameworkId, resources: exclusive, madeAt });
  }

  #trackOptimistic(
    { optimisticByFramework }: ContestedAgent,
    frameworkId: FrameworkId,
    resources: Resources,
  ): void {
    optimisticByFramework.set(
      frameworkId,
      add(optimisticByFramework.get(frameworkId) ?? NO_RESOURCES, exclusiveOf(resources)),
    );
  }

  #contestedAgent(agentId: AgentId): ContestedAgent {
    const existing = this.#contested.get(agentId);
    if (existing !== undefined) return existing;
    const agent = agentOf(this.#s, agentId);
    const contested: ContestedAgent = {
      agent,
      rest: agent.free,
      held: [],
      optimisticByFramework: new Map(),
      unused: null,
    };
    this.#contested.set(agentId, contested);
    return contested;
  }

  #isStale({ madeAt }: HeldOffer, afterMs: number): boolean {
    return madeAt + afterMs <= this.#startedAt;
  }

  #isWaiting(number: ClientNumber, afterMs: number, now: Millis): boolean {
    const { waitsSince } = clientOf(this.#s, number);
    return waitsSince !== null && waitsSince + afterMs <= now && !this.#offered.has(number);
  }
}

/** Charges an offer from an earlier slice again, to restore the client's position in the sort order. */
function chargeAgain(
  { allocateToFirst }: OptimisticContext,
  { frameworkId, role, resources }: Allocation,
): void {
  allocateToFirst({
    shouldEnter: (path) => path.endsWith("/.") || isInRoleSubtree(role, asId<RoleName>(path)),
    offerFor: (client) => (client.frameworkId === frameworkId && client.role === role ? resources : null),
  });
}

/** Returns all live clients in the groups. */
export function clientsIn(groups: readonly RankedGroup[]): readonly RankedClient[] {
  return groups.flatMap((group) => [...group.clients, ...clientsIn(group.groups)]);
}
