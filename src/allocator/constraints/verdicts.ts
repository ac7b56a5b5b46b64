// Caches whether an agent satisfies a constraint set, in one byte per pair, so that a cycle without changes evaluates
// nothing. The cache is not part of the replicated state and can be dropped at any time. Constraints and agent
// properties are immutable and compared by identity; equal constraint sets share a table.
import type { AgentId } from "../../kernel/ids.ts";
import { type ConstraintFailure, failuresOf, satisfies } from "./evaluate.ts";
import { EVALUATION_COST, VERDICT_BYTES_MAX } from "./limits.ts";
import type { AgentFacts, RoleConstraints } from "./model.ts";
import { RegexCache } from "./regex.ts";

const UNKNOWN = 0;
const SATISFIES = 1;
const EXCLUDED = 2;

/** An agent's index in the result tables. `counted` is the exclusion count that RequirementsChecker caches. */
export interface AgentSlot {
  readonly index: number;
  facts: AgentFacts;
  /** Incremented when the agent's properties change. */
  version: number;
  counted: {
    readonly round: number;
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
  verdicts: Uint8Array;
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
const FIRST_CAPACITY = 64;

export class ConstraintCache {
  readonly #bytesMax: number;
  readonly #workMax: number;
  readonly #regexes: RegexCache = new RegexCache();
  readonly #slots: Map<AgentId, AgentSlot> = new Map();
  /** The slots by index. */
  readonly #places: AgentSlot[] = [];
  /** Keyed by the constraints' JSON, least recently used first. */
  readonly #tables: Map<string, Table> = new Map();
  readonly #texts: WeakMap<object, string> = new WeakMap();
  #bytes = 0;
  #cycle = 0;
  #agentCount = 0;
  #round: { readonly number: number; readonly members: readonly unknown[] } = { number: 0, members: [] };
  #evaluations = 0;
  #work = 0;
  #behind = false;

  constructor({
    bytesMax = VERDICT_BYTES_MAX,
    workMax = Number.POSITIVE_INFINITY,
  }: ConstraintCacheOptions = {}) {
    this.#bytesMax = bytesMax;
    this.#workMax = workMax;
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
  begin(
    agents: ReadonlyMap<AgentId, unknown>,
    factsOf: (agentId: AgentId) => AgentFacts,
    inUse: readonly RoleConstraints[],
  ): void {
    this.#cycle++;
    this.#work = 0;
    this.#behind = false;
    if (this.#slots.size > 2 * agents.size + FIRST_CAPACITY) this.#clear();
    if (inUse.length === 0) return;
    for (const constraints of inUse) this.#use(this.textOf(constraints));
    if (this.#agentCount === agents.size) return;
    // Assign slots to all new agents up front, so that each table is filled in one pass.
    for (const agentId of agents.keys()) this.slotOf(agentId, factsOf(agentId));
    this.#agentCount = agents.size;
  }

  /**
   * Returns a generation number that changes only when `members` changes, compared element-wise by identity. Counts
   * cached under the same generation are still valid.
   */
  roundOf(members: readonly unknown[]): number {
    const before = this.#round.members;
    const same = before.length === members.length && members.every((member, at) => member === before[at]);
    if (!same) this.#round = { number: this.#round.number + 1, members };
    return this.#round.number;
  }

  slotOf(agentId: AgentId, facts: AgentFacts): AgentSlot {
    const known = this.#slots.get(agentId);
    if (known?.facts === facts) return known;
    if (known === undefined) {
      const slot: AgentSlot = { index: this.#places.length, facts, version: 0, counted: null };
      this.#slots.set(agentId, slot);
      this.#places.push(slot);
      return slot;
    }
    const changed = JSON.stringify(known.facts) !== JSON.stringify(facts);
    known.facts = facts;
    if (changed) this.#forgetAgent(known);
    return known;
  }

  excludes(constraints: RoleConstraints, slot: AgentSlot): boolean {
    const table = this.#tableFor(constraints, slot.index);
    if (table === null) return this.#evaluate(constraints, slot) === EXCLUDED;
    if (slot.index >= table.filled) this.#fill(table);
    const known = table.verdicts[slot.index] ?? UNKNOWN;
    if (known !== UNKNOWN) return known === EXCLUDED;
    if (!this.#mayWork()) return true;
    const verdict = this.#evaluate(constraints, slot);
    table.verdicts[slot.index] = verdict;
    return verdict === EXCLUDED;
  }

  /** Returns the memoized JSON of an immutable object, for use as a cache key. */
  textOf(asked: object): string {
    const known = this.#texts.get(asked);
    if (known !== undefined) return known;
    const text = JSON.stringify(asked);
    this.#texts.set(asked, text);
    return text;
  }

  failures(constraints: RoleConstraints, facts: AgentFacts): readonly ConstraintFailure[] {
    return failuresOf(constraints, facts, this.#regexes.matches);
  }

  /** Fills a whole table at once, so that its regexes are compiled only once. */
  #fill(table: Table): void {
    while (table.filled < this.#places.length && this.#mayWork()) {
      const slot = this.#places[table.filled];
      if (slot !== undefined) table.verdicts[slot.index] = this.#evaluate(table.constraints, slot);
      table.filled++;
    }
  }

  #evaluate(constraints: RoleConstraints, { facts }: AgentSlot): number {
    this.#evaluations++;
    const before = this.#regexes.work;
    const satisfied = satisfies(constraints, facts, this.#regexes.matches);
    this.#work += EVALUATION_COST + this.#regexes.work - before;
    return satisfied ? SATISFIES : EXCLUDED;
  }

  #mayWork(): boolean {
    if (this.#work < this.#workMax) return true;
    this.#behind = true;
    return false;
  }

  /** Returns a table large enough for all agents, or null if it would exceed the memory limit. */
  #tableFor(constraints: RoleConstraints, index: number): Table | null {
    const text = this.textOf(constraints);
    const known = this.#tables.get(text);
    if (known !== undefined && index < known.verdicts.length) return known;
    let capacity = FIRST_CAPACITY;
    while (capacity < this.#places.length) capacity *= 2;
    const before = known?.verdicts ?? new Uint8Array(0);
    if (!this.#makeRoom(capacity - before.length, text)) return null;
    const verdicts = new Uint8Array(capacity);
    verdicts.set(before);
    const table = { constraints, verdicts, filled: known?.filled ?? 0, usedIn: this.#cycle };
    this.#tables.set(text, table);
    this.#bytes += capacity - before.length;
    return table;
  }

  /** Never evicts tables that this cycle uses, to avoid thrashing. */
  #makeRoom(bytes: number, beside: string): boolean {
    for (const [oldest, { verdicts, usedIn }] of this.#tables) {
      if (this.#bytes + bytes <= this.#bytesMax) return true;
      if (oldest === beside || usedIn === this.#cycle) continue;
      this.#tables.delete(oldest);
      this.#bytes -= verdicts.length;
    }
    return this.#bytes + bytes <= this.#bytesMax;
  }

  #use(text: string): void {
    const table = this.#tables.get(text);
    if (table === undefined || table.usedIn === this.#cycle) return;
    table.usedIn = this.#cycle;
    this.#tables.delete(text);
    this.#tables.set(text, table);
  }

  #forgetAgent(slot: AgentSlot): void {
    slot.version++;
    for (const { verdicts } of this.#tables.values()) {
      if (slot.index < verdicts.length) verdicts[slot.index] = UNKNOWN;
    }
  }

  #clear(): void {
    this.#slots.clear();
    this.#places.length = 0;
    this.#agentCount = 0;
    this.#tables.clear();
    this.#bytes = 0;
    this.#round = { number: this.#round.number + 1, members: [] };
  }
}
