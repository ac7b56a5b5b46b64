// Removes history before a full store refuses live work. The frameworks of one process share the store's limits, so the
// oldest items go first, whichever framework keeps them and whichever needs the room.

import { dueForRemoval } from "../../kernel/retention/removal.ts";
import type { History } from "./core.ts";
import { HISTORY_PRUNE_INTERVAL_MS, HISTORY_PRUNED_SHARE } from "./limits.ts";
import type { StoreWriter } from "./store-writer.ts";

/** A framework during one term. */
export interface StoreUser {
  readonly writer: Pick<StoreWriter, "isCrowded" | "refreshSpace">;
  history?: History;
}

export class HistoryPruner {
  readonly users: Set<StoreUser> = new Set();
  #pruning: Promise<void> | undefined;
  #nextAtMs = Number.NEGATIVE_INFINITY;

  /** Resolves when no namespace is crowded, or those that are have no removable history. Never rejects. */
  makeRoom(): Promise<void> {
    this.#pruning ??= this.#prune().finally(() => {
      this.#pruning = undefined;
    });
    return this.#pruning;
  }

  /** Keeps the stores below the level of their warning, so that requests seldom wait for `makeRoom`. */
  makeRoomIfDue(monotonicMs: number): void {
    if (monotonicMs < this.#nextAtMs) return;
    this.#nextAtMs = monotonicMs + HISTORY_PRUNE_INTERVAL_MS;
    void this.makeRoom();
  }

  /** Only the masters know how much room a removal has made. */
  async #prune(): Promise<void> {
    do await Promise.all([...this.users].map(({ writer }) => writer.refreshSpace()));
    while (await this.#removeOldest());
  }

  /** @returns whether anything was removed */
  async #removeOldest(): Promise<boolean> {
    const lists = [...this.users].flatMap(({ writer, history }) =>
      writer.isCrowded() ? (history?.((namespace) => writer.isCrowded(namespace)) ?? []) : [],
    );
    const all = lists.flatMap(({ items }) => items);
    const countMax = Math.floor(all.length * (1 - HISTORY_PRUNED_SHARE));
    const removals = dueForRemoval(all, ({ ageMs }) => ageMs, { countMax });
    const due = new Set(Array.from(removals, ({ item }) => item));
    if (due.size === 0) return false;
    // A framework whose step fails has ended its term, and lists nothing in the next round.
    await Promise.allSettled(lists.map((list) => list.remove(due)));
    return true;
  }
}
