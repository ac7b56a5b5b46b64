// The moments at which a fault does the most harm. Such a window lasts milliseconds, so a fault at a random time rarely hits it.
import type { Moment } from "../types.ts";
import type { EventLoop, Incarnation } from "../virtual/event-loop.ts";

export const MOMENTS: readonly Moment[] = ["launch", "kill", "store write", "acknowledgement", "election"];
export const SIDES = ["before", "after"] as const;

export interface Occurrence {
  readonly side: (typeof SIDES)[number];
  readonly moment: Moment;
  /** The names of the machines that take part. */
  readonly master: string;
  readonly client?: string | undefined;
  readonly agent?: string | undefined;
}

/** Injects a fault. @returns whether it loses the request or the response */
export type Strike = () => boolean;
type Watcher = (occurrence: Occurrence) => Strike | undefined;

const FAULTS: Incarnation = { name: "faults", alive: true };

export class Moments {
  readonly #loop: EventLoop;
  readonly #watchers = new Set<Watcher>();

  constructor(loop: EventLoop) {
    this.#loop = loop;
  }

  get isWatched(): boolean {
    return this.#watchers.size > 0;
  }

  /** Calls the watcher until it returns a strike. @returns a function that removes it, and returns whether it was still waiting */
  watch(watcher: Watcher): () => boolean {
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }

  /**
   * Faults strike in an event of their own, because the caller is a master in the middle of its work.
   * @param proceed runs after the faults, unless they have ended `life`
   */
  reach(occurrence: Occurrence, life: Incarnation, proceed?: (isLost: boolean) => void): void {
    const strikes = [...this.#watchers].flatMap((watcher) => {
      const strike = watcher(occurrence);
      if (strike !== undefined) this.#watchers.delete(watcher);
      return strike ?? [];
    });
    if (strikes.length === 0) proceed?.(false);
    else
      this.#loop.schedule(0, FAULTS, () => {
        const isLost = strikes.map((strike) => strike()).includes(true);
        this.#loop.schedule(0, life, () => proceed?.(isLost));
      });
  }
}
