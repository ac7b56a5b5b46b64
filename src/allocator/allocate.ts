// Runs one allocation cycle: weighted DRF over roles, then over each role's frameworks. The cycle only reads the state;
// its result becomes offers through events, which call `allocateTo`.
//
// Agents are visited in id order, starting after the last allocated agent (Mesos shuffles instead). Otherwise the offer
// limit per cycle, or frameworks that decline without a filter, would keep the last agents from being offered.
//
// Roles with unsatisfied quota guarantees are served first. On each agent, the first framework in sort order gets
// everything it is eligible for. The remainder (reserved for other roles, or over quota) goes to the next framework.
import type { AgentId, Millis } from "../kernel/ids.ts";
import { mayHave } from "./access.ts";
import { offerable } from "./blocking.ts";
import type { CycleWatcher } from "./cycle-watcher.ts";
import { Demands } from "./demands.ts";
import { GRANT_WORK, OFFERS_PER_CYCLE_MAX, OPTIMISTIC_OFFERS_PER_CYCLE_MAX } from "./limits.ts";
import { agentOf } from "./lookups.ts";
import { isPlain, MetaReader } from "./meta.ts";
import type { AgentEntry, AllocateOptions, Allocation, AllocatorState, ClientNumber } from "./model.ts";
import { type CycleFacts, obstaclesTo } from "./obstacles.ts";
import { gate, type OpenAgent, openAgents } from "./open-agents.ts";
import { clientsIn, OptimisticOffers, type OptimisticTerms } from "./optimistic.ts";
import type { OptimisticPlace, Shown } from "./optimistic-place.ts";
import { QuotaRoom } from "./quota-room.ts";
import { type Grant, giveToFirst, type Pass, type RankedClient, type Ranking, rank } from "./ranking.ts";
import type { Minimum } from "./requirements.ts";
import { add, contains, NO_RESOURCES, type Resources, without } from "./resources.ts";
import { isCountedFor, isHeldAnyway } from "./shared.ts";
import { Work } from "./work.ts";

/** Mesos' `--min_allocatable_resources`: 0.01 CPUs or 32 MB of memory. */
export const DEFAULT_MINIMUM: Minimum = [{ cpus: 10 }, { mem: 32_000 }];

/** Returns the allocations to offer, at most one per agent, framework and role. Ignores filters with `until <= now`. */
export function allocate(
  s: AllocatorState,
  now: Millis,
  options: AllocateOptions = {},
  watcher: CycleWatcher | null = null,
): readonly Allocation[] {
  const minimum = options.minimum ?? DEFAULT_MINIMUM;
  const demands = new Demands(s, options.requirements ?? null, minimum);
  const open = openAgents(s, now, demands, { ...options, minimum }, watcher);
  const isOptimistic = (options.optimisticAfterMs ?? null) !== null;
  if (open.length === 0 && watcher === null && !isOptimistic) return [];
  const cycle = new Cycle(s, now, options, demands, watcher);
  cycle.run(open);
  return cycle.finish();
}

/** An agent's resources that this cycle has not allocated yet. */
export interface AgentRemainder {
  readonly agentId: AgentId;
  readonly agent: AgentEntry;
  resources: Resources;
  /** Set for optimistic offers: `resources` exceeds the agent's free resources, so `Filter.blocks` does not apply. */
  readonly isView?: true;
}

/** Optional inputs of a sliced cycle. */
export interface CycleParts {
  readonly work?: Work;
  /** The work limit per agent. Unlimited by default. */
  readonly agentWorkMax?: number;
  /** An earlier ranking of the same state to reuse; see `rank`. */
  readonly ranking?: Ranking | null;
}

export class Cycle {
  readonly #s: AllocatorState;
  readonly #now: Millis;
  readonly #options: AllocateOptions;
  readonly #offersMax: number;
  readonly #demands: Demands;
  readonly #watcher: CycleWatcher | null;
  readonly #ranking: Ranking;
  readonly #meta = new MetaReader();
  /** Null if no role has a quota. */
  readonly #room: QuotaRoom | null;
  readonly #given = new Given();
  /** Null if optimistic offers are disabled. */
  readonly #optimistic: OptimisticOffers | null;
  readonly #work: Work;
  readonly #agentWorkMax: number;

  constructor(
    s: AllocatorState,
    now: Millis,
    options: AllocateOptions,
    demands: Demands,
    watcher: CycleWatcher | null,
    parts: CycleParts = {},
  ) {
    this.#s = s;
    this.#now = now;
    this.#options = options;
    this.#work = parts.work ?? new Work();
    this.#agentWorkMax = parts.agentWorkMax ?? Number.POSITIVE_INFINITY;
    this.#offersMax = options.offersMax ?? OFFERS_PER_CYCLE_MAX;
    this.#demands = demands;
    this.#watcher = watcher;
    this.#ranking = rank(s, options, parts.ranking ?? null);
    this.#room = s.quotas.size === 0 ? null : new QuotaRoom(s, this.#meta);
    const isOptimistic = (options.optimisticAfterMs ?? null) !== null;
    this.#optimistic = isOptimistic ? new OptimisticOffers(s, now, options.outstanding?.() ?? []) : null;
    for (const { role, resources, agentId } of this.#optimistic?.optimistic() ?? []) {
      this.#room?.give(role, resources, agentOf(s, agentId));
    }
  }

  /** Returns the cycle's allocations, including optimistic offers if enabled. Call it after all agents were visited. */
  finish(): readonly Allocation[] {
    return this.show(null, Number.POSITIVE_INFINITY, false).made;
  }

  /**
   * Like `finish`, but stops making optimistic offers after `workMax`.
   * @param from where the previous slice stopped
   * @param mayWait whether to also stop when constraint evaluation is behind
   */
  show(from: OptimisticPlace | null, workMax: number, mayWait: boolean): Shown {
    const afterMs = this.#options.optimisticAfterMs ?? null;
    if (this.#optimistic === null || afterMs === null) return { made: this.#given.list, next: null };
    const clients = clientsIn(this.#ranking.groups);
    const terms = this.#optimisticTerms(afterMs, workMax, mayWait);
    const { made, next } = this.#optimistic.offers(terms, clients, this.#given.list, from);
    return { made: made.length === 0 ? this.#given.list : [...this.#given.list, ...made], next };
  }

  #optimisticTerms(afterMs: number, workMax: number, mayWait: boolean): OptimisticTerms {
    return {
      afterMs,
      offersMax: Math.min(OPTIMISTIC_OFFERS_PER_CYCLE_MAX, this.#offersMax),
      closedKindOf: gate(this.#s, this.#now, this.#demands, this.#options),
      offerFor: (agentId, agent, resources, client) =>
        this.#offerFor({ agentId, agent, resources, isView: true }, client),
      giveToFirst: (pass) => giveToFirst(this.#ranking, pass),
      note: (agentId, agent, client, resources) => {
        this.#room?.give(client.role, resources, agent);
        this.#watcher?.shown(agentId, client, resources);
      },
      work: this.#work,
      workMax,
      isBehind: () => mayWait && this.#demands.isBehind,
    };
  }

  run(open: readonly OpenAgent[]): void {
    this.#watcher?.begins(this.#ranking, (agentId, client) => obstaclesTo(this.#facts(), agentId, client));
    const rests = this.hasWanting ? open.map(wholeOf) : null;
    if (rests !== null && this.#room !== null) this.#giveGuaranteed(rests, this.#room);
    for (let at = 0; at < open.length; at++) {
      const agent = open[at];
      const rest = rests?.[at] ?? (agent === undefined ? undefined : wholeOf(agent));
      if (rest !== undefined) {
        this.#watcher?.reached(rest.agentId);
        this.#giveAway(rest, this.#pass(rest));
      }
      if (this.#isFull && this.#watcher === null) break;
    }
  }

  #facts(): CycleFacts {
    return { s: this.#s, now: this.#now, demands: this.#demands, meta: this.#meta, room: this.#room };
  }

  #giveGuaranteed(rests: readonly AgentRemainder[], room: QuotaRoom): void {
    for (const rest of rests) {
      if (!room.hasWanting) return;
      this.#giveAway(rest, this.#guaranteedPass(rest, room));
    }
  }

  /** Whether any role has an unsatisfied guarantee. */
  get hasWanting(): boolean {
    return this.#room?.hasWanting === true;
  }

  get allocations(): readonly Allocation[] {
    return this.#given.list;
  }

  /**
   * Allocates the agent's remaining resources: to roles with unsatisfied guarantees, or to any role, depending on
   * `stage`.
   * @returns false if the agent reached its work limit and must be continued in the next slice
   */
  give(rest: AgentRemainder, stage: "guarantees" | "rest"): boolean {
    const isForGuarantees = stage === "guarantees" && this.#room !== null;
    return this.#giveAway(rest, isForGuarantees ? this.#guaranteedPass(rest, this.#room) : this.#pass(rest));
  }

  get ranking(): Ranking {
    return this.#ranking;
  }

  /** Whether the cycle has reached its offer limit. No further agent is started after that. */
  get isFull(): boolean {
    return this.#isFull;
  }

  get #isFull(): boolean {
    return this.#given.list.length >= this.#offersMax;
  }

  #giveAway(rest: AgentRemainder, pass: Pass): boolean {
    if (this.#isFull) {
      this.#watcher?.closed(rest.agentId, { kind: "cycle-full" });
      return true;
    }
    const workMax = this.#work.done + this.#agentWorkMax;
    while (rest.resources.length > 0) {
      if (this.#work.done >= workMax) return false;
      const grant = giveToFirst(this.#ranking, pass);
      if (grant === null) return true;
      this.#note(rest, grant);
      if (this.#watcher === null && this.#demands.isTooLittle(rest.resources)) return true;
    }
    return true;
  }

  #note(rest: AgentRemainder, { client, resources }: Grant): void {
    this.#work.done += GRANT_WORK;
    this.#watcher?.given(rest.agentId, client, resources);
    this.#room?.give(client.role, resources, rest.agent);
    const isWhole = resources === rest.agent.free;
    this.#given.add(client, rest.agentId, resources, isWhole);
    rest.resources = isWhole ? NO_RESOURCES : without(rest.resources, resources);
  }

  #pass(rest: AgentRemainder): Pass {
    const offerFor = (client: RankedClient) => {
      this.#watcher?.asked(rest.agentId, client);
      return this.#offerFor(this.#seenBy(rest, client), client);
    };
    return { enters: everywhere, offerFor, counted: this.#countedOf(rest) };
  }

  /** Removes the resources for which the framework already has an optimistic offer. */
  #seenBy(rest: AgentRemainder, { frameworkId }: RankedClient): AgentRemainder {
    const shown = this.#optimistic?.shownTo(frameworkId, rest.agentId) ?? NO_RESOURCES;
    return shown.length === 0 ? rest : { ...rest, resources: without(rest.resources, shown) };
  }

  #offerFor(rest: AgentRemainder, client: RankedClient): Resources | null {
    const possible = this.#possible(rest, client);
    if (possible.length === 0) return null;
    const offer = this.#room === null ? possible : this.#room.within(client.role, possible, rest.agent);
    return offer.length > 0 && this.#isWanted(rest, client, offer) ? offer : null;
  }

  #guaranteedPass(rest: AgentRemainder, room: QuotaRoom): Pass {
    return {
      enters: (path) => {
        this.#work.done++;
        return room.hasWantingWithin(path);
      },
      offerFor: (client) => {
        this.#watcher?.asked(rest.agentId, client);
        const offer = room.guaranteed(
          client.role,
          this.#possible(this.#seenBy(rest, client), client),
          rest.agent,
        );
        return offer.length > 0 && this.#isWanted(rest, client, offer) ? offer : null;
      },
      counted: this.#countedOf(rest),
    };
  }

  #countedOf({ agent }: AgentRemainder): NonNullable<Pass["counted"]> {
    return (resources, who) =>
      isPlain(resources) ? resources : resources.filter((each) => !isCountedFor(this.#s, agent, each, who));
  }

  /** Returns the resources that the client is eligible for, before quota, requirements and filters are applied. */
  #possible({ agent, resources }: AgentRemainder, client: RankedClient): Resources {
    this.#work.done++;
    if (!mayHave(client, agent)) return NO_RESOURCES;
    const possible = offerable(resources, client.role, client.takes, this.#meta);
    return isHeldAnyway(agent, possible) ? NO_RESOURCES : possible;
  }

  /** Whether the offer passes the framework's requirements and offer filters. */
  #isWanted(rest: AgentRemainder, client: RankedClient, offer: Resources): boolean {
    const { agentId, agent, isView = false } = rest;
    const isWhole = offer === agent.free && !isView;
    if (!(isWhole && this.#demands.areNone) && this.#demands.keepsAway(client.number, agentId, offer))
      return false;
    const filters = agent.filters.size === 0 ? undefined : agent.filters.get(client.number);
    const isRefused = filters?.some(
      (each) =>
        each.until > this.#now && ((each.blocks && !isView) || (!isWhole && contains(each.resources, offer))),
    );
    return isRefused !== true;
  }
}

export function wholeOf({ agentId, agent }: Pick<OpenAgent, "agentId" | "agent">): AgentRemainder {
  return { agentId, agent, resources: agent.free };
}

function everywhere(): boolean {
  return true;
}

/** Collects a cycle's allocations and merges those for the same client and agent. */
class Given {
  readonly list: Allocation[] = [];
  /** Indexes into `list` of partial allocations, which later allocations on the same agent may extend. */
  readonly #places: Map<AgentId, { readonly number: ClientNumber; readonly place: number }[]> = new Map();

  add(client: RankedClient, agentId: AgentId, resources: Resources, isWhole: boolean): void {
    const { number, frameworkId, role } = client;
    if (!isWhole && this.#isAddedToOne(number, agentId, resources)) return;
    if (!isWhole) this.#notePlace(number, agentId);
    this.list.push({ frameworkId, role, agentId, resources });
  }

  #isAddedToOne(number: ClientNumber, agentId: AgentId, resources: Resources): boolean {
    const known = this.#places.get(agentId)?.find((each) => each.number === number);
    const before = known === undefined ? undefined : this.list[known.place];
    if (known === undefined || before === undefined) return false;
    this.list[known.place] = { ...before, resources: add(before.resources, resources) };
    return true;
  }

  #notePlace(number: ClientNumber, agentId: AgentId): void {
    const noted = { number, place: this.list.length };
    const places = this.#places.get(agentId);
    if (places === undefined) this.#places.set(agentId, [noted]);
    else places.push(noted);
  }
}
