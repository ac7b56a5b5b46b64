// Warns once when no master has been reachable for a while. Used if the framework has no `attempt` handler.

import { isSimulated } from "../default-platform.ts";
import { WARNING_DELAY_MS } from "../limits.ts";
import type { PlatformClock } from "../platform.ts";
import { warn } from "../warnings.ts";

export class UnreachableWarning {
  readonly #clock: PlatformClock;
  #sinceMs: number | null = null;
  #hasWarned = false;

  constructor(clock: PlatformClock) {
    this.#clock = clock;
  }

  failed(master: string, reason: string): void {
    const now = this.#clock.monotonicMs();
    this.#sinceMs ??= now;
    // Simulations partition the network on purpose. Their services processes are known only by their clocks.
    if (isSimulated() || "isSimulated" in this.#clock) return;
    if (this.#hasWarned || now - this.#sinceMs < WARNING_DELAY_MS) return;
    this.#hasWarned = true;
    const seconds = Math.round((now - this.#sinceMs) / 1000);
    const cause = reason.startsWith(`${master}: `) ? reason : `${master}: ${reason}`;
    warn("TEPUI_NO_MASTER", `could not subscribe to any master for ${seconds} s; ${cause}`);
  }

  succeeded(): void {
    this.#sinceMs = null;
    this.#hasWarned = false;
  }
}
