// Warns once when no master has been reachable for a while. Used if the framework has no `attempt` handler.
import { SILENT_WAIT_MS_MAX } from "./limits.ts";
import type { OutsideClock } from "./outside.ts";
import { isSimulated } from "./real-outside.ts";
import { warn } from "./warnings.ts";

export class AttemptWatch {
  readonly #clock: OutsideClock;
  #sinceMs: number | null = null;
  #isSaid = false;

  constructor(clock: OutsideClock) {
    this.#clock = clock;
  }

  failed(master: string, reason: string): void {
    const now = this.#clock.monotonicMs();
    this.#sinceMs ??= now;
    // Simulations partition the network on purpose.
    if (isSimulated()) return;
    if (this.#isSaid || now - this.#sinceMs < SILENT_WAIT_MS_MAX) return;
    this.#isSaid = true;
    const seconds = Math.round((now - this.#sinceMs) / 1000);
    warn("TEPUI_NO_MASTER", `could not subscribe to any master for ${seconds} s; ${master}: ${reason}`);
  }

  succeeded(): void {
    this.#sinceMs = null;
    this.#isSaid = false;
  }
}
