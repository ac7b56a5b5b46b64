// A binary min-heap in a plain array. The same operations produce the same array on every machine, so a heap can be
// part of the replicated state.

/** Returns true if `a` sorts before `b`. Ties are allowed. */
export type LessThan<Item> = (a: Item, b: Item) => boolean;

export function heapPush<Item>(heap: Item[], item: Item, isBefore: LessThan<Item>): void {
  let index = heap.length;
  heap.push(item);
  while (index > 0) {
    const parent = (index - 1) >> 1;
    const parentItem = heap[parent] as Item;
    if (!isBefore(item, parentItem)) break;
    heap[index] = parentItem;
    index = parent;
  }
  heap[index] = item;
}

/** Removes and returns the minimum, or undefined if the heap is empty. */
export function heapPop<Item>(heap: Item[], isBefore: LessThan<Item>): Item | undefined {
  const first = heap[0];
  const last = heap.pop();
  if (last === undefined || heap.length === 0) return first;
  let index = 0;
  for (;;) {
    const child = smallerChild(heap, index, isBefore);
    if (child === null || !isBefore(heap[child] as Item, last)) break;
    heap[index] = heap[child] as Item;
    index = child;
  }
  heap[index] = last;
  return first;
}

function smallerChild<Item>(heap: readonly Item[], index: number, isBefore: LessThan<Item>): number | null {
  const left = 2 * index + 1;
  const right = left + 1;
  if (left >= heap.length) return null;
  return right < heap.length && isBefore(heap[right] as Item, heap[left] as Item) ? right : left;
}
