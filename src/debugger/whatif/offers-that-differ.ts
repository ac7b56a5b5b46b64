// Compares the offers of two runs. The runs are identical until the first difference and mostly diverge after it, so
// the first differences are the most informative.
import type { AgentId, FrameworkId, RoleName } from "../../kernel/ids.ts";
import type { OfferNote } from "./figures.ts";
import { DIFFERENCES_LISTED_MAX } from "./limits.ts";

export interface OfferHolder {
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
}

/** The frameworks that received an offer from one agent at one time, in each run. */
export interface OfferDifference {
  readonly at: number;
  readonly agentId: AgentId;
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

interface Moment {
  readonly at: number;
  readonly agentId: AgentId;
  readonly before: OfferHolder[];
  readonly after: OfferHolder[];
}

export function offersThatDiffer(
  before: readonly OfferNote[],
  after: readonly OfferNote[],
): OfferDifferences {
  const moments = new Map<string, Moment>();
  for (const note of before) momentOf(moments, note).before.push(holderOf(note));
  for (const note of after) momentOf(moments, note).after.push(holderOf(note));
  const differing = [...moments.values()].filter((each) => !isAlike(each)).sort((a, b) => a.at - b.at);
  return {
    moments: moments.size,
    differing: differing.length,
    first: differing.slice(0, DIFFERENCES_LISTED_MAX),
  };
}

function momentOf(moments: Map<string, Moment>, { at, agentId }: OfferNote): Moment {
  const key = `${at} ${agentId}`;
  const known = moments.get(key) ?? { at, agentId, before: [], after: [] };
  moments.set(key, known);
  return known;
}

function holderOf({ frameworkId, role }: OfferNote): OfferHolder {
  return { frameworkId, role };
}

function isAlike({ before, after }: Moment): boolean {
  return JSON.stringify(before) === JSON.stringify(after);
}
