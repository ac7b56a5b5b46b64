// Decides whether the leader runs the scheduling pass. Once every demand has had a complete search that changed nothing,
// another pass would only repeat it. The demand is then *parked*, until an event or a timeout could change the result.
import type { Millis } from "../../../kernel/ids.ts";
import type { Event } from "../../events.ts";
import type { ClusterState } from "../../model.ts";
import { WALL_CLOCK_STEP_MS_MIN } from "../limits.ts";
import { SearchSchedule } from "../schedule.ts";
import { nextTimeout } from "./timeouts.ts";

interface Parked {
  readonly round: number;
  readonly until: number;
  readonly wallOffsets: readonly number[];
}

export class Parking {
  readonly searches: SearchSchedule = new SearchSchedule();
  #parked: Parked | undefined;

  /** Call it with all events, once they are applied. */
  onEvents(state: ClusterState, events: readonly Event[]): void {
    if (!events.every((event) => this.#isIrrelevant(state, event))) this.searches.wake();
  }

  /** Returns the cluster time of the next pass, unless an event comes first. It is `now` while demand is not parked. */
  nextPassAt(state: ClusterState, now: Millis, wall: number): number {
    const { searches } = this;
    if (!searches.isSettled) return Math.max(now, searches.repeatsUntil);
    // The pass reads both wall clocks.
    const wallOffsets = [wall - now, state.wall - state.time];
    if (this.#parked?.round !== searches.round)
      this.#parked = { round: searches.round, until: nextTimeout(state, searches), wallOffsets };
    const hasStepped = this.#parked.wallOffsets.some(
      (offset, at) => Math.abs(offset - (wallOffsets[at] ?? offset)) >= WALL_CLOCK_STEP_MS_MIN,
    );
    if (now < this.#parked.until && !hasStepped) return this.#parked.until;
    searches.wake();
    return now;
  }

  /** Every kind that is not listed here wakes the demand, so a new kind of event is safe. */
  #isIrrelevant({ preemption }: ClusterState, event: Event): boolean {
    switch (event.kind) {
      case "StoreChanged":
      case "DigestRecorded":
      case "FiltersExpired":
        return true;
      // Offered resources count as unused, so an offer can only have been in the way.
      case "OffersMade":
      case "OffersDeclined":
        return !this.searches.hasSeenOffers;
      // Only a framework that states no demand claims its guarantee by asking for offers.
      case "FrameworkRevived":
      case "FrameworkSuppressed":
        return preemption.statements.has(event.frameworkId);
      default:
        return false;
    }
  }
}
