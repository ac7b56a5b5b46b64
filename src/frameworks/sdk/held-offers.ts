// Warns about offers that the scheduler neither accepts nor declines, because they block resources for other
// frameworks.
import type { Given } from "../../contract/given.ts";
import type { Offer, SchedulerCall } from "../../contract/types.ts";
import { SILENT_WAIT_MS_MAX } from "./limits.ts";
import type { OutsideClock, OutsideTimer } from "./outside.ts";
import { warn } from "./warnings.ts";

export class HeldOffers {
  readonly #clock: OutsideClock;
  readonly #ids: Set<string> = new Set();
  #timer: OutsideTimer | undefined;
  #isSaid = false;

  constructor(clock: OutsideClock) {
    this.#clock = clock;
  }

  add(offers: readonly Offer[]): void {
    if (this.#isSaid) return;
    for (const { id } of offers) this.#ids.add(id.value);
    this.#timer ??= this.#clock.after(SILENT_WAIT_MS_MAX, () => this.#say());
  }

  /** Removes the offers that the call accepts or declines. */
  called({ accept, decline }: Given<Omit<SchedulerCall, "framework_id">>): void {
    for (const { value } of accept?.offer_ids ?? []) this.#ids.delete(value);
    for (const { value } of decline?.offer_ids ?? []) this.#ids.delete(value);
    this.#rest();
  }

  rescinded(id: string): void {
    this.#ids.delete(id);
    this.#rest();
  }

  clear(): void {
    this.#ids.clear();
    this.#rest();
  }

  #rest(): void {
    if (this.#ids.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Warns only once per framework, because holding offers may be intentional. */
  #say(): void {
    this.#isSaid = true;
    const seconds = SILENT_WAIT_MS_MAX / 1000;
    warn(
      "TEPUI_OFFERS_HELD",
      `${this.#ids.size} offer(s) have been outstanding for ${seconds} s, and other frameworks cannot use their resources; ` +
        "accept or decline every offer",
    );
    this.#ids.clear();
  }
}
