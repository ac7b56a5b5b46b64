// States the launch queue as demand, for which the master may preempt other tasks.

import { pushAll } from "../../../../kernel/lists.ts";
import { matchRegex } from "../../../../placement/constraints/regex.ts";
import { isOnRootDisk } from "../../../../placement/disks.ts";
import { checkAgent } from "../../../../placement/feasible.ts";
import type { Peers } from "../../../../placement/peers.ts";
import { siteOf } from "../../../sdk/placement/site.ts";
import { DEMANDS_MAX, type Demand } from "../../../sdk/pure.ts";
import { namespaceOf } from "../../../shared/definitions/namespaces.ts";
import type { RunSpec } from "../../model.ts";
import { describeInstance, needsOfSpec, withPeers } from "../../placement/demand.ts";
import { type Core, instancesOf } from "../core.ts";
import { isDelayed } from "../instances/delays.ts";
import { hasVolumes, isIdle } from "../instances/instances.ts";
import { peersOf } from "../instances/peers.ts";
import { STATED_REPLICAS_MAX } from "../limits.ts";
import { inLaunchOrder } from "../offers/launch-order.ts";
import { freeWritersOf } from "../offers/volume-offers.ts";
import { configVersionOf, instanceCountOf, isOnEveryAgent } from "../run-spec.ts";
import { settingsOf } from "../settings/settings.ts";
import { agentsOfOtherMembers, narrowsOtherMembers } from "../spread/members.ts";
import { sourcesToAvoid } from "../spread/moves.ts";
import { replicaAgentsOf } from "../spread/replicas.ts";
import { protectedCountOf } from "./budgets.ts";
import { vacantAgentsOf } from "./restarts.ts";

/**
 * Skips the rest of a namespace that could fill the statement alone. The SDK may leave out demand with named volumes, so
 * that does not count.
 */
export function demandOf(core: Core): readonly Demand[] {
  const demands: Demand[] = [];
  const counts = new Map<string | undefined, number>();
  const narrowing = new Set<string>();
  const countOf = (id: string): number => counts.get(namespaceOf(id, core.namespaces)) ?? 0;
  for (const [spec, queued] of inLaunchOrder(core, (id) => countOf(id) >= DEMANDS_MAX)) {
    const { id } = spec.definition;
    if (narrowsOtherMembers(spec, queued[0])) {
      if (narrowing.has(id)) continue;
      narrowing.add(id);
    }
    // An instance that returns to its persistent volumes has its resources reserved there.
    const waiting = queued.filter((each) => !hasVolumes(each)).length;
    const own = demandOfSpec(core, spec, Math.min(waiting, freeWritersOf(core, spec)));
    const taken = agentsOfOtherMembers(core, spec, queued[0]);
    pushAll(demands, taken === undefined ? own : own.map((each) => apartFrom(each, taken)));
    if (settingsOf(spec).namedVolumes.length === 0)
      counts.set(namespaceOf(id, core.namespaces), countOf(id) + own.length);
  }
  for (const spec of core.everyAgentSpecs.values()) {
    const agentIds = isDelayed(core, spec) ? [] : vacantAgentsOf(core, spec);
    for (const demand of demandOfSpec(core, spec, agentIds.length))
      demands.push({ ...demand, agentIds, onePerAgent: true });
  }
  return demands;
}

function apartFrom({ excludedAgentIds = [], ...demand }: Demand, agentIds: readonly string[]): Demand {
  return { ...demand, onePerAgent: true, excludedAgentIds: [...new Set([...excludedAgentIds, ...agentIds])] };
}

/** Instances up to the healthy minimum and those above it are separate demands, because only the latter can borrow. */
function demandOfSpec(core: Core, spec: RunSpec, queued: number): readonly Demand[] {
  // Preemption cannot free a MOUNT or PATH disk.
  if (queued === 0 || settingsOf(spec).persistentVolumes.some(({ info }) => !isOnRootDisk(info, matchRegex)))
    return [];
  const { count = queued, ...demand } = describeQueued(core, spec, queued, STATED_REPLICAS_MAX);
  const belowMinimum = Math.min(count, shortfallOf(core, spec));
  return [
    { ...demand, count: belowMinimum },
    { ...demand, count: count - belowMinimum, preemptible: true },
  ].filter((each) => each.count > 0);
}

/** Its count is lower than `queued` if the rules about peers allow only so many of the instances on these agents. */
export function describeQueued(
  core: Core,
  spec: RunSpec,
  queued: number,
  replicasMax = Number.POSITIVE_INFINITY,
): Demand {
  const peers = peersOf(core, spec);
  const { excludedAgentIds = [], ...described } = withPeers(describeInstance(spec, core.homeRegion), peers);
  const isSpread = !isOnEveryAgent(spec) && instanceCountOf(spec) > 1;
  const group = `${spec.definition.id} ${configVersionOf(spec)}`;
  return {
    count: queued,
    ...described,
    excludedAgentIds: [...excludedAgentIds, ...unsuitableAgents(core, spec, peers)],
    ...(isSpread && { replicas: { group, agentIds: replicaAgentsOf(core, spec, replicasMax) } }),
  };
}

/** How many further instances would be protected from preemption. */
function shortfallOf(core: Core, { definition: { id } }: RunSpec): number {
  const protectedCount = protectedCountOf(core, id);
  if (protectedCount === undefined) return Number.POSITIVE_INFINITY;
  const launched = instancesOf(core, id).filter((each) => !isIdle(each) && each.condition !== "Killing");
  return Math.max(0, protectedCount - launched.length);
}

/** Includes what offers have revealed, because a master before log format 13 knows only a part of the needs. */
function unsuitableAgents(core: Core, spec: RunSpec, peers: Peers): readonly string[] {
  const needs = needsOfSpec(spec, core.homeRegion);
  const context = { wallMs: core.wallMs, matches: matchRegex };
  const refused = core.offerTallies
    .unusedOffersOf(spec.definition.id)
    .flatMap(({ offer, reason }) =>
      reason === "UnfulfilledConstraint" || reason === "AgentMaintenance" ? siteOf(offer) : [],
    )
    .filter((site) => (checkAgent(needs, site, context) ?? peers.check(site)) !== null);
  return [...sourcesToAvoid(core, spec), ...refused.map(({ agentId }) => agentId)];
}
