// A sorted list optimized for repeatedly moving front elements back. It is stored in blocks, so a move costs about the
// same with thousands of elements as with a few hundred.

/** A block is split when it reaches twice this length. */
const BLOCK_LENGTH = 64;

export class SortedList<C> {
  readonly #compare: (a: C, b: C) => number;
  /** No block is empty, unless the list is. */
  #blocks: C[][];

  /** @param list must be sorted */
  constructor(list: readonly C[], compare: (a: C, b: C) => number) {
    this.#compare = compare;
    this.#blocks = [];
    for (let index = 0; index < list.length; index += BLOCK_LENGTH) {
      this.#blocks.push(list.slice(index, index + BLOCK_LENGTH));
    }
  }

  /**
   * Finds the first element for which `take` returns a result, and moves it to its new sorted position.
   * @param take may only change the sort key of the element for which it returns a result
   * @returns the result of `take`, or null if there was none
   */
  takeFirst<R>(take: (item: C) => R | null): R | null {
    for (const [blockIndex, block] of this.#blocks.entries()) {
      for (const [index, item] of block.entries()) {
        const taken = take(item);
        if (taken === null) continue;
        this.#moveBack(blockIndex, index, item);
        return taken;
      }
    }
    return null;
  }

  /** Iterates in sort order. */
  *[Symbol.iterator](): Generator<C> {
    for (const block of this.#blocks) yield* block;
  }

  #moveBack(blockIndex: number, index: number, moved: C): void {
    const from = this.#blocks[blockIndex];
    if (from === undefined) return;
    from.splice(index, 1);
    const to = this.#findBlock(blockIndex, moved);
    const block = this.#blocks[to] ?? from;
    block.splice(this.#insertionIndex(block, moved), 0, moved);
    if (block.length >= 2 * BLOCK_LENGTH) this.#blocks.splice(to + 1, 0, block.splice(BLOCK_LENGTH));
    if (from.length === 0) this.#blocks.splice(blockIndex, 1);
  }

  /**
   * Returns the last block after `blockIndex` whose first element sorts before `moved`, or `blockIndex` if there is
   * none.
   */
  #findBlock(blockIndex: number, moved: C): number {
    let low = blockIndex + 1;
    let high = this.#blocks.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const head = this.#blocks[middle]?.[0];
      if (head !== undefined && this.#compare(head, moved) < 0) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  #insertionIndex(block: readonly C[], moved: C): number {
    let low = 0;
    let high = block.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = block[middle];
      if (other !== undefined && this.#compare(other, moved) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
