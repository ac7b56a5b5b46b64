// Limits the offers after a REVIVE that asks for a *sample* of the agents, so that a small start does not log an offer of
// every agent. A framework that needs more sends another REVIVE. Only the leader knows the samples.
import { type Allocation, type OfferSampler, scalarOf } from "../../allocator/index.ts";
import type { AgentId, FrameworkId, Millis, RoleName } from "../../kernel/ids.ts";
import { zoneOf } from "../../placement/rank.ts";
import { findMaintenance } from "../machines.ts";
import type { ClusterState } from "../model.ts";
import { EMPTY_SAMPLE_MS, SAMPLE_MS } from "./limits.ts";

/** Asks for the first `agentsPerZone` agents of each zone that can offer these resources. */
export interface SampleRequest {
  readonly role: RoleName;
  readonly agentsPerZone: number;
  readonly cpus: number;
  /** In megabytes. */
  readonly mem: number;
}

interface Sample extends SampleRequest {
  readonly startedAt: Millis;
  /** By zone, and by what makes an agent a last resort: GPUs, or a maintenance window. */
  readonly agents: Map<string, Set<AgentId>>;
}

export class OfferSamples {
  /** By framework and role. */
  readonly #samples = new Map<string, Sample>();

  /** Ends the samples of the revived roles, and starts the requested ones. */
  onRevive(
    id: FrameworkId,
    roles: readonly RoleName[],
    requests: readonly SampleRequest[],
    now: Millis,
  ): void {
    const byRole = new Map(requests.map((request) => [request.role, request]));
    for (const role of roles) {
      const request = byRole.get(role);
      if (request === undefined) this.#samples.delete(`${id} ${role}`);
      else this.#samples.set(`${id} ${role}`, { ...request, startedAt: now, agents: new Map() });
    }
  }

  /** Returns the options to add to one slice of an allocation cycle. */
  options(state: ClusterState, now: Millis): { readonly sampler?: OfferSampler } {
    for (const [key, { startedAt, agents }] of this.#samples)
      if (now - startedAt >= (agents.size === 0 ? EMPTY_SAMPLE_MS : SAMPLE_MS)) this.#samples.delete(key);
    if (this.#samples.size === 0) return {};
    const sampleOf = ({ frameworkId, role }: Allocation) => this.#samples.get(`${frameworkId} ${role}`);
    return {
      sampler: {
        skips: (offer) => !admits(state, sampleOf(offer), offer),
        onOffer: (offer) => {
          const [sample, group] = [sampleOf(offer), groupOf(state, offer.agentId)];
          sample?.agents.set(group, (sample.agents.get(group) ?? new Set<AgentId>()).add(offer.agentId));
        },
      },
    };
  }
}

function admits(
  state: ClusterState,
  sample: Sample | undefined,
  { agentId, resources }: Allocation,
): boolean {
  if (sample === undefined) return true;
  const lacks = (name: "cpus" | "mem") => scalarOf(resources, name) < Math.round(1_000 * sample[name]);
  if (lacks("cpus") || lacks("mem")) return false;
  const agents = sample.agents.get(groupOf(state, agentId));
  return (agents?.size ?? 0) < sample.agentsPerZone || agents?.has(agentId) === true;
}

function groupOf(state: ClusterState, agentId: AgentId): string {
  const spec = state.agents.get(agentId)?.spec;
  const { region = null, zone = null } = spec?.facts ?? {};
  const hasWindow = spec !== undefined && findMaintenance(state, spec) !== undefined;
  return `${state.allocator.agents.get(agentId)?.gpu} ${hasWindow} ${zoneOf({ agentId, region, zone })}`;
}
