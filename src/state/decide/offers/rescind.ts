// The event that takes offers back.

import type { Event, EventOf } from "../../events.ts";
import type { Offer } from "../../model.ts";

/** Returns no event if there are no offers. */
export function rescind(
  offers: readonly Pick<Offer, "id" | "frameworkId">[],
  cause: EventOf<"OffersRescinded">["cause"],
): readonly Event[] {
  const refs = offers.map(({ frameworkId, id }) => ({ frameworkId, offerId: id }));
  return refs.length === 0 ? [] : [{ kind: "OffersRescinded", cause, offers: refs }];
}
