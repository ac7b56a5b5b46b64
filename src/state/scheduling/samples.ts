// Limits the offers after a REVIVE that asks for a *sample* of the agents, so that a small start does not log an offer of
// every agent. A framework that needs more sends another REVIVE. Only the leader knows the samples.

import {
  type Allocation,
  add,
  ConstraintCache,
  type OfferSampler,
  type Resources,
  scalarOf,
  without,
} from "../../allocator/index.ts";
import { type AgentId, asId, type FrameworkId, type Millis, type RoleName } from "../../kernel/ids.ts";
import { WORK_PER_CYCLE_MAX } from "../../placement/constraints/limits.ts";
import { zoneOf } from "../../placement/rank.ts";
import { findMaintenance } from "../machines.ts";
import type { ClusterState } from "../model.ts";
import { setPair } from "../pairs.ts";
import { EMPTY_SAMPLE_MS, SAMPLE_AGENT_IDS_MAX, SAMPLE_MS, SAMPLES_MAX } from "./limits.ts";
import type { SampleRequest, Samples } from "./sample-model.ts";
import type { AgentIndex } from "./shares/agent-index.ts";
import { SampleSearch } from "./victims/sample-search.ts";

interface Sample extends SampleRequest {
  named: ReadonlySet<string> | undefined;
  /** When the master last chose `named`. */
  rankedAt?: Millis;
  /** See `BestAgents`. */
  parts?: ReadonlyMap<AgentId, Resources> | undefined;
  readonly startedAt: Millis;
  /** By zone, and by what makes an agent a last resort: GPUs, or a maintenance window. */
  readonly agents: Map<string, Map<AgentId, true>>;
  readonly offeredAt: Map<AgentId, Millis>;
  readonly frameworkId: FrameworkId;
}

export class OfferSamples implements Samples {
  /** By framework and role. */
  readonly #samples = new Map<string, Sample>();
  readonly #constraints = new ConstraintCache({ workMax: WORK_PER_CYCLE_MAX });
  readonly #index: () => AgentIndex | undefined;

  /** @param index returns that of the leader's passes */
  constructor(index: () => AgentIndex | undefined = () => undefined) {
    this.#index = index;
  }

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
          offeredAt: new Map(),
        });
      }
    }
  }

  /** Returns the options to add to one slice of an allocation cycle. */
  options(state: ClusterState, now: Millis): { readonly sampler?: OfferSampler } {
    this.#rank(state, now);
    for (const [key, sample] of this.#samples) if (hasEnded(state, sample, now)) this.#samples.delete(key);
    if (this.#samples.size === 0) return {};
    const live = [...this.#samples.values()].flatMap((sample) => {
      const client = liveClientOf(state, sample);
      return client === undefined ? [] : { sample, client };
    });
    // A cycle asks about every agent, and most are in no sample.
    const clients = live.map(({ client }) => client);
    const areNamed = live.every(({ sample }) => sample.named !== undefined);
    const named = areNamed ? new Set(live.flatMap(({ sample }) => [...(sample.named ?? [])])) : undefined;
    const sampleOf = ({ frameworkId, role }: Allocation) => this.#samples.get(`${frameworkId} ${role}`);
    return {
      sampler: {
        cut: (offer) => {
          const part = sampleOf(offer)?.parts?.get(offer.agentId);
          if (part === undefined) return offer.resources;
          const ranges = offer.resources.filter(({ value }) => value.kind !== "scalar");
          return add(without(part, without(part, offer.resources)), ranges);
        },
        skips: (offer) => {
          const sample = sampleOf(offer);
          return (
            sample !== undefined &&
            !(isEnough(offer.resources, sample) && admits(state, sample, offer.agentId, now))
          );
        },
        onOffer: (offer) => {
          const sample = sampleOf(offer);
          if (sample === undefined) return;
          setPair(sample.agents, groupOf(state, offer.agentId), offer.agentId, true);
          sample.offeredAt.set(offer.agentId, now);
        },
        satisfiedOn: (agentId) =>
          named?.has(agentId) === false
            ? clients
            : live.filter(({ sample }) => !admits(state, sample, agentId, now)).map(({ client }) => client),
      },
    };
  }

  /** Names the agents of each new sample, and further ones if those have gone to other frameworks. */
  #rank(state: ClusterState, now: Millis): void {
    let search: SampleSearch | undefined;
    for (const [key, sample] of this.#samples) {
      const { demands, rankedAt = Number.NEGATIVE_INFINITY, named = [] } = sample;
      if (demands === undefined || sample.agents.size > 0 || now - rankedAt < EMPTY_SAMPLE_MS) continue;
      // Its tasks may have started from grants. They must not count against the other samples.
      if (liveClientOf(state, sample) === undefined) continue;
      search ??= new SampleSearch(state, this.#constraints, now, this.#index());
      const best = search.bestAgents(sample.frameworkId, demands, named);
      sample.rankedAt = now;
      if (best === "none") this.#samples.delete(key);
      else if (best !== "no-quota")
        Object.assign(sample, { named: new Set([...named, ...best.agentIds]), parts: best.parts });
    }
  }
}

/** Undefined if the role is suppressed. */
function liveClientOf({ allocator }: ClusterState, { frameworkId, role }: Sample) {
  const client = allocator.frameworks.get(frameworkId)?.clients.get(role);
  return client !== undefined && allocator.clients.get(client)?.live ? client : undefined;
}

/** In a busy cluster, all room may be in other offers for a while. Offering every agent would then add to the load. */
function hasEnded({ offers, allocator }: ClusterState, sample: Sample, now: Millis): boolean {
  if (now - sample.startedAt >= SAMPLE_MS) return true;
  if (sample.agents.size > 0 || now - sample.startedAt < EMPTY_SAMPLE_MS) return false;
  const counts = (agentId: AgentId, room: Resources) =>
    sample.named?.has(agentId) !== false && isEnough(room, sample);
  for (const { agentId, resources } of offers.values()) if (counts(agentId, resources)) return false;
  for (const id of sample.named ?? allocator.agents.keys()) {
    const agent = allocator.agents.get(asId(id));
    if (agent?.active === true && isEnough(agent.free, sample)) return false;
  }
  return true;
}

function isEnough(resources: Resources, { cpus, mem }: Sample): boolean {
  return (
    scalarOf(resources, "cpus") >= Math.round(1_000 * cpus) &&
    scalarOf(resources, "mem") >= Math.round(1_000 * mem)
  );
}

function admits(state: ClusterState, sample: Sample, agentId: AgentId, now: Millis): boolean {
  if (sample.named?.has(agentId) === false) return false;
  // The rest of a used offer would reach work for which the agent was not chosen.
  const offeredAt = sample.offeredAt.get(agentId);
  if (sample.named !== undefined && sample.demands !== undefined)
    return (
      offeredAt === undefined || now - offeredAt >= EMPTY_SAMPLE_MS || (offeredAt === now && !sample.parts)
    );
  const agents = sample.agents.get(groupOf(state, agentId));
  return (agents?.size ?? 0) < sample.agentsPerZone || agents?.has(agentId) === true;
}

function groupOf(state: ClusterState, agentId: AgentId): string {
  const spec = state.agents.get(agentId)?.spec;
  const { region = null, zone = null } = spec?.facts ?? {};
  const hasWindow = spec !== undefined && findMaintenance(state, spec) !== undefined;
  return `${state.allocator.agents.get(agentId)?.gpu} ${hasWindow} ${zoneOf({ agentId, region, zone })}`;
}
