// Decides when a few offers are enough for a role. The sample describes the waiting tasks, and the master offers the best agents
// for them.
import { maxOf, minOf } from "../../kernel/lists.ts";
import type { Demand, OfferSample } from "../sdk/pure.ts";
import { SAMPLE_OFFERS_MAX, SAMPLE_OFFERS_MIN, SAMPLED_WORKLOADS_MAX } from "./limits.ts";

/**
 * Returns undefined if the role needs the offers of all agents.
 * @param waiting has undefined for work that needs particular agents, such as those of its volumes
 */
export function sampleOf(role: string, waiting: Iterable<Demand | undefined>): OfferSample | undefined {
  const demands: Demand[] = [];
  let tasks = 0;
  for (const demand of waiting) {
    tasks += demand?.count ?? 1;
    if (demand === undefined || !takesAnyAgent(demand)) return undefined;
    if (demands.push(demand) > SAMPLED_WORKLOADS_MAX || tasks > SAMPLE_OFFERS_MAX) return undefined;
  }
  if (tasks === 0) return undefined;
  // An agent counts only if it has room for the smallest task.
  const least = (name: string) => minOf(demands.map(({ resources }) => resources[name] ?? 0));
  const sizes = demands.map(({ count = 1, replicas }) => count + (replicas?.agentIds.length ?? 0));
  return {
    role,
    agentsPerZone: maxOf(sizes, SAMPLE_OFFERS_MIN),
    cpus: least("cpus"),
    mem: least("mem"),
    demands,
  };
}

function takesAnyAgent({ agentId, agentIds, gang, revocable, namedVolumes = [] }: Demand): boolean {
  return (agentId ?? agentIds) === undefined && !gang && !revocable && namedVolumes.length === 0;
}
