// A priority queue ordered by time. Items with the same time are returned in insertion order.
import { heapPop, heapPush } from "../../kernel/heap.ts";
import type { Millis } from "../../kernel/ids.ts";

interface Item<Value> {
  readonly at: Millis;
  readonly order: number;
  readonly value: Value;
}

export class TimedQueue<Value> {
  readonly #items: Item<Value>[] = [];
  #added = 0;

  /** The time of the earliest item; Infinity if the queue is empty. */
  get next(): number {
    return this.#items[0]?.at ?? Number.POSITIVE_INFINITY;
  }

  add(at: Millis, value: Value): void {
    heapPush(this.#items, { at, order: this.#added++, value }, comesBefore);
  }

  /** Removes and returns the earliest item if it is due. */
  takeDue(now: number): Value | undefined {
    return this.next > now ? undefined : heapPop(this.#items, comesBefore)?.value;
  }
}

function comesBefore(a: Item<unknown>, b: Item<unknown>): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}
