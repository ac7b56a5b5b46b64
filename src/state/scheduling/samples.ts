// Limits the offers after a REVIVE that asks for a *sample* of the agents, so that a small start does not log an offer of
// every agent. A framework that needs more sends another REVIVE. Only the leader knows the samples.
import { type Allocation, type OfferSampler, type Resources, scalarOf } from "../../allocator/index.ts";
import type { AgentId, FrameworkId, Millis, RoleName } from "../../kernel/ids.ts";
import { zoneOf } from "../../placement/rank.ts";
import { findMaintenance } from "../machines.ts";
import type { ClusterState } from "../model.ts";
import { setPair } from "../pairs.ts";
import { EMPTY_SAMPLE_MS, SAMPLE_AGENT_IDS_MAX, SAMPLE_MS, SAMPLES_MAX } from "./limits.ts";

/** Asks for the first `agentsPerZone` agents of each zone that can offer these resources. */
export interface SampleRequest {
  readonly role: RoleName;
  readonly agentsPerZone: number;
  readonly cpus: number;
  /** In megabytes. */
  readonly mem: number;
  /** If set, no other agent is offered. */
  readonly agentIds?: readonly string[];
}

interface Sample extends SampleRequest {
  readonly named: ReadonlySet<string> | undefined;
  readonly startedAt: Millis;
  /** By zone, and by what makes an agent a last resort: GPUs, or a maintenance window. */
  readonly agents: Map<string, Map<AgentId, true>>;
  readonly frameworkId: FrameworkId;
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
      const isTooLarge = (request?.agentIds?.length ?? 0) > SAMPLE_AGENT_IDS_MAX;
      if (request === undefined || isTooLarge || this.#samples.size >= SAMPLES_MAX)
        this.#samples.delete(`${id} ${role}`);
      else {
        const named = request.agentIds && new Set(request.agentIds);
        this.#samples.set(`${id} ${role}`, {
          ...request,
          frameworkId: id,
          named,
          startedAt: now,
          agents: new Map(),
        });
      }
    }
  }

  /** Returns the options to add to one slice of an allocation cycle. */
  options(state: ClusterState, now: Millis): { readonly sampler?: OfferSampler } {
    for (const [key, sample] of this.#samples) if (hasEnded(state, sample, now)) this.#samples.delete(key);
    if (this.#samples.size === 0) return {};
    const live = [...this.#samples.values()].flatMap((sample) => {
      const client = state.allocator.frameworks.get(sample.frameworkId)?.clients.get(sample.role);
      return client !== undefined && state.allocator.clients.get(client)?.live ? { sample, client } : [];
    });
    const sampleOf = ({ frameworkId, role }: Allocation) => this.#samples.get(`${frameworkId} ${role}`);
    return {
      sampler: {
        skips: (offer) => {
          const sample = sampleOf(offer);
          return (
            sample !== undefined &&
            !(isEnough(offer.resources, sample) && admits(state, sample, offer.agentId))
          );
        },
        onOffer: (offer) => {
          const sample = sampleOf(offer);
          if (sample !== undefined)
            setPair(sample.agents, groupOf(state, offer.agentId), offer.agentId, true);
        },
        satisfiedOn: (agentId) =>
          live.filter(({ sample }) => !admits(state, sample, agentId)).map(({ client }) => client),
      },
    };
  }
}

/** In a busy cluster, all room may be in other offers for a while. Offering every agent would then add to the load. */
function hasEnded({ offers, allocator }: ClusterState, sample: Sample, now: Millis): boolean {
  if (now - sample.startedAt >= SAMPLE_MS) return true;
  if (sample.agents.size > 0 || now - sample.startedAt < EMPTY_SAMPLE_MS) return false;
  const counts = (agentId: AgentId, room: Resources) =>
    sample.named?.has(agentId) !== false && isEnough(room, sample);
  for (const { agentId, resources } of offers.values()) if (counts(agentId, resources)) return false;
  for (const [agentId, { active, free }] of allocator.agents)
    if (active && counts(agentId, free)) return false;
  return true;
}

function isEnough(resources: Resources, { cpus, mem }: Sample): boolean {
  return (
    scalarOf(resources, "cpus") >= Math.round(1_000 * cpus) &&
    scalarOf(resources, "mem") >= Math.round(1_000 * mem)
  );
}

function admits(state: ClusterState, sample: Sample, agentId: AgentId): boolean {
  if (sample.named?.has(agentId) === false) return false;
  const agents = sample.agents.get(groupOf(state, agentId));
  return (agents?.size ?? 0) < sample.agentsPerZone || agents?.has(agentId) === true;
}

function groupOf(state: ClusterState, agentId: AgentId): string {
  const spec = state.agents.get(agentId)?.spec;
  const { region = null, zone = null } = spec?.facts ?? {};
  const hasWindow = spec !== undefined && findMaintenance(state, spec) !== undefined;
  return `${state.allocator.agents.get(agentId)?.gpu} ${hasWindow} ${zoneOf({ agentId, region, zone })}`;
}
