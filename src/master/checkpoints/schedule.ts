// Chooses the indexes at which checkpoints are due. The choice depends only on the log and the state, so all replicas
// agree and can compare digests there, even if some skip a checkpoint.
import type { LogIndex } from "../../kernel/ids.ts";
import type { ClusterState } from "../../state/model.ts";
import { CHECKPOINT_BYTES, CHECKPOINT_EVENTS, CHECKPOINT_SMALL_STATE_OBJECTS } from "../limits.ts";

export class CheckpointSchedule {
  readonly #interval: number;
  #index = 0;
  #bytes = 0;
  #eventCount = 0;
  /** The event count as of the previous entry. */
  #eventsBefore = 0;

  /** @param interval in entries; must be the same on every member */
  constructor(interval: number) {
    this.#interval = interval;
  }

  /** Restarts counting from a due or restored checkpoint. */
  restart(index: LogIndex, state: ClusterState): void {
    this.#index = index;
    this.#bytes = 0;
    this.#eventCount = state.eventCount;
    this.#eventsBefore = state.eventCount;
  }

  /**
   * Call for every entry that contains events, after applying it.
   * @param bytes the size of its payload
   */
  isDueAt(index: LogIndex, bytes: number, state: ClusterState): boolean {
    this.#bytes += bytes;
    const before = this.#eventsBefore;
    this.#eventsBefore = state.eventCount;
    if (!this.#isIntervalReached(index, state) || !isDueForStateSize(state, before)) return false;
    this.restart(index, state);
    return true;
  }

  #isIntervalReached(index: LogIndex, state: ClusterState): boolean {
    const interval = this.#interval;
    return (
      Math.floor(index / interval) > Math.floor(this.#index / interval) ||
      this.#bytes >= CHECKPOINT_BYTES ||
      state.eventCount - this.#eventCount >= CHECKPOINT_EVENTS
    );
  }
}

/**
 * Spaces out checkpoints of a large state, so that the amortized cost per event is constant. One is allowed when the
 * event count passes a multiple of the state's size, rounded up to a power of two. The count starts at the beginning of
 * the log instead of the last checkpoint, so that replicas that were out of step converge.
 */
function isDueForStateSize(state: ClusterState, eventsBefore: number): boolean {
  let objects = state.agents.size;
  for (const { tasks, unreachableTasks } of state.frameworks.values()) {
    objects += 1 + tasks.size + unreachableTasks.size;
  }
  if (objects <= CHECKPOINT_SMALL_STATE_OBJECTS) return true;
  const epoch = 2 ** Math.ceil(Math.log2(objects));
  return Math.floor(state.eventCount / epoch) > Math.floor(eventsBefore / epoch);
}
