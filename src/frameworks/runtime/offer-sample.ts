// Decides when a few offers are enough for a role. A workload is spread as with all offers if each zone offers as many
// agents as the workload has replicas (see `shortlistOf`). A larger one can name the agents instead.
import type { Offer } from "../../contract/types.ts";
import { maxOf, minOf } from "../../kernel/lists.ts";
import type { Needs } from "../../placement/needs.ts";
import { scalarOf } from "../../placement/resources/resources.ts";
import { usesRevocable } from "../../placement/resources/revocable.ts";
import type { OfferSample } from "../sdk/pure.ts";
import { SAMPLE_OFFERS_MAX, SAMPLE_OFFERS_MIN, SAMPLED_WORKLOADS_MAX } from "./limits.ts";

export interface ClusterSize {
  readonly zones: number;
  readonly agents: number;
}

export interface SampledWork {
  readonly needs: Needs;
  readonly replicas: number;
}

/**
 * Returns undefined if the role needs the offers of all agents, or if a sample would not be much smaller.
 * @param waiting has undefined for work that needs particular agents, such as those of its volumes
 * @param choose returns the agents that the work would take from all offers, if it can tell
 */
export function sampleOf(
  role: string,
  { zones, agents }: ClusterSize,
  waiting: Iterable<SampledWork | undefined>,
  choose?: () => readonly string[] | undefined,
): OfferSample | undefined {
  if (agents <= SAMPLE_OFFERS_MIN) return undefined;
  const all: SampledWork[] = [];
  for (const work of waiting) {
    if (work === undefined || !takesAnyAgent(work.needs) || all.length === SAMPLED_WORKLOADS_MAX)
      return undefined;
    all.push(work);
  }
  const agentsPerZone = maxOf([
    Math.floor(SAMPLE_OFFERS_MIN / zones),
    ...all.map(({ replicas }) => replicas),
  ]);
  if (all.length === 0) return undefined;
  const least = (name: string) => minOf(all.map(({ needs }) => scalarOf(needs.resources, name))) / 1_000;
  const sample = { role, agentsPerZone, cpus: least("cpus"), mem: least("mem") };
  const agentIds = zones * agentsPerZone > SAMPLE_OFFERS_MIN ? choose?.() : undefined;
  if (agentIds !== undefined) return { ...sample, agentIds };
  return zones * agentsPerZone < Math.min(agents, SAMPLE_OFFERS_MAX) ? sample : undefined;
}

function takesAnyAgent(needs: Needs): boolean {
  const { agentId, agentIds, gang, resources } = needs;
  return (
    (agentId ?? agentIds ?? gang) === undefined && scalarOf(resources, "gpus") === 0 && !usesRevocable(needs)
  );
}

/** What offers have shown of the cluster's size, up to the size that matters for a sample. */
export class OfferedAgents {
  readonly #ids = new Set<string>();
  readonly #zones = new Set<string>();

  get size(): ClusterSize {
    return { zones: this.#zones.size, agents: this.#ids.size };
  }

  add(offer: Offer): void {
    if (this.#ids.size < SAMPLE_OFFERS_MAX) this.#ids.add(offer.agent_id.value);
    if (this.#zones.size < SAMPLE_OFFERS_MAX) this.#zones.add(offer.domain?.fault_domain?.zone.name ?? "");
  }
}
