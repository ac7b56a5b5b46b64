// Checks agents against each client's requirements: offer constraints and minimum allocatable resources. A checker is
// built for every cycle. While its inputs are unchanged, an agent that all clients exclude costs a few comparisons.
import type { AgentId } from "../../kernel/ids.ts";
import type { ConstraintFailure } from "../../placement/constraints/evaluate.ts";
import type { AgentProperties, RoleConstraints } from "../../placement/constraints/model.ts";
import { type Resources, scalarOf } from "../../placement/resources/resources.ts";
import {
  type AccessCapabilities,
  countEligible,
  emptyCapabilityCounts,
  isEligible,
  updateCapabilityCounts,
} from "../capabilities.ts";
import { WorkCounter } from "../cycle/work.ts";
import { isBlocking } from "../filters/blocking.ts";
import { frameworkOf } from "../lookups.ts";
import type { AgentEntry, AllocatorState, ClientNumber } from "../model.ts";
import { type AgentSlot, ConstraintCache } from "./cache.ts";
import type { MinAllocatable, RequirementsSource } from "./requirements.ts";

/** A requirement of the client that the agent does not meet. */
export type UnmetRequirement =
  /** One failure per constraint group. */
  | { readonly kind: "constraint"; readonly failures: readonly ConstraintFailure[] }
  /** `lacks` is the shortfall for each alternative, in thousandths by resource name. */
  | {
      readonly kind: "minimum";
      readonly minimum: MinAllocatable;
      readonly lacks: readonly Readonly<Record<string, number>>[];
    };

interface ClientRequirements {
  readonly constraints: RoleConstraints | null;
  /** Index into `#minimums`. */
  readonly minimum: number;
  readonly access: AccessCapabilities;
}

/** The index of the cluster-wide minimum. */
const GLOBAL = 0;

/** The agent being checked, with memoized results. */
interface Candidate {
  readonly agentId: AgentId;
  readonly offer: Resources;
  readonly slot: AgentSlot;
  /** Whether the offer meets each minimum, by index. */
  readonly meetsMinimum: boolean[];
}

export class RequirementsChecker {
  readonly #minimums: MinAllocatable[];
  /** Indexes into `#minimums` by JSON, so that equal minimums share an entry. */
  readonly #minimumIndexes: Map<string, number> = new Map();
  /** The live clients that have requirements. */
  readonly #byClient: Map<ClientNumber, ClientRequirements> = new Map();
  readonly #withRequirements = emptyCapabilityCounts();
  readonly #source: RequirementsSource | null;
  readonly #cache: ConstraintCache;
  readonly #generation: number;
  readonly #work: WorkCounter;
  #candidate: Candidate | null = null;

  /**
   * @param minimum the cluster-wide minimum
   * @param work is charged for results that are not cached
   */
  constructor(
    s: AllocatorState,
    source: RequirementsSource | null,
    minimum: MinAllocatable,
    work: WorkCounter = new WorkCounter(),
  ) {
    this.#work = work;
    this.#minimums = [minimum];
    this.#source = source;
    this.#cache = source?.cache ?? new ConstraintCache();
    if (source !== null) this.#read(s, source);
    const allRequirements = [...this.#byClient.values()];
    const inUse = allRequirements.flatMap(({ constraints }) => (constraints === null ? [] : [constraints]));
    this.#cache.startCycle(s.agents, (agentId) => this.#propertiesOf(agentId), inUse);
    const members = allRequirements.map(({ constraints, minimum: index, access }) => [
      constraints,
      this.#minimums[index],
      access.gpu,
      access.regionAware,
    ]);
    this.#generation = this.#cache.generationOf(members.flat());
  }

  /** Whether no client has requirements of its own. */
  get isEmpty(): boolean {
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
  countExcluded(agentId: AgentId, agent: AgentEntry, contenders: number): number {
    const withRequirements = countEligible(this.#withRequirements, agent);
    const withoutRequirements = contenders - withRequirements;
    const belowMinimum =
      withoutRequirements === 0 || meetsMinimum(agent.free, this.#minimums[GLOBAL] ?? [])
        ? 0
        : withoutRequirements;
    return withRequirements === 0
      ? belowMinimum
      : belowMinimum + this.#countExcludedByOwnRequirements(agentId, agent);
  }

  /** Returns null if the agent has no region or there is no requirements source. */
  regionOf(agentId: AgentId): string | null {
    return this.#propertiesOf(agentId).region;
  }

  /** Returns an upper bound on the excluded clients that the agent's `blocked` also counts. */
  countExcludedAndBlocked(agentId: AgentId, agent: AgentEntry): number {
    const candidate = this.#candidateOf(agentId, agent.free);
    const isBelowMinimum = !meetsMinimum(agent.free, this.#minimums[GLOBAL] ?? []);
    this.#work.done += agent.filters.size;
    let count = 0;
    for (const [clientNumber, filters] of agent.filters) {
      const requirements = this.#byClient.get(clientNumber);
      if (requirements === undefined && !isBelowMinimum) continue;
      if ((requirements === undefined || this.#isUnmet(requirements, candidate)) && isBlocking(filters))
        count++;
    }
    return count;
  }

  /** Whether the free resources meet at least one contender's minimum. */
  meetsAnyMinimum(free: Resources, contenders: number): boolean {
    const indexes = contenders > this.#byClient.size ? [GLOBAL] : [];
    for (const { minimum } of this.#byClient.values()) indexes.push(minimum);
    return indexes.some((index) => meetsMinimum(free, this.#minimums[index] ?? []));
  }

  /**
   * Whether the resources are below every client's minimum. Conservatively false if any client has its own
   * requirements.
   */
  isBelowAllMinimums(rest: Resources): boolean {
    return this.isEmpty && !meetsMinimum(rest, this.#minimums[GLOBAL] ?? []);
  }

  /** Whether the client's requirements exclude this offer. */
  excludes(clientNumber: ClientNumber, agentId: AgentId, offer: Resources): boolean {
    return this.#isUnmet(this.#byClient.get(clientNumber), this.#candidateOf(agentId, offer));
  }

  /** Returns the client's minimum allocatable resources. */
  minimumOf(clientNumber: ClientNumber): MinAllocatable {
    return this.#minimums[this.#byClient.get(clientNumber)?.minimum ?? GLOBAL] ?? [];
  }

  /** Returns the requirement that excludes this offer, or null. */
  findUnmet(clientNumber: ClientNumber, agentId: AgentId, offer: Resources): UnmetRequirement | null {
    const requirements = this.#byClient.get(clientNumber);
    const constraints = requirements?.constraints ?? null;
    if (constraints !== null) {
      const failures = this.#cache.failures(constraints, this.#slotOf(agentId).properties);
      if (failures.length > 0) return { kind: "constraint", failures };
    }
    const minimum = this.minimumOf(clientNumber);
    if (meetsMinimum(offer, minimum)) return null;
    return { kind: "minimum", minimum, lacks: minimum.map((set) => shortfallOf(offer, set)) };
  }

  #isUnmet(requirements: ClientRequirements | undefined, candidate: Candidate): boolean {
    const constraints = requirements?.constraints ?? null;
    if (constraints !== null && this.#cache.excludes(constraints, candidate.slot)) return true;
    const index = requirements?.minimum ?? GLOBAL;
    candidate.meetsMinimum[index] ??= meetsMinimum(candidate.offer, this.#minimums[index] ?? []);
    return !candidate.meetsMinimum[index];
  }

  /** The count is cached while the clients, the agent's properties and its free resources are unchanged. */
  #countExcludedByOwnRequirements(agentId: AgentId, agent: AgentEntry): number {
    const candidate = this.#candidateOf(agentId, agent.free);
    const { slot } = candidate;
    const { exclusionCount: counted, version } = slot;
    const isSame = counted?.generation === this.#generation && counted.version === version;
    const { gpu, remote, free } = agent;
    const isSameAgent = counted?.gpu === gpu && counted.remote === remote && counted.free === free;
    if (isSame && isSameAgent) return counted.count;
    this.#work.done += this.#byClient.size;
    let count = 0;
    for (const requirements of this.#byClient.values()) {
      if (isEligible(requirements.access, agent) && this.#isUnmet(requirements, candidate)) count++;
    }
    if (!this.#cache.isBehind)
      slot.exclusionCount = { generation: this.#generation, version, gpu, remote, free, count };
    return count;
  }

  #read(s: AllocatorState, source: RequirementsSource): void {
    for (const [clientNumber, client] of s.clients) {
      if (!client.live) continue;
      const declared = source.requirementsOf(client.frameworkId, client.role);
      if (declared === null) continue;
      const { gpu, regionAware } = frameworkOf(s, client.frameworkId);
      const access = { gpu, regionAware };
      const minimum = this.#indexOfMinimum(declared.minimum);
      this.#byClient.set(clientNumber, { constraints: declared.constraints, minimum, access });
      updateCapabilityCounts(this.#withRequirements, access, 1);
    }
  }

  #indexOfMinimum(minimum: MinAllocatable | null): number {
    if (minimum === null) return GLOBAL;
    const key = this.#cache.keyOf(minimum);
    const index = this.#minimumIndexes.get(key) ?? this.#minimums.push(minimum) - 1;
    this.#minimumIndexes.set(key, index);
    return index;
  }

  #candidateOf(agentId: AgentId, offer: Resources): Candidate {
    if (this.#candidate?.agentId === agentId && this.#candidate.offer === offer) return this.#candidate;
    this.#candidate = { agentId, offer, slot: this.#slotOf(agentId), meetsMinimum: [] };
    return this.#candidate;
  }

  #slotOf(agentId: AgentId): AgentSlot {
    return this.#cache.slotOf(agentId, this.#propertiesOf(agentId));
  }

  #propertiesOf(agentId: AgentId): AgentProperties {
    return this.#source?.propertiesOf(agentId) ?? NO_PROPERTIES;
  }
}

const NO_PROPERTIES: AgentProperties = { hostname: "", region: null, zone: null, attributes: [] };

/** Whether the resources contain at least one of the minimum's alternatives. */
export function meetsMinimum(free: Resources, minimum: MinAllocatable): boolean {
  for (const set of minimum) if (meetsQuantities(free, set)) return true;
  return minimum.length === 0;
}

function meetsQuantities(free: Resources, set: Readonly<Record<string, number>>): boolean {
  for (const name in set) if (scalarOf(free, name) < (set[name] ?? 0)) return false;
  return true;
}

/** Returns the shortfall against `set`, in thousandths by resource name. */
export function shortfallOf(
  free: Resources,
  set: Readonly<Record<string, number>>,
): Readonly<Record<string, number>> {
  const shortfalls = Object.entries(set).map(
    ([name, millis]) => [name, millis - scalarOf(free, name)] as const,
  );
  return Object.fromEntries(shortfalls.filter(([, millis]) => millis > 0));
}
