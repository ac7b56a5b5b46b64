// Offer events.

import { formatResources, type Resources } from "../../allocator/index.ts";
import type { FrameworkId } from "../../kernel/ids.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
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
import { findMaintenance } from "../machines.ts";
import type { ClusterState, Offer } from "../model.ts";
import { imageAttributesOf } from "../placement/architectures.ts";
import { GpuReserves } from "../placement/gpu-offers.ts";
import { clusterTasksOf, loadOn } from "../placement/ranking.ts";
import { addedAttributesOf } from "../placement/sites.ts";
import { withGrantOnWallClock } from "../scheduling/log/queue-events.ts";
import { prospectsOf } from "../scheduling/prospects.ts";
import type { EventKinds } from "./event-kind.ts";
import { toFramework } from "./receivers.ts";
import { refuseUntilOnWallClock, untilText } from "./texts.ts";

export const OFFER_EVENTS = {
  OffersMade: {
    since: 1,
    evolve: offersMade,
    preserve: (cow, { offers }) => {
      for (const offer of offers) cow.offer(offer);
    },
    effects: offersMadeEffects,
    text: (e) => e.offers.map((o) => `${o.id} of ${o.agentId} to ${o.frameworkId} (${o.role})`).join(", "),
    onWallClock: (event, toWall) => ({
      ...event,
      offers: event.offers.map((offer) => ({
        ...withGrantOnWallClock(offer, toWall),
        madeAt: toWall(offer.madeAt),
      })),
    }),
  },
  OffersAccepted: {
    since: 1,
    evolve: offersAccepted,
    preserve: (cow, event) => {
      preserveOffers(cow, event.offerIds);
      const { frameworkId, role, agentId, refuseUntil } = event;
      if (refuseUntil !== null) cow.allocator.filtersOfRole(frameworkId, role, agentId, refuseUntil);
    },
    text: (e) => `${e.frameworkId}: ${e.offerIds.join(", ")}${unusedText(e.unused, e.refuseUntil)}`,
    onWallClock: refuseUntilOnWallClock,
  },
  OffersDeclined: {
    since: 1,
    evolve: offersDeclined,
    preserve: (cow, { offerIds, refuseUntil }) => {
      for (const { frameworkId, role, agentId } of preserveOffers(cow, offerIds)) {
        if (refuseUntil !== null) cow.allocator.filtersOfRole(frameworkId, role, agentId, refuseUntil);
      }
    },
    text: (e) => `${e.frameworkId}: ${e.offerIds.join(", ")}${untilText(e.refuseUntil)}`,
    onWallClock: refuseUntilOnWallClock,
  },
  OffersDiscarded: {
    since: 1,
    evolve: offersDiscarded,
    preserve: (cow, { offerIds }) => void preserveOffers(cow, offerIds),
    text: (e) => `${e.frameworkId}: ${e.offerIds.join(", ")}`,
  },
  OffersRescinded: {
    since: 1,
    evolve: offersRescinded,
    preserve: (cow, { offers, refuseUntil }) => {
      const offerIds = offers.map(({ offerId }) => offerId);
      for (const { frameworkId, role, agentId } of preserveOffers(cow, offerIds)) {
        if (refuseUntil !== undefined) cow.allocator.filtersOfRole(frameworkId, role, agentId, refuseUntil);
      }
    },
    effects: offersRescindedEffects,
    text: (e) => `${e.cause}: ${e.offers.map(({ offerId }) => offerId).join(", ")}`,
    onWallClock: (event, toWall) =>
      event.refuseUntil === undefined ? event : { ...event, refuseUntil: toWall(event.refuseUntil) },
  },
} satisfies Partial<EventKinds>;

/** Sends one message per framework. */
function offersMadeEffects(event: EventOf<"OffersMade">, state: ClusterState): readonly Effect[] {
  const views = new Map<FrameworkId, OfferView[]>();
  const gpus = new GpuReserves(state);
  const clusterTasks = clusterTasksOf(state);
  for (const offer of event.offers) {
    const framework = frameworkOf(state, offer.frameworkId);
    const agent = agentOf(state, offer.agentId);
    const networkAttributes = [
      ...addedAttributesOf(state, agent, offer.role, gpus.of(offer)),
      ...imageAttributesOf(state, agent, offer.role, framework.id),
    ];
    const [first] = views.get(framework.id) ?? [];
    const prospects =
      first === undefined ? prospectsOf(state, framework) : first.prospects?.hasPools && { hasPools: true };
    const view: OfferView = {
      offer,
      agent: agent.spec,
      executorIds: [...(framework.executors.get(offer.agentId)?.keys() ?? [])],
      multiRole: framework.spec.capabilities.includes("MULTI_ROLE"),
      unavailability: findMaintenance(state, agent.spec)?.unavailability ?? null,
      ...(networkAttributes.length === 0 ? {} : { networkAttributes }),
      ...(state.preemption.statements.has(framework.id) && {
        load: { ...loadOn(state, agent.id), clusterTasks },
      }),
      ...(prospects && { prospects }),
    };
    views.getOrInsert(framework.id, []).push(view);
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
function preserveOffers(cow: CopyOnWrite, offerIds: readonly Offer["id"][]): readonly Offer[] {
  const offers: Offer[] = [];
  for (const offerId of offerIds) {
    const offer = cow.state.offers.get(offerId);
    if (offer === undefined) continue;
    cow.offer(offer);
    offers.push(offer);
  }
  return offers;
}

function unusedText(unused: Resources, refuseUntil: number | null): string {
  return unused.length === 0 ? ", all used" : `, unused ${formatResources(unused)}${untilText(refuseUntil)}`;
}
