// Renders the launch queue, with the reasons why offers were declined.
import type { Attribute, Resource } from "../../../../contract/types.ts";
import { maxOf, minOf } from "../../../../kernel/lists.ts";
import { REASONS } from "../../core/offer-tally.ts";
import { showApp, showPod } from "../../definitions/index.ts";
import type {
  Instance,
  OfferStatistics,
  Rejections,
  RejectReason,
  ServicesState,
  UnusedOffer,
} from "../../model.ts";
import { roleOf as roleOfResource } from "../../placement/reservations.ts";
import { timeText } from "../time-text.ts";
import { isLaunching, optionalTime, roleOf } from "./tasks.ts";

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
  readonly nowMs: number;
  readonly withUnusedOffers: boolean;
}

export function shownQueue(view: QueueView): readonly object[] {
  const waiting = [...view.state.instances.values()].filter(isWaiting);
  const byRole = new Map<string, Instance[]>();
  for (const instance of waiting) {
    const key = `${instance.specId} ${roleOf(view.state, instance)}`;
    const same = byRole.get(key);
    if (same === undefined) byRole.set(key, [instance]);
    else same.push(instance);
  }
  return [...byRole.values()].flatMap((instances) => shownItem(view, instances));
}

export function isWaiting(instance: Instance): boolean {
  return isLaunching(instance) && instance.goal === "Running";
}

function shownItem(view: QueueView, instances: readonly Instance[]): readonly object[] {
  const { state, nowMs, withUnusedOffers } = view;
  const [first] = instances;
  const offers = state.offers.get(first?.specId ?? "") ?? NO_OFFERS;
  const spec = first === undefined ? undefined : state.wanted.specs.get(first.specId);
  if (first === undefined || spec === undefined) return [];
  return [
    {
      count: instances.length,
      role: roleOf(state, first),
      delay: shownDelay(state.delays.get(first.specId)?.until, nowMs),
      since: timeText(minOf(instances.map(({ since }) => since))),
      processedOffersSummary: shownOffers(offers),
      ...(withUnusedOffers ? { lastUnusedOffers: offers.unusedOffers.map(shownUnusedOffer) } : {}),
      ...(spec.kind === "app" ? { app: showApp(spec.definition) } : { pod: showPod(spec.definition) }),
    },
  ];
}

function shownDelay(until: number | undefined, nowMs: number): object {
  const seconds = Math.trunc(((until ?? nowMs) - nowMs) / SECOND_MS);
  return { timeLeftSeconds: Math.max(0, seconds), overdue: until === undefined || seconds < 0 };
}

function shownOffers(offers: OfferStatistics): object {
  const unused = maxOf(
    [...offers.lastOffers.values()].map(({ processed }) => processed),
    0,
  );
  return {
    processedOffersCount: offers.processed,
    unusedOffersCount: offers.unused,
    lastUnusedOfferAt: optionalTime(offers.lastUnusedAt),
    lastUsedOfferAt: optionalTime(offers.lastUsedAt),
    rejectSummaryLastOffers: funnel(unused, offers.lastOffers),
    rejectSummaryLaunchAttempt: funnel(offers.processed, offers.sinceLaunch),
  };
}

function shownUnusedOffer({ offer, reason, at }: UnusedOffer): object {
  return {
    offer: {
      id: offer.id.value,
      hostname: offer.hostname,
      agentId: offer.agent_id.value,
      resources: (offer.resources ?? []).map((each) => ({ role: roleOfResource(each), ...shownValue(each) })),
      attributes: (offer.attributes ?? []).map((each) => ({ ...shownValue(each), text: each.text?.value })),
    },
    reason: [reason],
    timestamp: timeText(at),
  };
}

function shownValue({ name, scalar, ranges, set }: Resource | Attribute): object {
  return { name, scalar: scalar?.value, ranges: ranges?.range, set: set?.item };
}

function funnel(offers: number, rejections: ReadonlyMap<RejectReason, Rejections>): readonly object[] {
  let processed = offers;
  return REASONS.map((reason) => {
    const declined = rejections.get(reason)?.declined ?? 0;
    const row = { reason, declined, processed };
    processed -= declined;
    return row;
  });
}
