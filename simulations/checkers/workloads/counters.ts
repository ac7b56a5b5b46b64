// No revision goes back and no id is used again, even after a restore.
import type { Event } from "../../../src/state/events.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { type Check, createCheck } from "../check.ts";

const check: Check = createCheck("counters");

export class Counters {
  readonly #ids = new Set<string>();
  #revision = 0;

  /** @param state the state after the event */
  observe(event: Event, { eventCount: revision }: ClusterState): void {
    if (event.kind === "StoreChanged") {
      check(revision > this.#revision, "a revision goes back", () => ({ revision, before: this.#revision }));
      this.#revision = revision;
    } else if (event.kind === "OffersMade") for (const { id } of event.offers) this.#use(`offer ${id}`);
  }

  #use(id: string): void {
    check(!this.#ids.has(id), "an id is used again", () => ({ id }));
    this.#ids.add(id);
  }
}
