// Renders the launch queue, with the reasons why offers were declined.

import type { Attribute, Resource } from "../../../../contract/types.ts";
import { maxOf, minOf } from "../../../../kernel/lists.ts";
import { toSteady } from "../../../runtime/steady-time.ts";
import { roleOf as roleOfResource } from "../../../shared/placement/reservations.ts";
import { REJECT_REASONS } from "../../core/offers/offer-tally.ts";
import { renderAppDefinition, renderPodDefinition } from "../../definitions/index.ts";
import type {
  Delay,
  Instance,
  OfferStatistics,
  Rejections,
  RejectReason,
  ServicesState,
  UnusedOffer,
} from "../../model.ts";
import { isLaunching, optionalTime, roleOf } from "./tasks.ts";
import { toTimestamp } from "./timestamp.ts";

const SECOND_MS = 1_000;
const NO_OFFERS: OfferStatistics = {
  processed: 0,
  unused: 0,
  lastOffers: new Map(),
  sinceLaunch: new Map(),
  unusedOffers: [],
};

export interface QueueView {
  readonly state: ServicesState;
  /** Steady time. */
  readonly nowMs: number;
  readonly withUnusedOffers: boolean;
}

export function renderQueue(view: QueueView): readonly object[] {
  const queued = [...view.state.instances.values()].filter(isQueued);
  const byRole = Map.groupBy(queued, (instance) => `${instance.specId} ${roleOf(view.state, instance)}`);
  return [...byRole.values()].flatMap((instances) => renderQueueItem(view, instances));
}

export function isQueued(instance: Instance): boolean {
  return isLaunching(instance) && instance.goal === "Running";
}

function renderQueueItem(view: QueueView, instances: readonly Instance[]): readonly object[] {
  const { state, nowMs, withUnusedOffers } = view;
  const [first] = instances;
  const offers = state.offers.get(first?.specId ?? "") ?? NO_OFFERS;
  const spec = first === undefined ? undefined : state.desired.specs.get(first.specId);
  if (first === undefined || spec === undefined) return [];
  const deferred = roleOf(state, first) === spec.definition.role ? state.deferred?.get(first.specId) : 0;
  return [
    {
      count: instances.length + (deferred ?? 0),
      role: roleOf(state, first),
      delay: renderDelay(state.delays.get(first.specId), nowMs),
      since: toTimestamp(minOf(instances.map(({ since }) => since))),
      processedOffersSummary: renderOfferSummary(offers),
      ...(withUnusedOffers ? { lastUnusedOffers: offers.unusedOffers.map(renderUnusedOffer) } : {}),
      ...(spec.kind === "app"
        ? { app: renderAppDefinition(spec.definition) }
        : { pod: renderPodDefinition(spec.definition) }),
    },
  ];
}

function renderDelay(delay: Delay | undefined, nowMs: number): object {
  const until = delay && toSteady(delay, delay.until);
  const seconds = Math.trunc(((until ?? nowMs) - nowMs) / SECOND_MS);
  return { timeLeftSeconds: Math.max(0, seconds), overdue: until === undefined || seconds < 0 };
}

function renderOfferSummary(offers: OfferStatistics): object {
  const unused = maxOf(
    [...offers.lastOffers.values()].map(({ processed }) => processed),
    0,
  );
  return {
    processedOffersCount: offers.processed,
    unusedOffersCount: offers.unused,
    lastUnusedOfferAt: optionalTime(offers.lastUnusedAt),
    lastUsedOfferAt: optionalTime(offers.lastUsedAt),
    rejectSummaryLastOffers: renderRejectSummary(unused, offers.lastOffers),
    rejectSummaryLaunchAttempt: renderRejectSummary(offers.processed, offers.sinceLaunch),
  };
}

function renderUnusedOffer({ offer, reason, at }: UnusedOffer): object {
  return {
    offer: {
      id: offer.id.value,
      hostname: offer.hostname,
      agentId: offer.agent_id.value,
      resources: (offer.resources ?? []).map((each) => ({
        role: roleOfResource(each),
        ...renderValue(each),
      })),
      attributes: (offer.attributes ?? []).map((each) => ({ ...renderValue(each), text: each.text?.value })),
    },
    reason: [reason],
    timestamp: toTimestamp(at),
  };
}

function renderValue({ name, scalar, ranges, set }: Resource | Attribute): object {
  return { name, scalar: scalar?.value, ranges: ranges?.range, set: set?.item };
}

function renderRejectSummary(
  offers: number,
  rejections: ReadonlyMap<RejectReason, Rejections>,
): readonly object[] {
  let processed = offers;
  return REJECT_REASONS.map((reason) => {
    const declined = rejections.get(reason)?.declined ?? 0;
    const row = { reason, declined, processed };
    processed -= declined;
    return row;
  });
}
