// States an agent's reserve for its free GPUs in offers.

import {
  type AgentEntry,
  ConstraintCache,
  contains,
  type Resources,
  sum,
  without,
} from "../../allocator/index.ts";
import type { AgentId, FrameworkId } from "../../kernel/ids.ts";
import { type GpuReserve, gpusIn, reservePerGpu, withoutGpuReserve } from "../../placement/gpu-reserve.ts";
import { regularScalarOf } from "../../placement/resources/revocable.ts";
import { agentOf, frameworkOf, offersOf } from "../lookups.ts";
import type { ClusterState, Offer } from "../model.ts";
import { DemandFit } from "../scheduling/demand/fit.ts";
import type { Demand } from "../scheduling/model.ts";

/** The demands for which one batch of offers reads all agents. */
const LARGE_DEMANDS_MAX = 16;
const NO_RESERVE: GpuReserve = { perGpu: { cpus: 0, mem: 0 }, rest: { cpus: 0, mem: 0 } };

/** Serves one batch of offers, after they were made. */
export class GpuReserves {
  readonly #state: ClusterState;
  readonly #placements = new Map<Demand, DemandFit>();

  constructor(state: ClusterState) {
    this.#state = state;
  }

  of(offer: Offer): GpuReserve | undefined {
    const agent = this.#state.allocator.agents.get(offer.agentId);
    return agent?.gpu === true ? this.#reserveOf(offer, agent) : undefined;
  }

  /** The CPUs and memory of other offers may be used at any moment, so they do not count toward the reserve. */
  #reserveOf(offer: Offer, agent: AgentEntry): GpuReserve {
    const offers = offersOn(this.#state, offer.agentId);
    const isOwn = ({ frameworkId, role }: Offer) => frameworkId === offer.frameworkId && role === offer.role;
    const gpus = gpusIn(unusedIn(agent, offers));
    if (gpus === 0 || this.#isHeld(offer) || this.#isNeeded(offer, agent)) return NO_RESERVE;
    const own = offer.optimistic === true ? [offer] : offers.filter(isOwn);
    const others = gpus - gpusIn(sum(own.map(({ resources }) => resources)));
    const perGpu = reservePerGpu(agent.total);
    const free = without(agent.free, this.#heldWithoutGpus(offer.agentId));
    const rest = (name: "cpus" | "mem") =>
      others * perGpu[name] - (offer.optimistic === true ? 0 : regularScalarOf(free, name));
    return { perGpu, rest: { cpus: rest("cpus"), mem: rest("mem") } };
  }

  /** What the queue holds for a task without GPUs is no part of the reserve. */
  #heldWithoutGpus(agentId: AgentId): Resources {
    const parts = [...this.#state.preemption.holds.values()].flatMap((hold) =>
      hold.awaitsQuota ? [] : hold.parts,
    );
    return sum(
      parts.flatMap((part) =>
        part.agentId === agentId && gpusIn(part.resources) === 0 ? [part.resources] : [],
      ),
    );
  }

  /**
   * An offer within the framework's holds is exempt from the GPU reserve, because the hold has allowed for
   * it, and tasks may have been killed for the hold. A larger offer is not, or further tasks would take the
   * reserve.
   */
  #isHeld({ frameworkId, role, agentId, resources }: Offer): boolean {
    const own = [...this.#state.preemption.active.values()].filter(
      (each) => each.agentId === agentId && each.frameworkId === frameworkId && each.role === role,
    );
    const held = own.map((each) => each.held).filter((each) => each.length > 0 && gpusIn(each) === 0);
    const isNoLarger = regularScalarOf(resources, "cpus") <= regularScalarOf(sum(held), "cpus");
    return isNoLarger && held.some((each) => contains(resources, each));
  }

  /** Whether the offer fits a waiting task that no agent could run beside its reserve. */
  #isNeeded({ frameworkId, role, agentId, resources }: Offer, agent: AgentEntry): boolean {
    const spare = withoutGpuReserve(agent.total, agent.total);
    const exceeds = (demand: Demand, limit: Resources) =>
      ["cpus", "mem"].some((name) => regularScalarOf(demand.resources, name) > regularScalarOf(limit, name));
    return (this.#state.preemption.statements.get(frameworkId)?.demands ?? []).some((demand) => {
      if (demand.role !== role || gpusIn(demand.resources) > 0) return false;
      if (!exceeds(demand, spare) || exceeds(demand, resources)) return false;
      const placement = this.#placementOf(frameworkId, demand);
      return placement?.allows(agentId, agent) === true && !placement.leavesGpuReserve;
    });
  }

  #placementOf(frameworkId: FrameworkId, demand: Demand): DemandFit | undefined {
    if (!this.#placements.has(demand) && this.#placements.size < LARGE_DEMANDS_MAX)
      this.#placements.set(demand, newPlacement(this.#state, frameworkId, demand));
    return this.#placements.get(demand);
  }
}

function newPlacement(state: ClusterState, frameworkId: FrameworkId, demand: Demand): DemandFit {
  return new DemandFit(state, frameworkOf(state, frameworkId), demand, new ConstraintCache());
}

/** Omits optimistic offers, whose resources are free or in other offers. */
export function offersOn(state: ClusterState, agentId: AgentId): readonly Offer[] {
  return offersOf(state, agentOf(state, agentId)).filter(({ optimistic }) => optimistic !== true);
}

export function unusedIn({ free }: AgentEntry, offers: readonly Offer[]): Resources {
  return sum([free, ...offers.map(({ resources }) => resources)]);
}
