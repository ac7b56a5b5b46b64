// A binary min-heap in a plain array. The same operations produce the same array on every machine, so a heap can be
// part of the replicated state.

/** Returns true if `a` sorts before `b`. Ties are allowed. */
export type Order<Item> = (a: Item, b: Item) => boolean;

export function heapPush<Item>(heap: Item[], item: Item, isBefore: Order<Item>): void {
  let at = heap.length;
  heap.push(item);
  while (at > 0) {
    const parent = (at - 1) >> 1;
    const above = heap[parent] as Item;
    if (!isBefore(item, above)) break;
    heap[at] = above;
    at = parent;
  }
  heap[at] = item;
}

/** Removes and returns the minimum, or undefined if the heap is empty. */
export function heapPop<Item>(heap: Item[], isBefore: Order<Item>): Item | undefined {
  const first = heap[0];
  const last = heap.pop();
  if (last === undefined || heap.length === 0) return first;
  let at = 0;
  for (;;) {
    const child = firstChild(heap, at, isBefore);
    if (child === null || !isBefore(heap[child] as Item, last)) break;
    heap[at] = heap[child] as Item;
    at = child;
  }
  heap[at] = last;
  return first;
}

function firstChild<Item>(heap: readonly Item[], at: number, isBefore: Order<Item>): number | null {
  const left = 2 * at + 1;
  const right = left + 1;
  if (left >= heap.length) return null;
  return right < heap.length && isBefore(heap[right] as Item, heap[left] as Item) ? right : left;
}
