// Splits allocation cycles into slices, so that they do not block the leader's event loop. A slice ends at its offer or
// work limit, and the next one resumes on the current state. If the state is otherwise unchanged, the slices produce
// the same allocations as one full cycle (with DRF; the random sorter shuffles again). Progress is not replicated, so a
// new leader starts a new cycle.
import type { AgentId, Millis } from "../../kernel/ids.ts";
import { NO_RESOURCES, type Resources } from "../../placement/resources/resources.ts";
import type { MinAllocatable } from "../constraints/requirements.ts";
import { RequirementsChecker } from "../constraints/requirements-checker.ts";
import { type Ranking, rank } from "../drf/sorter.ts";
import { compareIds } from "../id-order.ts";
import {
  BEHIND_SLICES_MAX,
  INITIAL_SORT_SLICE_CLIENTS_MIN,
  NEW_AGENTS_PER_SLICE_MAX,
  WORK_PER_SLICE_MAX,
} from "../limits.ts";
import type { AgentEntry, AllocateOptions, Allocation, AllocatorState } from "../model.ts";
import type { OptimisticCursor } from "../optimistic/cursor.ts";
import { hasResource, sharedOf } from "../resources/shared.ts";
import { AgentRing, ringIndexAfter } from "./agent-ring.ts";
import { type AgentRemainder, AllocationCycle, DEFAULT_MINIMUM, initialRemainder } from "./allocate.ts";
import { type AgentSkipCheck, createSkipCheck, isScanCheaper } from "./candidate-agents.ts";
import { WorkCounter } from "./work.ts";

export interface SliceOptions extends AllocateOptions {
  /** Defaults to WORK_PER_SLICE_MAX. A slice always visits at least one agent. */
  readonly workMax?: number;
}

type Stage = "guarantees" | "rest";

/** The progress of a cycle. */
interface CycleProgress {
  /** In id order. */
  readonly agents: readonly AgentId[];
  /** The index of the first agent to visit. */
  readonly start: number;
  /** The number of agents visited in this stage. */
  visited: number;
  /** All agents are visited twice: first for unsatisfied guarantees, then for the remaining resources. */
  stage: Stage;
  /** The number of slices that ended early to wait for constraint evaluation. */
  waitedSlices: number;
  /** The progress of the optimistic offers, which come last: null before they start, "all" when they are complete. */
  optimisticCursor: OptimisticCursor | null | "all";
  /** The shared resources that earlier slices allocated. They remain free, but a cycle allocates only one copy. */
  readonly sharedAllocated: Map<AgentId, Resources>;
}

/** The context of one slice. */
interface Slice {
  readonly state: AllocatorState;
  readonly cycle: AllocationCycle;
  readonly checker: RequirementsChecker;
  readonly skipKindOf: AgentSkipCheck;
  readonly work: WorkCounter;
  readonly workMax: number;
  /** By agent index: the free resources that were below the minimum. The agent is skipped while they are unchanged. */
  readonly belowMinimum: (Resources | undefined)[];
}

/** The result of the last slice. All its allocations belong to one stage. */
interface LastSlice {
  readonly allocations: readonly Allocation[];
  readonly stage: Stage;
  /** The optimistic cursor before the slice. */
  readonly optimisticCursor: OptimisticCursor | null;
  readonly version: number;
}

interface BelowMinimumCache {
  readonly agents: readonly AgentId[];
  readonly minimum: MinAllocatable;
  readonly free: (Resources | undefined)[];
}

export class SlicedCycles {
  readonly #ring: AgentRing = new AgentRing();
  #ranking: Ranking | null = null;
  /** Null before the first cycle and while a cycle is being prepared. */
  #progress: CycleProgress | null = null;
  #isPreparing = false;
  #lastSlice: LastSlice | null = null;
  #belowMinimum: BelowMinimumCache = { agents: [], minimum: [], free: [] };
  #candidates: readonly AgentId[] | undefined;

  /** Whether a cycle is in progress. If so, `next` continues it. */
  get isInProgress(): boolean {
    return this.#isPreparing || (this.#progress !== null && !isComplete(this.#progress));
  }

  /** Later cycles visit only these agents, or else all. The caller knows that no other agent could be offered. */
  restrictTo(agentIds: readonly AgentId[] | undefined): void {
    this.#candidates = agentIds;
  }

  /**
   * Runs the next slice, starting a new cycle if none is in progress. Apply the result before the next call.
   * @param version increases when a result is applied; if it is unchanged, the last slice is repeated
   */
  next(s: AllocatorState, now: Millis, options: SliceOptions, version: number): readonly Allocation[] {
    if (this.#lastSlice?.version === version) this.rewindTo(0);
    if (this.#progress !== null && this.#lastSlice !== null)
      recordSharedCopies(this.#progress, this.#lastSlice.allocations);
    const progress =
      this.#progress === null || isComplete(this.#progress) ? this.#startCycle(s, options) : this.#progress;
    this.#isPreparing = progress === null;
    this.#lastSlice = null;
    this.#progress = progress;
    if (progress === null) return [];
    const slice = this.#slice(s, now, options, progress.agents);
    const stage = advance(progress, slice);
    const cursor = progress.optimisticCursor === "all" ? null : progress.optimisticCursor;
    const allocations = hasVisitedAllAgents(progress)
      ? finishSlice(progress, slice, cursor)
      : slice.cycle.allocations;
    this.#lastSlice = { allocations, stage, optimisticCursor: cursor, version };
    return allocations;
  }

  /** Discards the last slice's allocations from `index` on, so that their agents are visited again. */
  rewindTo(index: number): void {
    const first = this.#lastSlice?.allocations[index];
    if (first === undefined || this.#lastSlice === null || this.#progress === null) return;
    // Optimistic offers are rewound entirely or not at all. After a partial discard, the next cycle makes new ones.
    if (first.optimistic === true) {
      if (index === 0) this.#progress.optimisticCursor = this.#lastSlice.optimisticCursor;
      return;
    }
    const { agents, start } = this.#progress;
    const offset = agents.indexOf(first.agentId) - start;
    this.#progress.visited = offset < 0 ? offset + agents.length : offset;
    this.#progress.stage = this.#lastSlice.stage;
    this.#progress.optimisticCursor = null;
    this.#lastSlice = { ...this.#lastSlice, allocations: this.#lastSlice.allocations.slice(0, index) };
  }

  /** Returns null if this slice was spent on sorting new agents or on the initial sort of the frameworks. */
  #startCycle(s: AllocatorState, options: SliceOptions): CycleProgress | null {
    const agents = s.live.all === 0 ? [] : this.#agents(s);
    if (agents !== null && this.#ranking === null && s.live.all >= INITIAL_SORT_SLICE_CLIENTS_MIN) {
      this.#ranking = rank(s, options);
      return null;
    }
    return (
      agents && {
        agents,
        start: ringIndexAfter(agents, s.lastGiven),
        visited: 0,
        stage: "guarantees",
        waitedSlices: 0,
        optimisticCursor: null,
        sharedAllocated: new Map(),
      }
    );
  }

  #agents(s: AllocatorState): readonly AgentId[] | null {
    if (this.#candidates !== undefined) return this.#candidates.toSorted(compareIds);
    return isScanCheaper(s)
      ? this.#ring.sortedIds(s.agents, NEW_AGENTS_PER_SLICE_MAX)
      : [...s.withFree.keys()].sort(compareIds);
  }

  #slice(s: AllocatorState, now: Millis, options: SliceOptions, agents: readonly AgentId[]): Slice {
    const { minimum = DEFAULT_MINIMUM, workMax = WORK_PER_SLICE_MAX } = options;
    const work = new WorkCounter();
    const checker = new RequirementsChecker(s, options.requirements ?? null, minimum, work);
    const context = { work, agentWorkMax: workMax, ranking: this.#ranking };
    const cycle = new AllocationCycle(s, now, options, checker, null, context);
    this.#ranking = cycle.ranking;
    const belowMinimum = checker.isEmpty ? this.#belowMinimumOf(agents, minimum) : [];
    const skipKindOf = createSkipCheck(s, now, checker, options);
    return { state: s, cycle, checker, skipKindOf, work, workMax, belowMinimum };
  }

  #belowMinimumOf(agents: readonly AgentId[], minimum: MinAllocatable): (Resources | undefined)[] {
    const cached = this.#belowMinimum;
    if (cached.agents !== agents || cached.minimum !== minimum)
      this.#belowMinimum = { agents, minimum, free: [] };
    return this.#belowMinimum.free;
  }
}

/**
 * Visits agents until the slice ends.
 * @returns the stage of the slice's allocations
 */
function advance(progress: CycleProgress, slice: Slice): Stage {
  const { cycle, work, workMax } = slice;
  while (!hasVisitedAllAgents(progress)) {
    if (
      progress.stage === "guarantees" &&
      (progress.visited >= progress.agents.length || !cycle.hasUnsatisfiedGuarantees)
    ) {
      progress.stage = "rest";
      progress.visited = 0;
      if (cycle.allocations.length > 0) return "guarantees";
    } else if (cycle.isFull || work.done >= workMax || !visitAgent(progress, slice)) {
      break;
    }
  }
  return progress.stage;
}

/** @returns false if the slice must end before this agent is complete */
function visitAgent(progress: CycleProgress, slice: Slice): boolean {
  const { state, cycle, checker, work, belowMinimum } = slice;
  const index = (progress.start + progress.visited) % progress.agents.length;
  const agentId = progress.agents[index];
  const agent = agentId === undefined ? undefined : state.agents.get(agentId);
  work.done++;
  if (agentId !== undefined && agent !== undefined && agent.free !== belowMinimum[index]) {
    const skipKind = slice.skipKindOf(agentId, agent);
    if (skipKind === "all-excluded" && checker.isEmpty) belowMinimum[index] = agent.free;
    if (skipKind === null && !cycle.allocateAgent(remainderOf(progress, agentId, agent), progress.stage))
      return false;
  }
  if (checker.isBehind && progress.waitedSlices < BEHIND_SLICES_MAX) {
    progress.waitedSlices++;
    return false;
  }
  progress.visited++;
  return true;
}

/** Returns the agent's free resources, minus the shared resources that this cycle has already allocated. */
function remainderOf(
  { sharedAllocated }: CycleProgress,
  agentId: AgentId,
  agent: AgentEntry,
): AgentRemainder {
  const remainder = initialRemainder({ agentId, agent });
  const allocatedShared = sharedAllocated.get(agentId);
  if (allocatedShared !== undefined)
    remainder.resources = remainder.resources.filter((resource) => !hasResource(allocatedShared, resource));
  return remainder;
}

function recordSharedCopies({ sharedAllocated }: CycleProgress, allocations: readonly Allocation[]): void {
  for (const { agentId, resources, optimistic = false } of allocations) {
    const shared = optimistic ? NO_RESOURCES : sharedOf(resources);
    if (shared.length > 0) sharedAllocated.set(agentId, [...(sharedAllocated.get(agentId) ?? []), ...shared]);
  }
}

/** Returns the slice's allocations, plus the optimistic offers that fit its work budget. */
function finishSlice(
  progress: CycleProgress,
  { cycle, checker, workMax }: Slice,
  from: OptimisticCursor | null,
): readonly Allocation[] {
  const { made, next } = cycle.finishSlice(from, workMax, progress.waitedSlices < BEHIND_SLICES_MAX);
  if (checker.isBehind) progress.waitedSlices++;
  progress.optimisticCursor = next ?? "all";
  return made;
}

function hasVisitedAllAgents(progress: CycleProgress): boolean {
  return progress.stage === "rest" && progress.visited >= progress.agents.length;
}

function isComplete(progress: CycleProgress): boolean {
  return progress.optimisticCursor === "all";
}
