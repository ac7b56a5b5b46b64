// Offer events.
import { format, type Resources } from "../../allocator/index.ts";
import type { FrameworkId } from "../../kernel/ids.ts";
import type { Keeper } from "../checkpoint/keeper.ts";
import type { Effect, OfferView } from "../effects.ts";
import type { EventOf } from "../events.ts";
import {
  offersAccepted,
  offersDeclined,
  offersDiscarded,
  offersMade,
  offersRescinded,
} from "../evolve/offers.ts";
import { agentOf, frameworkOf } from "../lookups.ts";
import { plannedFor } from "../machines.ts";
import type { ClusterState, Offer } from "../model.ts";
import type { EventKinds } from "./event-kind.ts";
import { noEffects, toFramework } from "./receivers.ts";
import { refusalOnWall, untilText } from "./texts.ts";

export const OFFER_EVENTS = {
  OffersMade: {
    since: 1,
    evolve: offersMade,
    keep: (keep, { offers }) => {
      for (const offer of offers) keep.offer(offer);
    },
    effects: offersMadeEffects,
    text: (e) => e.offers.map((o) => `${o.id} of ${o.agentId} to ${o.frameworkId} (${o.role})`).join(", "),
    onWallClock: (event, shown) => ({
      ...event,
      offers: event.offers.map((offer) => ({ ...offer, madeAt: shown(offer.madeAt) })),
    }),
  },
  OffersAccepted: {
    since: 1,
    evolve: offersAccepted,
    keep: (keep, event) => {
      keepOffers(keep, event.offerIds);
      const { frameworkId, role, agentId, refuseUntil } = event;
      if (refuseUntil !== null) keep.allocator.filtersOfRole(frameworkId, role, agentId, refuseUntil);
    },
    effects: noEffects,
    text: (e) => `${e.frameworkId}: ${e.offerIds.join(", ")}${unusedText(e.unused, e.refuseUntil)}`,
    onWallClock: refusalOnWall,
  },
  OffersDeclined: {
    since: 1,
    evolve: offersDeclined,
    keep: (keep, { offerIds, refuseUntil }) => {
      for (const { frameworkId, role, agentId } of keepOffers(keep, offerIds)) {
        if (refuseUntil !== null) keep.allocator.filtersOfRole(frameworkId, role, agentId, refuseUntil);
      }
    },
    effects: noEffects,
    text: (e) => `${e.frameworkId}: ${e.offerIds.join(", ")}${untilText(e.refuseUntil)}`,
    onWallClock: refusalOnWall,
  },
  OffersDiscarded: {
    since: 1,
    evolve: offersDiscarded,
    keep: (keep, { offerIds }) => void keepOffers(keep, offerIds),
    effects: noEffects,
    text: (e) => `${e.frameworkId}: ${e.offerIds.join(", ")}`,
  },
  OffersRescinded: {
    since: 1,
    evolve: offersRescinded,
    keep: (keep, { offers, refuseUntil }) => {
      const offerIds = offers.map(({ offerId }) => offerId);
      for (const { frameworkId, role, agentId } of keepOffers(keep, offerIds)) {
        if (refuseUntil !== undefined) keep.allocator.filtersOfRole(frameworkId, role, agentId, refuseUntil);
      }
    },
    effects: offersRescindedEffects,
    text: (e) => `${e.cause}: ${e.offers.map(({ offerId }) => offerId).join(", ")}`,
    onWallClock: (event, shown) =>
      event.refuseUntil === undefined ? event : { ...event, refuseUntil: shown(event.refuseUntil) },
  },
} satisfies Partial<EventKinds>;

/** Sends one message per framework. */
function offersMadeEffects(event: EventOf<"OffersMade">, state: ClusterState): readonly Effect[] {
  const views = new Map<FrameworkId, OfferView[]>();
  for (const offer of event.offers) {
    const framework = frameworkOf(state, offer.frameworkId);
    const view: OfferView = {
      offer,
      agent: agentOf(state, offer.agentId).spec,
      executorIds: [...(framework.executors.get(offer.agentId)?.keys() ?? [])],
      multiRole: framework.spec.capabilities.includes("MULTI_ROLE"),
      unavailability: plannedFor(state, agentOf(state, offer.agentId).spec)?.unavailability ?? null,
    };
    const others = views.get(framework.id);
    if (others === undefined) views.set(framework.id, [view]);
    else others.push(view);
  }
  return [...views].flatMap(([frameworkId, offers]) =>
    toFramework(state, frameworkId, { kind: "offers", offers }),
  );
}

function offersRescindedEffects(event: EventOf<"OffersRescinded">, state: ClusterState): readonly Effect[] {
  return event.offers.flatMap(({ frameworkId, offerId }) =>
    toFramework(state, frameworkId, { kind: "rescind", offerId }),
  );
}

/** Returns the offers that exist. */
function keepOffers(keep: Keeper, offerIds: readonly Offer["id"][]): readonly Offer[] {
  const offers: Offer[] = [];
  for (const offerId of offerIds) {
    const offer = keep.state.offers.get(offerId);
    if (offer === undefined) continue;
    keep.offer(offer);
    offers.push(offer);
  }
  return offers;
}

function unusedText(unused: Resources, refuseUntil: number | null): string {
  return unused.length === 0 ? ", all used" : `, unused ${format(unused)}${untilText(refuseUntil)}`;
}
