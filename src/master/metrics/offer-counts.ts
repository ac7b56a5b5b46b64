// Tracks the resources in outstanding offers, and counts offers by outcome, in total and per framework.

import type { FrameworkId, OfferId } from "../../kernel/ids.ts";
import type { CountedEvent } from "../../state/event-kinds/readers.ts";
import type { ClusterState, Offer } from "../../state/model.ts";
import { ScalarSums } from "./scalar-sums.ts";

/** Counters since the process started. */
export interface OfferTotals {
  made: number;
  accepted: number;
  declined: number;
  rescinded: number;
}

export class OfferCounts {
  readonly sums: OfferTotals = noOffers();
  readonly byFramework: Map<FrameworkId, OfferTotals> = new Map();
  /** The resources in outstanding offers. Optimistic offers hold none. */
  readonly held: ScalarSums = new ScalarSums();

  /** Recounts after the state was replaced. */
  reset(state: ClusterState): void {
    for (const id of this.byFramework.keys()) if (!state.frameworks.has(id)) this.byFramework.delete(id);
    this.held.clear();
    for (const offer of state.offers.values()) this.#hold(offer, 1);
  }

  before(state: ClusterState, event: CountedEvent): void {
    for (const offerId of offersRemovedBy(state, event)) {
      const offer = state.offers.get(offerId);
      if (offer !== undefined) this.#hold(offer, -1);
    }
  }

  /** @param isNew false for a replayed event, which updates gauges but not counters */
  after(event: CountedEvent, isNew: boolean): void {
    if (event.kind === "OffersMade") for (const offer of event.offers) this.#hold(offer, 1);
    if (isNew) this.#countEvent(event);
    if (event.kind === "FrameworkRemoved") this.byFramework.delete(event.frameworkId);
  }

  #countEvent(event: CountedEvent): void {
    switch (event.kind) {
      case "OffersMade":
        for (const { frameworkId } of event.offers) this.#add(frameworkId, "made", 1);
        break;
      case "OffersAccepted":
        this.#add(event.frameworkId, "accepted", event.offerIds.length);
        break;
      case "OffersDeclined":
        this.#add(event.frameworkId, "declined", event.offerIds.length);
        break;
      case "OffersRescinded":
        for (const { frameworkId } of event.offers) this.#add(frameworkId, "rescinded", 1);
        break;
      default:
    }
  }

  #add(frameworkId: FrameworkId, outcome: keyof OfferTotals, count: number): void {
    const totals = this.byFramework.get(frameworkId) ?? noOffers();
    this.byFramework.set(frameworkId, totals);
    totals[outcome] += count;
    this.sums[outcome] += count;
  }

  #hold({ resources, optimistic }: Offer, delta: 1 | -1): void {
    if (optimistic !== true) this.held.add(resources, delta);
  }
}

function noOffers(): OfferTotals {
  return { made: 0, accepted: 0, declined: 0, rescinded: 0 };
}

function offersRemovedBy(state: ClusterState, event: CountedEvent): Iterable<OfferId> {
  switch (event.kind) {
    case "OffersAccepted":
    case "OffersDeclined":
    case "OffersDiscarded":
      return event.offerIds;
    case "OffersRescinded":
      return event.offers.map(({ offerId }) => offerId);
    case "FrameworkSubscribed":
    case "FrameworkDisconnected":
    case "FrameworkRemoved":
      return state.frameworks.get(event.frameworkId)?.offers.keys() ?? [];
    case "LeaderElected":
      return state.offers.keys();
    default:
      return [];
  }
}
