// The benchmark cases for one grid cell. The cycle cases also verify the number of offers.
import {
  type Allocation,
  type AllocatorState,
  recoverResources,
  trackAllocation,
} from "../../src/allocator/index.ts";
import { median } from "../suite/statistics.ts";
import {
  addAgents,
  allDeclined,
  allFree,
  type Cell,
  cycle,
  firstTask,
  nearlyFull,
  SlicedAllocator,
  type Task,
  withFrameworks,
} from "./clusters.ts";
import { heapBytes, measureMedian, timeOf } from "./measure.ts";

/** Times are milliseconds of CPU time. */
export interface CellResults {
  readonly addAll: number;
  readonly allFree: number;
  /** Null if the filters do not fit in memory. */
  readonly declined: number | null;
  readonly full: number;
  readonly oneFreed: number;
  /** The longest slice while a master offers all agents. */
  readonly longestSlice: number;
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
export function measureCell(cell: Cell, runs: number, fitsInMemory: boolean): CellResults {
  const prepared = allFree(cell);
  const all = measureMedian(
    runs,
    () => prepared,
    (state) => expectOffers(state, cell),
  );
  const full = nearlyFull(cell);
  return {
    addAll: measureMedian(
      runs,
      () => withFrameworks(cell),
      (state) => addAgents(state, cell),
    ),
    allFree: all,
    full: measureMedian(runs, () => full, expectNoOffers),
    oneFreed: measureOneFreed(runs, full, cell),
    longestSlice: measureLongestSlice(runs, cell),
    ...(fitsInMemory ? measureDeclined(cell, runs) : { declined: null, memoryGiB: null }),
  };
}

function measureDeclined(cell: Cell, runs: number): Pick<CellResults, "declined" | "memoryGiB"> {
  const before = heapBytes();
  const state = allDeclined(cell);
  const memoryGiB = (heapBytes() - before) / 2 ** 30;
  return { memoryGiB, declined: measureMedian(runs, () => state, expectNoOffers) };
}

/** Repeatedly finishes one task and offers the freed agent. `reset` restores the state between runs. */
class SingleTaskCase {
  readonly #state: AllocatorState;
  readonly #task: Task;
  readonly #offering = new SlicedAllocator();
  #offered: readonly Allocation[] | null = null;

  constructor(state: AllocatorState, task: Task) {
    this.#state = state;
    this.#task = task;
  }

  reset(): void {
    if (this.#offered === null) return;
    for (const { frameworkId, role, agentId, resources } of this.#offered) {
      recoverResources(this.#state, frameworkId, role, agentId, resources);
    }
    trackAllocation(this.#state, ...this.#task);
  }

  finishAndOffer(): void {
    recoverResources(this.#state, ...this.#task);
    this.#offered = this.#offering.cycle(this.#state);
  }
}

function measureOneFreed(runs: number, state: AllocatorState, cell: Cell): number {
  const task = new SingleTaskCase(state, firstTask(cell));
  return measureMedian(
    runs,
    () => task.reset(),
    () => task.finishAndOffer(),
  );
}

/** Takes each slice's median time across runs and reports the longest. */
function measureLongestSlice(runs: number, cell: Cell): number {
  const bySlice: number[][] = [];
  for (let run = 0; run < runs; run++) {
    for (const [slice, elapsed] of sliceTimes(allFree(cell)).entries()) {
      bySlice[slice] ??= [];
      bySlice[slice].push(elapsed);
    }
  }
  return Math.max(...bySlice.map(median));
}

function sliceTimes(state: AllocatorState): readonly number[] {
  const elapsed: number[] = [];
  new SlicedAllocator().cycle(state, (make) => {
    let offers: readonly Allocation[] = [];
    const cpu = timeOf(() => {
      offers = make();
    });
    elapsed.push(cpu);
    return offers;
  });
  return elapsed;
}

function expectNoOffers(state: AllocatorState): void {
  const { length } = cycle(state);
  if (length > 0) throw new Error(`expected no offers, got ${length}`);
}

function expectOffers(state: AllocatorState, cell: Cell): void {
  const { length } = cycle(state);
  // Headroom for the guarantees of roles without frameworks withholds some agents.
  if (length < (cell.roles > 1 ? 1 : cell.agents))
    throw new Error(`only ${length} offers for ${cell.agents} agents`);
}
