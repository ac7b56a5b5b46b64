// A priority queue of wake-up times for run specs, deployments and the core itself. A spurious wake-up is harmless, so
// obsolete entries are not removed.
import { heapPop, heapPush } from "../../../kernel/heap.ts";

export interface Wake {
  /** Wall time in milliseconds. */
  readonly atMs: number;
  /** Id of a run spec or deployment. Absent for the core itself. */
  readonly of?: string;
}

const isBefore = (a: Wake, b: Wake): boolean => a.atMs < b.atMs;

export class Wakes {
  private readonly heap: Wake[] = [];
  /** The earliest queued time per id. Later times for that id are not added. */
  private readonly earliest = new Map<string | undefined, number>();

  add(atMs: number, of?: string): void {
    if (!Number.isFinite(atMs) || (this.earliest.get(of) ?? Number.POSITIVE_INFINITY) <= atMs) return;
    this.earliest.set(of, atMs);
    heapPush(this.heap, of === undefined ? { atMs } : { atMs, of }, isBefore);
  }

  /** Undefined if the queue is empty. */
  next(): number | undefined {
    return this.heap[0]?.atMs;
  }

  /** Removes and returns the ids that are due. */
  take(nowMs: number): ReadonlySet<string | undefined> {
    const due = new Set<string | undefined>();
    while ((this.heap[0]?.atMs ?? Number.POSITIVE_INFINITY) <= nowMs) {
      const wake = heapPop(this.heap, isBefore);
      if (wake === undefined) break;
      if (this.earliest.get(wake.of) === wake.atMs) this.earliest.delete(wake.of);
      due.add(wake.of);
    }
    return due;
  }
}
