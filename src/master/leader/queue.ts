// A FIFO queue that avoids the cost of Array.shift on long arrays.
import { assert } from "../../kernel/assert.ts";

export interface Queue<Item> {
  push(item: Item): void;
  /** Adds an item at the front. */
  unshift(item: Item): void;
  /** Removes and returns the oldest item. The queue must not be empty. */
  shift(): Item;
  first(): Item | undefined;
  last(): Item | undefined;
  size(): number;
}

/** The number of free slots at the front above which the array may be compacted. */
const FREE_SLOTS_MAX = 1024;

export function createQueue<Item>(): Queue<Item> {
  let items: (Item | undefined)[] = [];
  let head = 0;
  return {
    push: (item) => void items.push(item),
    unshift(item) {
      if (head > 0) items[--head] = item;
      else items.unshift(item);
    },
    shift() {
      assert(head < items.length, "the queue must not be empty");
      const item = items[head] as Item;
      items[head++] = undefined;
      if (head > FREE_SLOTS_MAX && head * 2 > items.length) {
        items = items.slice(head);
        head = 0;
      }
      return item;
    },
    first: () => items[head],
    last: () => (head < items.length ? items[items.length - 1] : undefined),
    size: () => items.length - head,
  };
}
