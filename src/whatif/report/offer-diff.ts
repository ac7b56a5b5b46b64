// Compares the offers of two runs. The runs are identical until the first difference and mostly diverge after it, so
// the first differences are the most informative.
import type { AgentId, FrameworkId, RoleName } from "../../kernel/ids.ts";
import { DIFFERENCES_LISTED_MAX } from "../limits.ts";
import type { OfferRecord } from "./stats.ts";

export interface OfferHolder {
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
}

/** The frameworks that received an offer from one agent at one time, in each run. */
export interface OfferDifference {
  readonly at: number;
  readonly agentId: AgentId;
  readonly hostname: string;
  readonly before: readonly OfferHolder[];
  readonly after: readonly OfferHolder[];
}

export interface OfferDifferences {
  /**
   * The number of (time, agent) pairs with an offer in either run. `differing` counts those whose recipients differ.
   */
  readonly moments: number;
  readonly differing: number;
  /** The first DIFFERENCES_LISTED_MAX differences. */
  readonly first: readonly OfferDifference[];
}

interface OfferSlot extends OfferDifference {
  readonly before: OfferHolder[];
  readonly after: OfferHolder[];
}

export function diffOffers(before: readonly OfferRecord[], after: readonly OfferRecord[]): OfferDifferences {
  const slots = new Map<string, OfferSlot>();
  for (const offer of before) slotFor(slots, offer).before.push(holderOf(offer));
  for (const offer of after) slotFor(slots, offer).after.push(holderOf(offer));
  const differing = [...slots.values()]
    .filter((slot) => !hasSameRecipients(slot))
    .sort((a, b) => a.at - b.at);
  return {
    moments: slots.size,
    differing: differing.length,
    first: differing.slice(0, DIFFERENCES_LISTED_MAX),
  };
}

function slotFor(slots: Map<string, OfferSlot>, { at, agentId, hostname }: OfferRecord): OfferSlot {
  return slots.getOrInsert(`${at} ${agentId}`, { at, agentId, hostname, before: [], after: [] });
}

function holderOf({ frameworkId, role }: OfferRecord): OfferHolder {
  return { frameworkId, role };
}

function hasSameRecipients({ before, after }: OfferSlot): boolean {
  return JSON.stringify(before) === JSON.stringify(after);
}
