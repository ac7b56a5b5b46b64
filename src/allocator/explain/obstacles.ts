// Lists the reasons why a client is not offered an agent. Each check assumes that the earlier obstacles are removed, so
// the list is exact: the client gets an offer when the sorter reaches it if and only if the list is empty.
import type { AgentId, Millis } from "../../kernel/ids.ts";
import type { TraitsCache } from "../../placement/resources/metadata.ts";
import {
  contains,
  type Resource,
  type Resources,
  sum,
  unreserved,
  without,
} from "../../placement/resources/resources.ts";
import { findMissingCapability } from "../capabilities.ts";
import type { MinAllocatable } from "../constraints/requirements.ts";
import { meetsMinimum, type RequirementsChecker, shortfallOf } from "../constraints/requirements-checker.ts";
import { offerable } from "../filters/blocking.ts";
import { clientOf, frameworkOf } from "../lookups.ts";
import type { AgentEntry, AllocatorState, ClientNumber, OfferFilter } from "../model.ts";
import type { QuotaBound, QuotaHeadroom } from "../quota/headroom.ts";
import { isOnlySharedInUse } from "../resources/shared.ts";
import type { Obstacles, OfferObstacle } from "./cycle-observer.ts";

/** The inputs of a cycle's decisions. */
export interface ObstacleContext {
  readonly s: AllocatorState;
  readonly now: Millis;
  readonly checker: RequirementsChecker;
  readonly traits: TraitsCache;
  /** Null if no role has a quota. */
  readonly headroom: QuotaHeadroom | null;
  /** The agent's resources that are held for preemptions. */
  readonly held: Resources;
}

export function obstaclesTo(
  context: ObstacleContext,
  agentId: AgentId,
  clientNumber: ClientNumber,
): Obstacles {
  const { s, now, checker, traits, headroom, held } = context;
  const agent = s.agents.get(agentId);
  if (agent === undefined) return { rejections: [], heldBack: [] };
  const { role, frameworkId } = clientOf(s, clientNumber);
  const framework = frameworkOf(s, frameworkId);
  const rejections: OfferObstacle[] = [...missingCapabilities(framework, agent, checker.regionOf(agentId))];
  const unheld = without(agent.free, held);
  const minimum = checker.minimumOf(clientNumber);
  const isHeld =
    held.length > 0 && agent.free.length > 0 && (unheld.length === 0 || !meetsMinimum(unheld, minimum));
  if (isHeld) rejections.push({ kind: "held" });
  const isFull = agent.free.length === 0 || isHeld;
  // For a fully allocated agent, report the obstacles that would apply if it were idle.
  const free = isFull ? agent.total : unheld;

  const offerableResources = offerable(free, role, framework.takes, traits);
  const merged = unreserved(free);
  const hasOfferable =
    offerableResources.length > 0 && (isFull || !isOnlySharedInUse(agent, offerableResources));
  const isUsable =
    hasOfferable && (meetsMinimum(offerableResources, minimum) || !meetsMinimum(merged, minimum));
  if (!isUsable)
    rejections.push({
      kind: "not-for-it",
      free: free.filter((item) => !offerableResources.includes(item) || !hasOfferable),
    });
  const eligible = isUsable ? offerableResources : merged;

  const unmet = checker.findUnmet(clientNumber, agentId, eligible);
  if (unmet?.kind === "constraint") rejections.push(unmet);
  if (!meetsMinimum(eligible, minimum))
    rejections.push({ kind: "minimum", minimum, lacks: minimum.map((set) => shortfallOf(eligible, set)) });

  const allowed =
    headroom === null || isFull || !isUsable ? eligible : headroom.shrinkToQuota(role, eligible, agent);
  const isBlockedByQuota =
    allowed.length === 0 || (meetsMinimum(eligible, minimum) && !meetsMinimum(allowed, minimum));
  const bounds = allowed === eligible ? [] : (headroom?.bounds(role, eligible, agent) ?? []);
  const deciding = isBlockedByQuota ? decisiveBounds(bounds, eligible, allowed, minimum) : [];
  if (isBlockedByQuota) rejections.push({ kind: "quota", bounds: deciding });

  const offer = isBlockedByQuota ? withoutBounds(deciding, eligible, allowed) : allowed;
  const filter = latestCoveringFilter(agent.filters.get(clientNumber) ?? [], offer, now);
  if (filter !== null) rejections.push({ kind: "filter", filter });
  return { rejections, heldBack: isBlockedByQuota ? [] : bounds };
}

function* missingCapabilities(
  { gpu, regionAware }: { readonly gpu: boolean; readonly regionAware: boolean },
  agent: AgentEntry,
  region: string | null,
): Generator<OfferObstacle> {
  for (const access of [
    { gpu, regionAware: true },
    { gpu: true, regionAware },
  ]) {
    const rejection = findMissingCapability(access, agent, region);
    if (rejection !== null) yield rejection;
  }
}

/** Returns the quota bounds that keep the offer below the minimums that it would otherwise meet. */
function decisiveBounds(
  bounds: readonly QuotaBound[],
  eligible: Resources,
  allowed: Resources,
  minimum: MinAllocatable,
): readonly QuotaBound[] {
  const sets = minimum.filter((set) => meetsMinimum(eligible, [set]));
  const names = new Set(sets.flatMap((set) => Object.keys(shortfallOf(allowed, set))));
  return names.size === 0 ? bounds : bounds.filter(({ name }) => names.has(name));
}

/** Returns the resources that would be allowed without these bounds. */
function withoutBounds(bounds: readonly QuotaBound[], eligible: Resources, allowed: Resources): Resources {
  const names = new Set(bounds.map(({ name }) => name));
  const isUnbound = ({ name, value }: Resource) => value.kind !== "scalar" || names.has(name);
  return sum([eligible.filter(isUnbound), allowed.filter((item) => !isUnbound(item))]);
}

/** Returns the covering filter that expires last. */
function latestCoveringFilter(
  filters: readonly OfferFilter[],
  offer: Resources,
  now: Millis,
): OfferFilter | null {
  const covering = filters.filter(({ until, resources }) => until > now && contains(resources, offer));
  return covering.reduce<OfferFilter | null>(
    (last, item) => (last === null || item.until > last.until ? item : last),
    null,
  );
}
