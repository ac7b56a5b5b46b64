// Caches the sorted list of agent ids across allocation cycles, and sorts again only after agents were added or
// removed. The cache is not part of the replicated state.
import { type AgentId, compareText } from "../../kernel/ids.ts";
import { compareIds, numericSuffix } from "../id-order.ts";
import type { AllocatorState } from "../model.ts";

export class AgentRing {
  /** In the order of the state's Map. `#numbers` holds the `numericSuffix` of each id. */
  #ids: AgentId[] = [];
  #numbers: number[] = [];
  #ordered: readonly AgentId[] = [];

  /**
   * Returns the sorted agent ids. The returned array is never mutated.
   * @param newMax the maximum number of new agents to index in this call
   * @returns null if new agents remain for the next call
   */
  sortedIds(agents: AllocatorState["agents"], newMax: number): readonly AgentId[] | null {
    const prefixLength = this.#commonPrefixLength(agents);
    if (prefixLength === agents.size && prefixLength === this.#ids.length) return this.#ordered;
    this.#ids = this.#ids.slice(0, prefixLength);
    this.#numbers = this.#numbers.slice(0, prefixLength);
    let index = 0;
    for (const agentId of agents.keys()) {
      if (index++ < prefixLength) continue;
      if (this.#ids.length >= prefixLength + newMax) return null;
      this.#ids.push(agentId);
      this.#numbers.push(numericSuffix(agentId));
    }
    this.#ordered = this.#sort();
    return this.#ordered;
  }

  /** Returns the length of the prefix that is unchanged since the last call. */
  #commonPrefixLength(agents: AllocatorState["agents"]): number {
    let length = 0;
    for (const agentId of agents.keys()) {
      if (this.#ids[length] !== agentId) return length;
      length++;
    }
    return length;
  }

  #sort(): readonly AgentId[] {
    const [ids, numbers] = [this.#ids, this.#numbers];
    const compare = (a: number, b: number): number =>
      (numbers[a] ?? 0) - (numbers[b] ?? 0) || compareText(ids[a] ?? "", ids[b] ?? "");
    let isSorted = true;
    for (let index = 1; index < ids.length && isSorted; index++) isSorted = compare(index - 1, index) < 0;
    if (isSorted) return [...ids];
    const indexes = ids.map((_id, index) => index).sort(compare);
    return indexes.flatMap((index) => ids[index] ?? []);
  }
}

/** Returns the index of the first id after `last`, wrapping around to 0. `last` need not be in the list. */
export function ringIndexAfter(ordered: readonly AgentId[], last: AgentId | null): number {
  if (last === null) return 0;
  let low = 0;
  let high = ordered.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareIds(ordered[middle] ?? last, last) <= 0) low = middle + 1;
    else high = middle;
  }
  return low === ordered.length ? 0 : low;
}
