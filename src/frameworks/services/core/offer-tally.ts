// Offer statistics for the launch queue: why offers did not match a run spec.
import type { PathId } from "../definitions/types.ts";
import type { OfferStatistics, Rejections, RejectReason, UnusedOffer } from "../model.ts";
import { UNUSED_OFFERS_MAX } from "./limits.ts";

/** In Marathon's order. An offer that is rejected for one reason is not checked for the later ones. */
export const REASONS: readonly RejectReason[] = [
  "UnfulfilledRole",
  "UnfulfilledConstraint",
  "NoCorrespondingReservationFound",
  "AgentMaintenance",
  "InsufficientCpus",
  "InsufficientMemory",
  "InsufficientDisk",
  "InsufficientGpus",
  "InsufficientPorts",
  "DeclinedScarceResources",
];

/** Offer statistics of all run specs. */
export class OfferTallies {
  private readonly tallies = new Map<PathId, OfferTally>();
  private shown: ReadonlyMap<PathId, OfferStatistics> | undefined;

  /** Returns the run spec's tally for updating, and invalidates the cached statistics. */
  of(id: PathId): OfferTally {
    this.shown = undefined;
    const known = this.tallies.get(id);
    if (known !== undefined) return known;
    const tally = new OfferTally();
    this.tallies.set(id, tally);
    return tally;
  }

  delete(id: PathId): void {
    if (this.tallies.delete(id)) this.shown = undefined;
  }

  /** Call on REVIVE: resets the `lastOffers` statistics of these run specs. */
  newRound(ids: Iterable<PathId>): void {
    for (const id of ids) this.tallies.get(id)?.newRound();
    this.shown = undefined;
  }

  statistics(): ReadonlyMap<PathId, OfferStatistics> {
    this.shown ??= new Map([...this.tallies].map(([id, tally]) => [id, tally.statistics()]));
    return this.shown;
  }
}

/** Number of offers by outcome: a reject reason, or `used`. */
type Ends = Map<RejectReason | "used", number>;

class OfferTally {
  private processed = 0;
  private unused = 0;
  private lastUsedAt: number | undefined;
  private lastUnusedAt: number | undefined;
  private round: Ends = new Map();
  private sinceLaunch: Ends = new Map();
  /** By agent, oldest first. */
  private readonly unusedOffers = new Map<string, UnusedOffer>();
  private shown: OfferStatistics | undefined;

  used(nowMs: number): void {
    this.processed++;
    this.lastUsedAt = nowMs;
    this.sinceLaunch = new Map([["used", 1]]);
    this.round = new Map();
    this.unusedOffers.clear();
    this.shown = undefined;
  }

  refused(refusal: UnusedOffer): void {
    const { offer, reason, at } = refusal;
    this.processed++;
    this.unused++;
    this.lastUnusedAt = at;
    this.unusedOffers.delete(offer.agent_id.value);
    this.unusedOffers.set(offer.agent_id.value, refusal);
    const [oldest] = this.unusedOffers.keys();
    if (oldest !== undefined && this.unusedOffers.size > UNUSED_OFFERS_MAX) this.unusedOffers.delete(oldest);
    for (const ends of [this.round, this.sinceLaunch]) ends.set(reason, (ends.get(reason) ?? 0) + 1);
    this.shown = undefined;
  }

  newRound(): void {
    this.round = new Map();
    this.shown = undefined;
  }

  statistics(): OfferStatistics {
    this.shown ??= {
      processed: this.processed,
      unused: this.unused,
      ...(this.lastUsedAt === undefined ? {} : { lastUsedAt: this.lastUsedAt }),
      ...(this.lastUnusedAt === undefined ? {} : { lastUnusedAt: this.lastUnusedAt }),
      lastOffers: funnel(this.round),
      sinceLaunch: funnel(this.sinceLaunch),
      unusedOffers: [...this.unusedOffers.values()],
    };
    return this.shown;
  }
}

function funnel(ends: Ends): ReadonlyMap<RejectReason, Rejections> {
  let processed = [...ends.values()].reduce((sum, each) => sum + each, 0);
  const rows = new Map<RejectReason, Rejections>();
  for (const reason of REASONS) {
    const declined = ends.get(reason) ?? 0;
    rows.set(reason, { processed, declined });
    processed -= declined;
  }
  return rows;
}
