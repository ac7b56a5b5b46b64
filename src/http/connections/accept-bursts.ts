// Node accepts only one connection per turn of the event loop. A leader whose turns take 100 ms would accept ten of its
// agents a second. So work that can wait gives way while every turn brings a new connection.
import { ACCEPT_BURST_MS_MAX, ACCEPT_BURST_TURNS_MIN } from "./limits.ts";

export class AcceptBursts {
  readonly #monotonicMs: () => number;
  #hasAccepted = false;
  /** Null outside a burst. */
  #deferred: (() => void)[] | null = null;

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  onAccept(): void {
    this.#hasAccepted = true;
    if (this.#deferred !== null) return;
    this.#deferred = [];
    this.#watch();
  }

  /** Like `setImmediate`, but waits for the end of a burst. Actions keep their order. */
  defer(action: () => void): void {
    if (this.#deferred === null) setImmediate(action);
    else this.#deferred.push(action);
  }

  /**
   * The time counts from the end of the first turn, whose work was already scheduled and may take all of it. On an overloaded
   * leader, so may the input of the next turns, which is why a burst also has a minimum of turns.
   */
  #watch(turns = 1, since?: number): void {
    setImmediate(() => {
      const now = this.#monotonicMs();
      const startMs = since ?? now;
      const mayContinue = turns < ACCEPT_BURST_TURNS_MIN || now - startMs < ACCEPT_BURST_MS_MAX;
      if (this.#hasAccepted && mayContinue) this.#watch(turns + 1, startMs);
      else this.#end();
      this.#hasAccepted = false;
    });
  }

  #end(): void {
    for (const action of this.#deferred ?? []) setImmediate(action);
    this.#deferred = null;
  }
}
