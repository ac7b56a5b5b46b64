// Applies each container's resizes in order, and retries one that has to wait until less memory is in use.
import type { ContainerId } from "../../../kernel/ids.ts";
import type { Clock, Timer } from "../../../kernel/ports.ts";
import { SHRINK_RETRY_MS } from "../limits.ts";

interface Resize {
  done: Promise<void>;
  retry?: Timer;
}

export class ResizeQueue {
  readonly #clock: Clock;
  readonly #latest = new Map<ContainerId, Resize>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Resolves after the first attempt. Supersedes the container's earlier resizes.
   * @param apply resolves to false if it must be retried
   */
  add(id: ContainerId, apply: () => Promise<boolean>): Promise<void> {
    this.#latest.get(id)?.retry?.cancel();
    const previous = this.#latest.get(id)?.done.catch(() => undefined);
    const isLatest = (): boolean => this.#latest.get(id) === resize;
    const retry = (): void => void this.add(id, apply).catch(() => undefined);
    const attempt = async (): Promise<void> => {
      await previous;
      try {
        if (!isLatest() || (await apply())) return;
        if (isLatest()) resize.retry = this.#clock.after(SHRINK_RETRY_MS, retry);
      } finally {
        // Nothing cancels the resizes of another runtime's containers.
        if (isLatest() && resize.retry === undefined) this.#latest.delete(id);
      }
    };
    const resize: Resize = { done: attempt() };
    this.#latest.set(id, resize);
    return resize.done;
  }

  cancel(id: ContainerId): void {
    this.#latest.get(id)?.retry?.cancel();
    this.#latest.delete(id);
  }

  stop(): void {
    for (const id of [...this.#latest.keys()]) this.cancel(id);
  }
}
