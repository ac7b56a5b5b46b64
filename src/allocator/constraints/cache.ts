// Caches whether an agent satisfies a constraint set, in one byte per pair, so that a cycle without changes evaluates
// nothing. The cache is not part of the replicated state and can be dropped at any time. Constraints and agent
// properties are immutable and compared by identity; equal constraint sets share a table.
import type { AgentId } from "../../kernel/ids.ts";
import {
  type ConstraintFailure,
  findConstraintFailures,
  satisfies,
} from "../../placement/constraints/evaluate.ts";
import {
  CONSTRAINT_REGEX_CHARACTERS_MAX,
  EVALUATION_COST,
  RESULT_CACHE_BYTES_MAX,
} from "../../placement/constraints/limits.ts";
import type { AgentProperties, RoleConstraints } from "../../placement/constraints/model.ts";
import { RegexCache } from "../../placement/constraints/regex.ts";

const UNKNOWN = 0;
const SATISFIES = 1;
const EXCLUDED = 2;

/** An agent's index in the result tables. `counted` is the exclusion count that RequirementsChecker caches. */
export interface AgentSlot {
  readonly index: number;
  properties: AgentProperties;
  /** Incremented when the agent's properties change. */
  version: number;
  exclusionCount: {
    readonly generation: number;
    readonly version: number;
    readonly gpu: boolean;
    readonly remote: boolean;
    /** The agent's free resources when the count was taken. */
    readonly free: object;
    readonly count: number;
  } | null;
}

interface Table {
  readonly constraints: RoleConstraints;
  results: Uint8Array;
  /** Agents below this index have been evaluated, unless their properties have changed since. */
  filled: number;
  /** The cycle that last used this table. */
  usedIn: number;
}

export interface ConstraintCacheOptions {
  readonly bytesMax?: number;
  /**
   * The evaluation budget per cycle, in units of EVALUATION_COST. Once it is spent, unevaluated agents count as
   * excluded for that cycle and `isBehind` is set. Unlimited by default.
   */
  readonly workMax?: number;
}

/** The initial table capacity. Tables grow with the number of agents. */
const INITIAL_CAPACITY = 64;

export class ConstraintCache {
  readonly #bytesMax: number;
  readonly #workMax: number;
  readonly #regexes: RegexCache = new RegexCache(CONSTRAINT_REGEX_CHARACTERS_MAX);
  readonly #slots: Map<AgentId, AgentSlot> = new Map();
  /** The slots by index. */
  readonly #slotsByIndex: AgentSlot[] = [];
  /** Keyed by the constraints' JSON, least recently used first. */
  readonly #tables: Map<string, Table> = new Map();
  readonly #keys: WeakMap<object, string> = new WeakMap();
  #bytes = 0;
  #cycle = 0;
  #agentCount = 0;
  #addSlots: (() => void) | undefined;
  #generation: { readonly number: number; readonly members: readonly unknown[] } = { number: 0, members: [] };
  #evaluations = 0;
  #work = 0;
  #behind = false;
  #forText: ConstraintCache | undefined;
  readonly matches = this.#regexes.matches;

  constructor({
    bytesMax = RESULT_CACHE_BYTES_MAX,
    workMax = Number.POSITIVE_INFINITY,
  }: ConstraintCacheOptions = {}) {
    this.#bytesMax = bytesMax;
    this.#workMax = workMax;
  }

  /** The cache for the constraints of demand. They compare every attribute as text, so they have other results. */
  get forText(): ConstraintCache {
    this.#forText ??= new ConstraintCache({ bytesMax: this.#bytesMax, workMax: this.#workMax });
    return this.#forText;
  }

  /** The total number of evaluations. */
  get evaluations(): number {
    return this.#evaluations;
  }

  /** The size of the cached results. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the last cycle ran out of evaluation budget. The next cycle continues the work. */
  get isBehind(): boolean {
    return this.#behind;
  }

  /**
   * Starts a cycle. Clears the cache if it holds too many removed agents.
   * @param inUse the constraints that this cycle may query; their tables are not evicted
   */
  startCycle(
    agents: ReadonlyMap<AgentId, unknown>,
    propertiesOf: (agentId: AgentId) => AgentProperties,
    inUse: readonly RoleConstraints[],
  ): void {
    this.#cycle++;
    this.#work = 0;
    this.#behind = false;
    this.#addSlots = undefined;
    if (this.#slots.size > 2 * agents.size + INITIAL_CAPACITY) this.#clear();
    if (inUse.length === 0) return;
    for (const constraints of inUse) this.#touch(this.keyOf(constraints));
    if (this.#agentCount === agents.size) return;
    // All new agents get their slots at once, so that each table is filled in one pass. Many callers need no slot.
    this.#addSlots = () => {
      this.#addSlots = undefined;
      for (const agentId of agents.keys()) this.slotOf(agentId, propertiesOf(agentId));
      this.#agentCount = agents.size;
    };
  }

  /**
   * Returns a generation number that changes only when `members` changes, compared element-wise by identity. Counts
   * cached under the same generation are still valid.
   */
  generationOf(members: readonly unknown[]): number {
    const before = this.#generation.members;
    const same =
      before.length === members.length && members.every((member, index) => member === before[index]);
    if (!same) this.#generation = { number: this.#generation.number + 1, members };
    return this.#generation.number;
  }

  slotOf(agentId: AgentId, properties: AgentProperties): AgentSlot {
    this.#addSlots?.();
    const cached = this.#slots.get(agentId);
    if (cached?.properties === properties) return cached;
    if (cached === undefined) {
      const slot: AgentSlot = {
        index: this.#slotsByIndex.length,
        properties,
        version: 0,
        exclusionCount: null,
      };
      this.#slots.set(agentId, slot);
      this.#slotsByIndex.push(slot);
      return slot;
    }
    const changed = JSON.stringify(cached.properties) !== JSON.stringify(properties);
    cached.properties = properties;
    if (changed) this.#invalidateAgent(cached);
    return cached;
  }

  excludes(constraints: RoleConstraints, slot: AgentSlot): boolean {
    const table = this.#tableFor(constraints, slot.index);
    if (table === null) return this.#evaluate(constraints, slot) === EXCLUDED;
    if (slot.index >= table.filled) this.#fill(table);
    const cached = table.results[slot.index] ?? UNKNOWN;
    if (cached !== UNKNOWN) return cached === EXCLUDED;
    if (!this.#hasBudget()) return true;
    const result = this.#evaluate(constraints, slot);
    table.results[slot.index] = result;
    return result === EXCLUDED;
  }

  /** Returns the memoized JSON of an immutable object, for use as a cache key. */
  keyOf(value: object): string {
    const cached = this.#keys.get(value);
    if (cached !== undefined) return cached;
    const key = JSON.stringify(value);
    this.#keys.set(value, key);
    return key;
  }

  failures(constraints: RoleConstraints, properties: AgentProperties): readonly ConstraintFailure[] {
    return findConstraintFailures(constraints, properties, this.#regexes.matches);
  }

  /** Fills a whole table at once, so that its regexes are compiled only once. */
  #fill(table: Table): void {
    while (table.filled < this.#slotsByIndex.length && this.#hasBudget()) {
      const slot = this.#slotsByIndex[table.filled];
      if (slot !== undefined) table.results[slot.index] = this.#evaluate(table.constraints, slot);
      table.filled++;
    }
  }

  #evaluate(constraints: RoleConstraints, { properties }: AgentSlot): number {
    this.#evaluations++;
    const before = this.#regexes.work;
    const satisfied = satisfies(constraints, properties, this.#regexes.matches);
    this.#work += EVALUATION_COST + this.#regexes.work - before;
    return satisfied ? SATISFIES : EXCLUDED;
  }

  #hasBudget(): boolean {
    if (this.#work < this.#workMax) return true;
    this.#behind = true;
    return false;
  }

  /** Returns a table large enough for all agents, or null if it would exceed the memory limit. */
  #tableFor(constraints: RoleConstraints, index: number): Table | null {
    const key = this.keyOf(constraints);
    const cached = this.#tables.get(key);
    if (cached !== undefined && index < cached.results.length) return cached;
    let capacity = INITIAL_CAPACITY;
    while (capacity < this.#slotsByIndex.length) capacity *= 2;
    const before = cached?.results ?? new Uint8Array(0);
    if (!this.#evictFor(capacity - before.length, key)) return null;
    const results = new Uint8Array(capacity);
    results.set(before);
    const table = { constraints, results, filled: cached?.filled ?? 0, usedIn: this.#cycle };
    this.#tables.set(key, table);
    this.#bytes += capacity - before.length;
    return table;
  }

  /** Never evicts tables that this cycle uses, to avoid thrashing. */
  #evictFor(bytes: number, keepKey: string): boolean {
    for (const [oldest, { results, usedIn }] of this.#tables) {
      if (this.#bytes + bytes <= this.#bytesMax) return true;
      if (oldest === keepKey || usedIn === this.#cycle) continue;
      this.#tables.delete(oldest);
      this.#bytes -= results.length;
    }
    return this.#bytes + bytes <= this.#bytesMax;
  }

  #touch(key: string): void {
    const table = this.#tables.get(key);
    if (table === undefined || table.usedIn === this.#cycle) return;
    table.usedIn = this.#cycle;
    this.#tables.delete(key);
    this.#tables.set(key, table);
  }

  #invalidateAgent(slot: AgentSlot): void {
    slot.version++;
    for (const { results } of this.#tables.values()) {
      if (slot.index < results.length) results[slot.index] = UNKNOWN;
    }
  }

  #clear(): void {
    this.#slots.clear();
    this.#slotsByIndex.length = 0;
    this.#agentCount = 0;
    this.#tables.clear();
    this.#bytes = 0;
    this.#generation = { number: this.#generation.number + 1, members: [] };
  }
}
