// Warns about offers that the scheduler neither accepts nor declines, because they block resources for other
// frameworks.
import type { MessageInit } from "../../../contract/message-init.ts";
import type { Offer, SchedulerCall } from "../../../contract/types.ts";
import { WARNING_DELAY_MS } from "../limits.ts";
import type { PlatformClock, PlatformTimer } from "../platform.ts";
import { warn } from "../warnings.ts";

export class HeldOffers {
  readonly #clock: PlatformClock;
  readonly #ids: Set<string> = new Set();
  /** Those that were outstanding when the timer started. */
  #timed: Set<string> = new Set();
  #timer: PlatformTimer | undefined;
  #hasWarned = false;

  constructor(clock: PlatformClock) {
    this.#clock = clock;
  }

  add(offers: readonly Offer[]): void {
    if (this.#hasWarned) return;
    for (const { id } of offers) this.#ids.add(id.value);
    this.#updateTimer();
  }

  /** Removes the offers that the call accepts or declines. */
  onCall({ accept, decline }: MessageInit<Omit<SchedulerCall, "framework_id">>): void {
    for (const { value } of accept?.offer_ids ?? []) this.#remove(value);
    for (const { value } of decline?.offer_ids ?? []) this.#remove(value);
    this.#updateTimer();
  }

  onRescind(id: string): void {
    this.#remove(id);
    this.#updateTimer();
  }

  clear(): void {
    this.#ids.clear();
    this.#timed.clear();
    this.#updateTimer();
  }

  #remove(id: string): void {
    this.#ids.delete(id);
    this.#timed.delete(id);
  }

  /** A busy scheduler always has some offer outstanding, so the timer restarts once the timed offers are gone. */
  #updateTimer(): void {
    if (this.#timed.size > 0) return;
    this.#timer?.cancel();
    this.#timed = new Set(this.#ids);
    this.#timer = this.#ids.size === 0 ? undefined : this.#clock.after(WARNING_DELAY_MS, () => this.#warn());
  }

  /** Warns only once per framework, because holding offers may be intentional. */
  #warn(): void {
    this.#hasWarned = true;
    const seconds = WARNING_DELAY_MS / 1000;
    warn(
      "TEPUI_OFFERS_HELD",
      `${this.#timed.size} offer(s) have been outstanding for ${seconds} s, and other frameworks cannot use their resources; ` +
        "accept or decline every offer",
    );
    this.#ids.clear();
  }
}
