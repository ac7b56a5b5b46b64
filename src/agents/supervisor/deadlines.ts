// Named deadlines in a min-heap with lazy removal. Setting an existing name reschedules it.
import { heapPop, heapPush } from "../../kernel/heap.ts";

interface Entry {
  readonly name: string;
  readonly atMs: number;
}

export class Deadlines {
  readonly #current = new Map<string, Entry>();
  readonly #heap: Entry[] = [];

  /** @param atMs on any clock, as long as all calls use the same one */
  set(name: string, atMs: number): void {
    const entry = { name, atMs };
    this.#current.set(name, entry);
    heapPush(this.#heap, entry, isEarlier);
  }

  clear(name: string): void {
    this.#current.delete(name);
  }

  /** Returns the earliest deadline, or null if there is none. */
  next(): number | null {
    this.#dropStale();
    return this.#heap[0]?.atMs ?? null;
  }

  /** Removes the earliest expired deadline and returns its name. */
  take(nowMs: number): string | null {
    this.#dropStale();
    const first = this.#heap[0];
    if (first === undefined || first.atMs > nowMs) return null;
    heapPop(this.#heap, isEarlier);
    this.#current.delete(first.name);
    return first.name;
  }

  #dropStale(): void {
    for (let first = this.#heap[0]; first !== undefined; first = this.#heap[0]) {
      if (this.#current.get(first.name) === first) return;
      heapPop(this.#heap, isEarlier);
    }
  }
}

function isEarlier(a: Entry, b: Entry): boolean {
  return a.atMs < b.atMs;
}
