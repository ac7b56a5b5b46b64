// The benchmark cases for one grid cell. The cycle cases also verify the number of offers.
import { type Allocation, type AllocatorState, hold, recover } from "../../src/allocator/index.ts";
import {
  addAgents,
  allDeclined,
  allFree,
  type Cell,
  cycle,
  firstTask,
  nearlyFull,
  Offering,
  type Task,
  withFrameworks,
} from "./clusters.ts";
import { heapBytes, median, middle, type Taken, timeOf } from "./measure.ts";

export interface Figures {
  readonly addAll: Taken;
  readonly allFree: Taken;
  /** Null if the filters do not fit in memory. */
  readonly declined: Taken | null;
  readonly full: Taken;
  readonly oneFreed: Taken;
  /** The longest slice while a master offers all agents, in milliseconds of CPU time. */
  readonly longestSlice: number;
  readonly slices: number;
  /** The longest slice in a fresh process, before JIT compilation. */
  readonly longestCold: number;
  readonly memoryGiB: number | null;
}

/** The measured size of one filter, including its index entries. */
const FILTER_BYTES = 400;
/** The cell's other memory, plus headroom for the garbage collector. */
const OTHER_BYTES = 2 ** 30;

/** Estimates the memory of a cell in which every framework has declined every agent. */
export function bytesNeeded({ agents, frameworks }: Cell): number {
  return agents * frameworks * FILTER_BYTES + OTHER_BYTES;
}

/** @param fitsInMemory whether there is enough memory for the all-declined case */
export function measureCell(cell: Cell, runs: number, hasRoom: boolean): Figures {
  const longestCold = Math.max(...slicesOf(allFree(cell)));
  const prepared = allFree(cell);
  const all = median(
    runs,
    () => prepared,
    (state) => expectOffers(state, cell),
  );
  const full = nearlyFull(cell);
  return {
    addAll: median(
      runs,
      () => withFrameworks(cell),
      (state) => addAgents(state, cell),
    ),
    allFree: all,
    full: median(runs, () => full, expectNothing),
    oneFreed: oneFreed(runs, full, cell),
    ...offeringAll(runs, cell),
    longestCold,
    ...(hasRoom ? declinedFigures(cell, runs) : { declined: null, memoryGiB: null }),
  };
}

function declinedFigures(cell: Cell, runs: number): Pick<Figures, "declined" | "memoryGiB"> {
  const before = heapBytes();
  const state = allDeclined(cell);
  const memoryGiB = (heapBytes() - before) / 2 ** 30;
  return { memoryGiB, declined: median(runs, () => state, expectNothing) };
}

/** Repeatedly finishes one task and offers the freed agent. `reset` restores the state between runs. */
class OneTask {
  readonly #state: AllocatorState;
  readonly #task: Task;
  readonly #offering = new Offering();
  #offered: readonly Allocation[] | null = null;

  constructor(state: AllocatorState, task: Task) {
    this.#state = state;
    this.#task = task;
  }

  runs(): void {
    if (this.#offered === null) return;
    for (const { frameworkId, role, agentId, resources } of this.#offered) {
      recover(this.#state, frameworkId, role, agentId, resources);
    }
    hold(this.#state, ...this.#task);
  }

  endsAndIsOffered(): void {
    recover(this.#state, ...this.#task);
    this.#offered = this.#offering.cycle(this.#state);
  }
}

function oneFreed(runs: number, state: AllocatorState, cell: Cell): Taken {
  const task = new OneTask(state, firstTask(cell));
  return median(
    runs,
    () => task.runs(),
    () => task.endsAndIsOffered(),
  );
}

/** Takes each slice's median time across runs and reports the longest. */
function offeringAll(runs: number, cell: Cell): Pick<Figures, "longestSlice" | "slices"> {
  const bySlice: number[][] = [];
  for (let run = 0; run < runs; run++) {
    for (const [slice, taken] of slicesOf(allFree(cell)).entries()) {
      bySlice[slice] ??= [];
      bySlice[slice].push(taken);
    }
  }
  return { longestSlice: Math.max(...bySlice.map(middle)), slices: bySlice.length };
}

function slicesOf(state: AllocatorState): readonly number[] {
  const taken: number[] = [];
  new Offering().cycle(state, (make) => {
    let offers: readonly Allocation[] = [];
    const { cpu } = timeOf(() => {
      offers = make();
    });
    taken.push(cpu);
    return offers;
  });
  return taken;
}

function expectNothing(state: AllocatorState): void {
  const { length } = cycle(state);
  if (length > 0) throw new Error(`expected no offers, got ${length}`);
}

function expectOffers(state: AllocatorState, cell: Cell): void {
  const { length } = cycle(state);
  // Headroom for the guarantees of roles without frameworks withholds some agents.
  if (length < (cell.roles > 1 ? 1 : cell.agents))
    throw new Error(`only ${length} offers for ${cell.agents} agents`);
}
