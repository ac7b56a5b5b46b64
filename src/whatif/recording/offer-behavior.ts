// Infers from the log how each framework responds to offers: its response time and its decline filters.
import type { FrameworkId, Millis } from "../../kernel/ids.ts";
import type { Event } from "../../state/events.ts";
import type { ClusterState, Offer } from "../../state/model.ts";
import { HOLDS_OFFERS_AFTER_MS, REFUSE_MS_DEFAULT } from "../limits.ts";

interface RecordedFilter {
  readonly at: Millis;
  /** 0 means no filter. */
  readonly refuseMs: number;
}

export interface OfferBehavior {
  /** The median time from offer to response; null for a framework that never responds. */
  readonly responseMs: number | null;
  readonly declines: readonly RecordedFilter[];
  readonly accepts: readonly RecordedFilter[];
}

/** The default for a framework that received no offers in the log. */
export const DEFAULT_BEHAVIOR: OfferBehavior = { responseMs: 0, declines: [], accepts: [] };

export class OfferBehaviorReader {
  readonly #observations: Map<
    FrameworkId,
    { delays: number[]; declines: RecordedFilter[]; accepts: RecordedFilter[]; held: number }
  > = new Map();

  /** @param state the state before the event */
  read(state: ClusterState, event: Event, time: Millis): void {
    if (event.kind === "OffersAccepted" || event.kind === "OffersDeclined") {
      const observed = this.#observationsFor(event.frameworkId);
      const refuseMs = event.refuseUntil === null ? 0 : event.refuseUntil - time;
      (event.kind === "OffersAccepted" ? observed.accepts : observed.declines).push({ at: time, refuseMs });
      for (const id of event.offerIds) observed.delays.push(time - (state.offers.get(id)?.madeAt ?? time));
    }
    for (const { frameworkId, madeAt } of unansweredOffersRemovedBy(state, event))
      this.#recordHold(frameworkId, time - madeAt);
  }

  behaviors(state: ClusterState, until: Millis): ReadonlyMap<FrameworkId, OfferBehavior> {
    for (const { frameworkId, madeAt } of state.offers.values())
      this.#recordHold(frameworkId, until - madeAt);
    return new Map(
      [...this.#observations].map(([id, { delays, declines, accepts, held }]) => {
        const sorted = delays.sort((a, b) => a - b);
        const holds = sorted.length === 0 && held >= HOLDS_OFFERS_AFTER_MS;
        const responseMs = holds ? null : (sorted[sorted.length >> 1] ?? 0);
        return [id, { responseMs, declines, accepts }];
      }),
    );
  }

  #recordHold(frameworkId: FrameworkId, ms: number): void {
    const observed = this.#observationsFor(frameworkId);
    observed.held = Math.max(observed.held, ms);
  }

  #observationsFor(frameworkId: FrameworkId) {
    return this.#observations.getOrInsert(frameworkId, { delays: [], declines: [], accepts: [], held: 0 });
  }
}

/** Returns the offers that this event removes without a response from the framework. */
function unansweredOffersRemovedBy(state: ClusterState, event: Event): readonly Offer[] {
  switch (event.kind) {
    case "OffersRescinded":
      return event.offers.flatMap(({ offerId }) => state.offers.get(offerId) ?? []);
    case "FrameworkDisconnected":
    case "FrameworkRemoved": {
      const offerIds = state.frameworks.get(event.frameworkId)?.offers.keys() ?? [];
      return [...offerIds].flatMap((offerId) => state.offers.get(offerId) ?? []);
    }
    case "LeaderElected":
      return [...state.offers.values()];
    default:
      return [];
  }
}

/** Returns the duration of the most recent filter at `now`, or of the first filter if there is none yet. */
export function refuseMsAt(filters: readonly RecordedFilter[], now: Millis): number {
  return (filters[countUntil(filters, now) - 1] ?? filters[0])?.refuseMs ?? REFUSE_MS_DEFAULT;
}

/** When the recorded framework next declined an offer. */
export function nextResponseAt({ declines }: OfferBehavior, now: Millis): number {
  return declines[countUntil(declines, now)]?.at ?? Number.MAX_SAFE_INTEGER;
}

function countUntil(filters: readonly RecordedFilter[], now: Millis): number {
  let low = 0;
  let high = filters.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    const at = filters[middle]?.at ?? now;
    if (at <= now) low = middle + 1;
    else high = middle;
  }
  return low;
}
