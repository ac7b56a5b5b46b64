// Checks agents against each client's requirements: offer constraints and minimum allocatable resources. A checker is
// built for every cycle. While its inputs are unchanged, an agent that all clients exclude costs a few comparisons.
import type { AgentId } from "../kernel/ids.ts";
import { type Access, countAccess, countFor, mayHave, noAccessCounts } from "./access.ts";
import { isBlocking } from "./blocking.ts";
import type { ConstraintFailure } from "./constraints/evaluate.ts";
import type { AgentFacts, RoleConstraints } from "./constraints/model.ts";
import { type AgentSlot, ConstraintCache } from "./constraints/verdicts.ts";
import { frameworkOf } from "./lookups.ts";
import type { AgentEntry, AllocatorState, ClientNumber } from "./model.ts";
import type { Minimum, RequirementsSource } from "./requirements.ts";
import { type Resources, scalarOf } from "./resources.ts";
import { Work } from "./work.ts";

/** A requirement of the client that the agent does not meet. */
export type UnmetDemand =
  /** One failure per constraint group. */
  | { readonly kind: "constraint"; readonly failures: readonly ConstraintFailure[] }
  /** The shortfall for each alternative, in thousandths by resource name. */
  | {
      readonly kind: "minimum";
      readonly minimum: Minimum;
      readonly lacks: readonly Readonly<Record<string, number>>[];
    };

interface Demand {
  readonly constraints: RoleConstraints | null;
  /** Index into `#minimums`. */
  readonly minimum: number;
  readonly access: Access;
}

/** The index of the cluster-wide minimum. */
const GLOBAL = 0;

/** The agent being checked, with memoized results. */
interface Candidate {
  readonly agentId: AgentId;
  readonly offer: Resources;
  readonly slot: AgentSlot;
  /** Whether the offer meets each minimum, by index. */
  readonly reached: boolean[];
}

export class Demands {
  readonly #minimums: Minimum[];
  /** Indexes into `#minimums` by JSON, so that equal minimums share an entry. */
  readonly #places: Map<string, number> = new Map();
  /** The live clients that have requirements. */
  readonly #byClient: Map<ClientNumber, Demand> = new Map();
  readonly #demanding = noAccessCounts();
  readonly #source: RequirementsSource | null;
  readonly #cache: ConstraintCache;
  readonly #round: number;
  readonly #work: Work;
  #candidate: Candidate | null = null;

  /**
   * @param minimum the cluster-wide minimum
   * @param work is charged for results that are not cached
   */
  constructor(
    s: AllocatorState,
    source: RequirementsSource | null,
    minimum: Minimum,
    work: Work = new Work(),
  ) {
    this.#work = work;
    this.#minimums = [minimum];
    this.#source = source;
    this.#cache = source?.cache ?? new ConstraintCache();
    if (source !== null) this.#read(s, source);
    const demands = [...this.#byClient.values()];
    const inUse = demands.flatMap(({ constraints }) => (constraints === null ? [] : [constraints]));
    this.#cache.begin(s.agents, (agentId) => this.#factsOf(agentId), inUse);
    const members = demands.map(({ constraints, minimum: place, access }) => [
      constraints,
      this.#minimums[place],
      access.gpu,
      access.regionAware,
    ]);
    this.#round = this.#cache.roundOf(members.flat());
  }

  /** Whether no client has requirements of its own. */
  get areNone(): boolean {
    return this.#byClient.size === 0;
  }

  /** Whether constraint evaluation has run out of budget in this cycle. */
  get isBehind(): boolean {
    return this.#cache.isBehind;
  }

  /**
   * Returns how many contenders exclude the agent through their requirements, ignoring filters.
   * @param contenders the agent's total number of contenders
   */
  keptAwayCount(agentId: AgentId, agent: AgentEntry, contenders: number): number {
    const demanding = countFor(this.#demanding, agent);
    const content = contenders - demanding;
    const short = content === 0 || reaches(agent.free, this.#minimums[GLOBAL] ?? []) ? 0 : content;
    return demanding === 0 ? short : short + this.#demandingKeptAway(agentId, agent);
  }

  /** Returns null if the agent has no region or there is no requirements source. */
  regionOf(agentId: AgentId): string | null {
    return this.#factsOf(agentId).region;
  }

  /** Returns an upper bound on the excluded clients that the agent's `blocked` also counts. */
  keptAwayAndBlockedCount(agentId: AgentId, agent: AgentEntry): number {
    const candidate = this.#candidateOf(agentId, agent.free);
    const isShort = !reaches(agent.free, this.#minimums[GLOBAL] ?? []);
    this.#work.done += agent.filters.size;
    let count = 0;
    for (const [number, filters] of agent.filters) {
      const demand = this.#byClient.get(number);
      if (demand === undefined && !isShort) continue;
      if ((demand === undefined || this.#isUnmet(demand, candidate)) && isBlocking(filters)) count++;
    }
    return count;
  }

  /** Whether the free resources meet at least one contender's minimum. */
  isEnoughForSomebody(free: Resources, contenders: number): boolean {
    const asked = contenders > this.#byClient.size ? [GLOBAL] : [];
    for (const { minimum } of this.#byClient.values()) asked.push(minimum);
    return asked.some((place) => reaches(free, this.#minimums[place] ?? []));
  }

  /**
   * Whether the resources are below every client's minimum. Conservatively false if any client has its own
   * requirements.
   */
  isTooLittle(rest: Resources): boolean {
    return this.areNone && !reaches(rest, this.#minimums[GLOBAL] ?? []);
  }

  /** Whether the client's requirements exclude this offer. */
  keepsAway(number: ClientNumber, agentId: AgentId, offer: Resources): boolean {
    return this.#isUnmet(this.#byClient.get(number), this.#candidateOf(agentId, offer));
  }

  /** Returns the client's minimum allocatable resources. */
  minimumOf(number: ClientNumber): Minimum {
    return this.#minimums[this.#byClient.get(number)?.minimum ?? GLOBAL] ?? [];
  }

  /** Returns the requirement that excludes this offer, or null. */
  unmet(number: ClientNumber, agentId: AgentId, offer: Resources): UnmetDemand | null {
    const demand = this.#byClient.get(number);
    const constraints = demand?.constraints ?? null;
    if (constraints !== null) {
      const failures = this.#cache.failures(constraints, this.#slotOf(agentId).facts);
      if (failures.length > 0) return { kind: "constraint", failures };
    }
    const minimum = this.minimumOf(number);
    if (reaches(offer, minimum)) return null;
    return { kind: "minimum", minimum, lacks: minimum.map((set) => lacking(offer, set)) };
  }

  #isUnmet(demand: Demand | undefined, candidate: Candidate): boolean {
    const constraints = demand?.constraints ?? null;
    if (constraints !== null && this.#cache.excludes(constraints, candidate.slot)) return true;
    const place = demand?.minimum ?? GLOBAL;
    candidate.reached[place] ??= reaches(candidate.offer, this.#minimums[place] ?? []);
    return !candidate.reached[place];
  }

  /** The count is cached while the clients, the agent's properties and its free resources are unchanged. */
  #demandingKeptAway(agentId: AgentId, agent: AgentEntry): number {
    const candidate = this.#candidateOf(agentId, agent.free);
    const { slot } = candidate;
    const { counted, version } = slot;
    const isSame = counted?.round === this.#round && counted.version === version;
    const { gpu, remote, free } = agent;
    const isSameAgent = counted?.gpu === gpu && counted.remote === remote && counted.free === free;
    if (isSame && isSameAgent) return counted.count;
    this.#work.done += this.#byClient.size;
    let count = 0;
    for (const demand of this.#byClient.values()) {
      if (mayHave(demand.access, agent) && this.#isUnmet(demand, candidate)) count++;
    }
    if (!this.#cache.isBehind) slot.counted = { round: this.#round, version, gpu, remote, free, count };
    return count;
  }

  #read(s: AllocatorState, source: RequirementsSource): void {
    for (const [number, client] of s.clients) {
      if (!client.live) continue;
      const asked = source.requirementsOf(client.frameworkId, client.role);
      if (asked === null) continue;
      const { gpu, regionAware } = frameworkOf(s, client.frameworkId);
      const access = { gpu, regionAware };
      const minimum = this.#placeOf(asked.minimum);
      this.#byClient.set(number, { constraints: asked.constraints, minimum, access });
      countAccess(this.#demanding, access, 1);
    }
  }

  #placeOf(minimum: Minimum | null): number {
    if (minimum === null) return GLOBAL;
    const text = this.#cache.textOf(minimum);
    const place = this.#places.get(text) ?? this.#minimums.push(minimum) - 1;
    this.#places.set(text, place);
    return place;
  }

  #candidateOf(agentId: AgentId, offer: Resources): Candidate {
    if (this.#candidate?.agentId === agentId && this.#candidate.offer === offer) return this.#candidate;
    this.#candidate = { agentId, offer, slot: this.#slotOf(agentId), reached: [] };
    return this.#candidate;
  }

  #slotOf(agentId: AgentId): AgentSlot {
    return this.#cache.slotOf(agentId, this.#factsOf(agentId));
  }

  #factsOf(agentId: AgentId): AgentFacts {
    return this.#source?.factsOf(agentId) ?? NO_FACTS;
  }
}

const NO_FACTS: AgentFacts = { hostname: "", region: null, zone: null, attributes: [] };

/** Whether the resources contain at least one of the minimum's alternatives. */
export function reaches(free: Resources, minimum: Minimum): boolean {
  for (const set of minimum) if (reachesSet(free, set)) return true;
  return minimum.length === 0;
}

function reachesSet(free: Resources, set: Readonly<Record<string, number>>): boolean {
  for (const name in set) if (scalarOf(free, name) < (set[name] ?? 0)) return false;
  return true;
}

/** Returns the shortfall against `set`, in thousandths by resource name. */
export function lacking(
  free: Resources,
  set: Readonly<Record<string, number>>,
): Readonly<Record<string, number>> {
  const lacks = Object.entries(set).map(([name, millis]) => [name, millis - scalarOf(free, name)] as const);
  return Object.fromEntries(lacks.filter(([, millis]) => millis > 0));
}
