// Paces the searches for victims, so that demands that cannot be served do not occupy the leader. The schedule is not
// replicated: a new leader searches for every demand at once.

import { WORK_PER_CYCLE_MAX } from "../../allocator/constraints/limits.ts";
import { ConstraintCache } from "../../allocator/index.ts";
import type { Millis } from "../../kernel/ids.ts";
import { SEARCH_PAUSE_MS_MAX, SEARCH_PAUSE_MS_MIN, SEARCH_WORK_PER_PAUSE_MS } from "./limits.ts";

export interface SearchProgress {
  searchedAt: number;
  dueAt: number;
  /** See `Search.next`. */
  next: number;
  /** Since when `waiting` tasks have fit into unused resources without being launched. */
  fits: { readonly since: Millis; readonly waiting: number } | null;
}

export class SearchSchedule {
  readonly constraints: ConstraintCache = new ConstraintCache({ workMax: WORK_PER_CYCLE_MAX });
  #previous = new Map<string, SearchProgress>();
  #current = new Map<string, SearchProgress>();

  /** Forgets the demands that the last pass did not ask for. */
  startPass(): void {
    this.#previous = this.#current;
    this.#current = new Map();
  }

  /** @param dueAt the first search for a new key */
  progressOf(key: string, dueAt: number): SearchProgress {
    const progress = this.#previous.get(key) ?? { searchedAt: -1, dueAt, next: 0, fits: null };
    this.#current.set(key, progress);
    return progress;
  }
}

/** Returns the pause after a search that saw all agents and started nothing, in milliseconds. */
export function searchPauseMs(work: number): number {
  return Math.min(Math.max(work / SEARCH_WORK_PER_PAUSE_MS, SEARCH_PAUSE_MS_MIN), SEARCH_PAUSE_MS_MAX);
}
