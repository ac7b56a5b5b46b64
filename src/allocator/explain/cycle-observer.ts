// The observer interface through which an allocation cycle reports its decisions to explain.ts.
import type { AgentId } from "../../kernel/ids.ts";
import type { Resources } from "../../placement/resources/resources.ts";
import type { MissingCapability } from "../capabilities.ts";
import type { MinAllocatable } from "../constraints/requirements.ts";
import type { UnmetRequirement } from "../constraints/requirements-checker.ts";
import type { RankedClient, Ranking } from "../drf/sorter.ts";
import type { ClientNumber, OfferFilter } from "../model.ts";
import type { QuotaBound } from "../quota/headroom.ts";

/** Why a cycle skips an agent for all frameworks. */
export type AgentSkipReason =
  | { readonly kind: "inactive" }
  /** The agent's host is not on the operator's allowlist. */
  | { readonly kind: "not-whitelisted" }
  | { readonly kind: "nothing-free" }
  /** There is no live client, or none with the GPU or region capability that the agent requires. */
  | { readonly kind: "nobody-competes" }
  | { readonly kind: "below-minimum"; readonly minimum: MinAllocatable }
  /** Every contender's offer constraints or minimum resources exclude the agent. */
  | { readonly kind: "all-excluded" }
  /** Every contender has a filter that covers the free resources, or has requirements that exclude the agent. */
  | { readonly kind: "all-refused" }
  /** The cycle has reached its offer limit. The next cycle continues at this agent. */
  | { readonly kind: "cycle-full" };

/** Why a live client is not offered an agent that the cycle did not skip. */
export type OfferObstacle =
  /** The free resources are held for a task that preempts others. */
  | { readonly kind: "held" }
  | MissingCapability
  /**
   * All free resources are reserved for other roles, need a capability that the framework lacks, or are shared volumes
   * in use, which are never offered on their own.
   */
  | { readonly kind: "not-for-it"; readonly free: Resources }
  /** The offer would exceed a quota limit, or the resources are headroom for other roles' guarantees. */
  | { readonly kind: "quota"; readonly bounds: readonly QuotaBound[] }
  | UnmetRequirement
  | { readonly kind: "filter"; readonly filter: OfferFilter };

/** The reasons why a client is not offered an agent, or only part of it. */
export interface Obstacles {
  /** Empty if the client gets an offer when the sorter reaches it. */
  readonly rejections: readonly OfferObstacle[];
  /** The quotas that reduce that offer. */
  readonly heldBack: readonly QuotaBound[];
}

/** Receives a cycle's decisions in order. An observer must not modify anything. */
export interface CycleObserver {
  /**
   * Called after the initially skipped agents have been reported.
   * @param obstaclesTo computes a client's obstacles on an agent at the current point of the cycle
   */
  onStart(ranking: Ranking, obstaclesTo: (agentId: AgentId, client: ClientNumber) => Obstacles): void;
  onAgentSkipped(agentId: AgentId, reason: AgentSkipReason): void;
  /** Called when the second stage, which allocates beyond guarantees, reaches the agent. */
  onAgentReached(agentId: AgentId): void;
  /** Called for each client that is considered for the agent, in sort order. */
  onClientConsidered(agentId: AgentId, client: RankedClient): void;
  onAllocated(agentId: AgentId, client: RankedClient, resources: Resources): void;
  /** Called for each optimistic offer, after all regular allocations. */
  onOptimisticOffer(agentId: AgentId, client: RankedClient, resources: Resources): void;
}
