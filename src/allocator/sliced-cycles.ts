// Splits allocation cycles into slices, so that they do not block the leader's event loop. A slice ends at its offer or
// work limit, and the next one resumes on the current state. If the state is otherwise unchanged, the slices produce
// the same allocations as one full cycle (with DRF; the random sorter shuffles again). Progress is not replicated, so a
// new leader starts a new cycle.
import type { AgentId, Millis } from "../kernel/ids.ts";
import { AgentRing, placeAfter } from "./agent-ring.ts";
import { type AgentRemainder, Cycle, DEFAULT_MINIMUM, wholeOf } from "./allocate.ts";
import { Demands } from "./demands.ts";
import {
  BEHIND_SLICES_MAX,
  FIRST_RANKED_ALONE_MIN,
  NEW_AGENTS_PER_SLICE_MAX,
  WORK_PER_SLICE_MAX,
} from "./limits.ts";
import type { AgentEntry, AllocateOptions, Allocation, AllocatorState } from "./model.ts";
import { type Gate, gate, isScanCheaper } from "./open-agents.ts";
import type { OptimisticPlace } from "./optimistic-place.ts";
import { compareIds } from "./order.ts";
import { type Ranking, rank } from "./ranking.ts";
import type { Minimum } from "./requirements.ts";
import { NO_RESOURCES, type Resources } from "./resources.ts";
import { has, sharedOf } from "./shared.ts";
import { Work } from "./work.ts";

export interface SliceOptions extends AllocateOptions {
  /** Defaults to WORK_PER_SLICE_MAX. A slice always visits at least one agent. */
  readonly workMax?: number;
}

type Stage = "guarantees" | "rest";

/** The progress of a cycle. */
interface Run {
  /** In id order. */
  readonly agents: readonly AgentId[];
  /** The index of the first agent to visit. */
  readonly start: number;
  /** The number of agents visited in this stage. */
  at: number;
  /** All agents are visited twice: first for unsatisfied guarantees, then for the remaining resources. */
  stage: Stage;
  /** The number of slices that ended early to wait for constraint evaluation. */
  behind: number;
  /** The progress of the optimistic offers, which come last: null before they start, "all" when they are complete. */
  shown: OptimisticPlace | null | "all";
  /** The shared resources that earlier slices allocated. They remain free, but a cycle allocates only one copy. */
  readonly copied: Map<AgentId, Resources>;
}

/** The context of one slice. */
interface Slice {
  readonly state: AllocatorState;
  readonly cycle: Cycle;
  readonly demands: Demands;
  readonly closedKindOf: Gate;
  readonly work: Work;
  readonly workMax: number;
  /** By agent index: the free resources that were below the minimum. The agent is skipped while they are unchanged. */
  readonly tooLittle: (Resources | undefined)[];
}

/** The result of the last slice. All its allocations belong to one stage. */
interface Made {
  readonly allocations: readonly Allocation[];
  readonly stage: Stage;
  /** The optimistic cursor before the slice. */
  readonly shown: OptimisticPlace | null;
  readonly turn: number;
}

interface TooLittle {
  readonly agents: readonly AgentId[];
  readonly minimum: Minimum;
  readonly free: (Resources | undefined)[];
}

export class SlicedCycles {
  readonly #ring: AgentRing = new AgentRing();
  #ranking: Ranking | null = null;
  /** Null before the first cycle and while a cycle is being prepared. */
  #run: Run | null = null;
  #isBeginning = false;
  #made: Made | null = null;
  #tooLittle: TooLittle = { agents: [], minimum: [], free: [] };

  /** Whether a cycle is in progress. If so, `next` continues it. */
  get isUnderWay(): boolean {
    return this.#isBeginning || (this.#run !== null && !isOver(this.#run));
  }

  /**
   * Runs the next slice, starting a new cycle if none is in progress. Apply the result before the next call.
   * @param version increases when a result is applied; if it is unchanged, the last slice is repeated
   */
  next(s: AllocatorState, now: Millis, options: SliceOptions, turn: number): readonly Allocation[] {
    if (this.#made?.turn === turn) this.goBackTo(0);
    if (this.#run !== null && this.#made !== null) noteCopied(this.#run, this.#made.allocations);
    const run = this.#run === null || isOver(this.#run) ? this.#begin(s, options) : this.#run;
    this.#isBeginning = run === null;
    this.#made = null;
    this.#run = run;
    if (run === null) return [];
    const slice = this.#slice(s, now, options, run.agents);
    const stage = goOn(run, slice);
    const shown = run.shown === "all" ? null : run.shown;
    const allocations = hadItsTurns(run) ? show(run, slice, shown) : slice.cycle.allocations;
    this.#made = { allocations, stage, shown, turn };
    return allocations;
  }

  /** Discards the last slice's allocations from `index` on, so that their agents are visited again. */
  goBackTo(place: number): void {
    const first = this.#made?.allocations[place];
    if (first === undefined || this.#made === null || this.#run === null) return;
    // Optimistic offers are rewound entirely or not at all. After a partial discard, the next cycle makes new ones.
    if (first.optimistic === true) {
      if (place === 0) this.#run.shown = this.#made.shown;
      return;
    }
    const { agents, start } = this.#run;
    const turn = agents.indexOf(first.agentId) - start;
    this.#run.at = turn < 0 ? turn + agents.length : turn;
    this.#run.stage = this.#made.stage;
    this.#run.shown = null;
    this.#made = { ...this.#made, allocations: this.#made.allocations.slice(0, place) };
  }

  /** Returns null if this slice was spent on sorting new agents or on the initial sort of the frameworks. */
  #begin(s: AllocatorState, options: SliceOptions): Run | null {
    const agents = s.live.all === 0 ? [] : this.#agents(s);
    if (agents !== null && this.#ranking === null && s.live.all >= FIRST_RANKED_ALONE_MIN) {
      this.#ranking = rank(s, options);
      return null;
    }
    return (
      agents && {
        agents,
        start: placeAfter(agents, s.lastGiven),
        at: 0,
        stage: "guarantees",
        behind: 0,
        shown: null,
        copied: new Map(),
      }
    );
  }

  #agents(s: AllocatorState): readonly AgentId[] | null {
    return isScanCheaper(s)
      ? this.#ring.of(s.agents, NEW_AGENTS_PER_SLICE_MAX)
      : [...s.withFree.keys()].sort(compareIds);
  }

  #slice(s: AllocatorState, now: Millis, options: SliceOptions, agents: readonly AgentId[]): Slice {
    const { minimum = DEFAULT_MINIMUM, workMax = WORK_PER_SLICE_MAX } = options;
    const work = new Work();
    const demands = new Demands(s, options.requirements ?? null, minimum, work);
    const parts = { work, agentWorkMax: workMax, ranking: this.#ranking };
    const cycle = new Cycle(s, now, options, demands, null, parts);
    this.#ranking = cycle.ranking;
    const tooLittle = demands.areNone ? this.#tooLittleOf(agents, minimum) : [];
    const closedKindOf = gate(s, now, demands, options);
    return { state: s, cycle, demands, closedKindOf, work, workMax, tooLittle };
  }

  #tooLittleOf(agents: readonly AgentId[], minimum: Minimum): (Resources | undefined)[] {
    const known = this.#tooLittle;
    if (known.agents !== agents || known.minimum !== minimum) this.#tooLittle = { agents, minimum, free: [] };
    return this.#tooLittle.free;
  }
}

/**
 * Visits agents until the slice ends.
 * @returns the stage of the slice's allocations
 */
function goOn(run: Run, slice: Slice): Stage {
  const { cycle, work, workMax } = slice;
  while (!hadItsTurns(run)) {
    if (run.stage === "guarantees" && (run.at >= run.agents.length || !cycle.hasWanting)) {
      run.stage = "rest";
      run.at = 0;
      if (cycle.allocations.length > 0) return "guarantees";
    } else if (cycle.isFull || work.done >= workMax || !hasItsTurn(run, slice)) {
      break;
    }
  }
  return run.stage;
}

/** @returns false if the slice must end before this agent is complete */
function hasItsTurn(run: Run, slice: Slice): boolean {
  const { state, cycle, demands, work, tooLittle } = slice;
  const place = (run.start + run.at) % run.agents.length;
  const agentId = run.agents[place];
  const agent = agentId === undefined ? undefined : state.agents.get(agentId);
  work.done++;
  if (agentId !== undefined && agent !== undefined && agent.free !== tooLittle[place]) {
    const closed = slice.closedKindOf(agentId, agent);
    if (closed === "all-excluded" && demands.areNone) tooLittle[place] = agent.free;
    if (closed === null && !cycle.give(leftOf(run, agentId, agent), run.stage)) return false;
  }
  if (demands.isBehind && run.behind < BEHIND_SLICES_MAX) {
    run.behind++;
    return false;
  }
  run.at++;
  return true;
}

/** Returns the agent's free resources, minus the shared resources that this cycle has already allocated. */
function leftOf({ copied }: Run, agentId: AgentId, agent: AgentEntry): AgentRemainder {
  const rest = wholeOf({ agentId, agent });
  const given = copied.get(agentId);
  if (given !== undefined) rest.resources = rest.resources.filter((resource) => !has(given, resource));
  return rest;
}

function noteCopied({ copied }: Run, allocations: readonly Allocation[]): void {
  for (const { agentId, resources, optimistic = false } of allocations) {
    const shared = optimistic ? NO_RESOURCES : sharedOf(resources);
    if (shared.length > 0) copied.set(agentId, [...(copied.get(agentId) ?? []), ...shared]);
  }
}

/** Returns the slice's allocations, plus the optimistic offers that fit its work budget. */
function show(
  run: Run,
  { cycle, demands, workMax }: Slice,
  from: OptimisticPlace | null,
): readonly Allocation[] {
  const { made, next } = cycle.show(from, workMax, run.behind < BEHIND_SLICES_MAX);
  if (demands.isBehind) run.behind++;
  run.shown = next ?? "all";
  return made;
}

function hadItsTurns(run: Run): boolean {
  return run.stage === "rest" && run.at >= run.agents.length;
}

function isOver(run: Run): boolean {
  return run.shown === "all";
}
