// A priority queue of wake-up times for run specs, deployments and the core itself. A spurious wake-up is harmless, so
// obsolete entries are not removed.
import { heapPop, heapPush } from "../../../kernel/heap.ts";

export interface WakeUp {
  /** Wall time in milliseconds. */
  readonly atMs: number;
  /** Id of a run spec or deployment. Absent for the core itself. */
  readonly id?: string;
}

const isBefore = (a: WakeUp, b: WakeUp): boolean => a.atMs < b.atMs;

export class TimerQueue {
  private readonly heap: WakeUp[] = [];
  /** The earliest queued time per id. Later times for that id are not added. */
  private readonly earliest = new Map<string | undefined, number>();

  add(atMs: number, id?: string): void {
    if (!Number.isFinite(atMs) || (this.earliest.get(id) ?? Number.POSITIVE_INFINITY) <= atMs) return;
    this.earliest.set(id, atMs);
    heapPush(this.heap, id === undefined ? { atMs } : { atMs, id }, isBefore);
  }

  /** Undefined if the queue is empty. */
  next(): number | undefined {
    return this.heap[0]?.atMs;
  }

  /** Removes and returns the ids that are due. */
  popDue(nowMs: number): ReadonlySet<string | undefined> {
    const due = new Set<string | undefined>();
    while ((this.heap[0]?.atMs ?? Number.POSITIVE_INFINITY) <= nowMs) {
      const wake = heapPop(this.heap, isBefore);
      if (wake === undefined) break;
      if (this.earliest.get(wake.id) === wake.atMs) this.earliest.delete(wake.id);
      due.add(wake.id);
    }
    return due;
  }
}
