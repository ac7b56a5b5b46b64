// The allocator's part of the cluster state: plain mutable data that only this module modifies. No result depends on
// Map order, so a copied or deserialized state behaves like the original.
import type { AgentId, FrameworkId, Millis, RoleName } from "../kernel/ids.ts";
import type { Resources } from "../placement/resources/resources.ts";
import { type CapabilityCounts, emptyCapabilityCounts } from "./capabilities.ts";
import type { MinAllocatable, RequirementsSource } from "./constraints/requirements.ts";

export interface AllocatorState {
  agents: Map<AgentId, AgentEntry>;
  /** In order of registration. */
  frameworks: Map<FrameworkId, FrameworkEntry>;
  /** The roles that have a client, a weight, a quota or a reservation, and their ancestors. */
  roles: Map<RoleName, RoleEntry>;
  clients: Map<ClientNumber, Client>;
  /** The next client number. Numbers are never reused. */
  nextClient: ClientNumber;
  /** Roles that have a quota. */
  quotas: Map<RoleName, true>;
  /** The non-revocable scalar totals of all agents, including inactive ones, in thousandths by resource name. */
  totals: Map<string, number>;
  /** The active agents that have free resources. */
  withFree: Map<AgentId, true>;
  /**
   * The free unreserved, non-revocable scalars on those agents, in thousandths by name. Empty if no role has a quota.
   */
  offerableSums: Map<string, number>;
  /** The counts of live clients. */
  live: CapabilityCounts;
  expiries: Expiries;
  /** The most recently allocated agent. The next cycle starts after it. */
  lastGiven: AgentId | null;
}

/** Identifies a (framework, role) pair. An integer key is cheaper to look up than two strings. */
export type ClientNumber = number;

/**
 * A framework in one of its roles: the unit that competes for resources. A client is live if its framework is active
 * and the role is subscribed and not suppressed.
 */
export interface Client {
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
  /** False if the framework has left the role but still has an allocation in it. */
  subscribed: boolean;
  suppressed: boolean;
  live: boolean;
  /** The offered and used scalars on all agents, in thousandths by name. Zeros are omitted. */
  allocated: Map<string, number>;
  /** The number of agents on which the client has an allocation. */
  agentCount: number;
  /**
   * The allocation count. It never decreases, so clients with equal shares alternate whether they accept or decline.
   */
  given: number;
  /** The agents on which the client has filters. */
  filtered: Map<AgentId, true>;
  /**
   * When the client's last offer was removed or it became live, whichever is later. Null if the client is not live or
   * optimistic offers are disabled.
   */
  waitsSince: Millis | null;
}

export interface FrameworkEntry {
  active: boolean;
  /** Has the GPU_RESOURCES capability. */
  gpu: boolean;
  /** Has the REGION_AWARE capability. */
  regionAware: boolean;
  /** The capabilities for special resource types. */
  takes: ResourceCapabilities;
  clients: Map<RoleName, ClientNumber>;
}

/** Resource types that are offered only to frameworks with the matching capability. */
export interface ResourceCapabilities {
  /** RESERVATION_REFINEMENT: resources with more than one reservation. */
  readonly refined: boolean;
  /** REVOCABLE_RESOURCES: oversubscribed resources, which can be preempted. */
  readonly revocable: boolean;
  /** SHARED_RESOURCES: volumes that several tasks can use at once. */
  readonly shared: boolean;
}

export const NO_RESOURCE_CAPABILITIES: ResourceCapabilities = {
  refined: false,
  revocable: false,
  shared: false,
};

/**
 * A node of the role tree: `eng/ads` is a child of `eng`. A role competes with its siblings by the allocation of its
 * whole subtree. Its own frameworks compete with its children as one virtual child of weight 1.
 */
export interface RoleEntry {
  weightMillis: number;
  /** The allocation, allocation count (`given`) and live client count of the role's subtree. */
  allocated: Map<string, number>;
  given: number;
  liveClients: number;
  /** The same values for the role's own frameworks only. Equal to the subtree's values for a leaf role. */
  own: OwnFrameworks;
  clients: Map<ClientNumber, true>;
  /** The direct child roles. */
  children: Map<RoleName, true>;
  quota: Quota | null;
  /** The subtree's unallocated reservations, and its allocated revocable resources. */
  reservedFree: Map<string, number>;
  revocable: Map<string, number>;
}

/** In thousandths by resource name. A resource without a limit is unlimited. */
export interface Quota {
  readonly guarantees: ReadonlyMap<string, number>;
  readonly limits: ReadonlyMap<string, number>;
}

export interface OwnFrameworks {
  allocated: Map<string, number>;
  given: number;
  liveClients: number;
}

export interface AgentEntry {
  total: Resources;
  /** Offered to or used by any client. Can exceed `total` after that has shrunk. */
  allocated: Resources;
  /** `total` minus `allocated`. */
  free: Resources;
  active: boolean;
  /** The agent has GPUs, so it is offered only to clients with GPU_RESOURCES. */
  gpu: boolean;
  /** The agent is outside the leading master's region, so it is offered only to region-aware clients. */
  remote: boolean;
  /** The allocation of each client. Empty allocations are omitted. */
  allocations: Map<ClientNumber, Resources>;
  /** Empty lists are omitted. */
  filters: Map<ClientNumber, OfferFilter[]>;
  /** The number of live, eligible clients that a filter blocks from this agent. */
  blocked: number;
}

/** An offer filter: the client gets no offer for a subset of `resources` until `until`. */
export interface OfferFilter {
  readonly resources: Resources;
  readonly until: Millis;
  /** Whether the filter covers the agent's offerable resources. Only maintained while the agent has free resources. */
  blocks: boolean;
}

/** The expiry queue of offer filters. */
export interface Expiries {
  /** The filters, grouped by expiry time. */
  buckets: Map<Millis, ExpiryBucket>;
  /** A min-heap of the keys of `buckets`. Entries below the top may be stale. */
  heap: Millis[];
}

export interface ExpiryBucket {
  /** The number of filters that have not been cleared. */
  count: number;
  /** Parallel arrays with the agent and client of each filter. Cleared filters are not removed from them. */
  agentIds: AgentId[];
  clients: ClientNumber[];
}

/** The parts of a framework's subscription that the allocator uses. */
export interface FrameworkSettings {
  readonly roles: readonly RoleName[];
  /** Roles that are not in `roles` are ignored. */
  readonly suppressed: readonly RoleName[];
  readonly capabilities: {
    readonly gpu: boolean;
    readonly regionAware?: boolean;
  } & Partial<ResourceCapabilities>;
}

/** One agent's resources for one framework and role. Each allocation becomes an offer. */
export interface Allocation {
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
  readonly agentId: AgentId;
  readonly resources: Resources;
  /** The resources may also be offered to other frameworks, and do not count as allocated. */
  readonly optimistic?: true;
}

/** An offer that has not been accepted, declined or rescinded. */
export interface OutstandingOffer extends Allocation {
  readonly madeAt: Millis;
}

/** The operator's allocator settings. The defaults match Mesos. */
export interface OfferRules {
  /**
   * Resources are offered only if they contain one of these alternatives, in thousandths by scalar name. Defaults to
   * 0.01 CPUs or 32 MB of memory.
   */
  readonly minimum?: MinAllocatable;
  /** Resource names excluded from dominant shares. Empty by default. */
  readonly fairShareExcluded?: ReadonlySet<string>;
  /** The sorters for roles and for the frameworks of a role. Both default to "drf". */
  readonly roleSorter?: Sorter;
  readonly frameworkSorter?: Sorter;
  /** Only agents on these hosts are offered. Null allows all hosts. */
  readonly whitelist?: ReadonlySet<string> | null;
  /**
   * The optimistic offer delay in milliseconds: how long a client waits without an offer before it is offered resources
   * held in other frameworks' offers, and how long an unanswered offer stays exclusive. Null disables optimistic
   * offers, as in Mesos.
   */
  readonly optimisticAfterMs?: number | null;
}

/** "random" shuffles the candidates: roles by weight, frameworks uniformly. */
export type Sorter = "drf" | "random";

export interface AllocateOptions extends OfferRules {
  /** The seed of the random sorter. The same state and seed produce the same offers. */
  readonly seed?: string;
  /** Returns the outstanding offers. Called once per cycle, and only if optimistic offers are enabled. */
  readonly outstanding?: () => Iterable<OutstandingOffer>;
  /** The frameworks' offer constraints and minimums. By default, every agent is acceptable. */
  readonly requirements?: RequirementsSource;
  /**
   * The cycle starts no further agent after this many allocations. Once they are applied, the next cycle continues at
   * the following agent. Without quotas, the truncated cycles together produce the same allocations as one full cycle.
   */
  readonly offersMax?: number;
  readonly holds?: readonly Hold[];
  /** The agents of which only dynamically reserved resources are offered. */
  readonly reservedOnly?: ReadonlySet<AgentId>;
  /** Further limits of top-level roles, for the resources that their quotas do not limit. */
  readonly shareLimits?: ReadonlyMap<RoleName, Quota["limits"]>;
  /** By default, unused guarantees are not lent. */
  readonly lending?: Lending;
  readonly gate?: OfferGate;
  readonly sampler?: OfferSampler;
}

/** Limits the offers of the clients that have asked for only a few. */
export interface OfferSampler {
  /** Returns the part of the resources that the client asks for. */
  cut(eligible: Allocation): Resources;
  /** The next client is considered instead. */
  skips(offer: Allocation): boolean;
  onOffer(offer: Allocation): void;
  /** The clients whose samples do not admit this agent. */
  satisfiedOn(agentId: AgentId): readonly ClientNumber[];
}

/** Lets the queue decide among the clients whose waiting work it orders. */
export interface OfferGate {
  /** The next client is considered instead. Not asked for an offer toward a guarantee. */
  skips(offer: Allocation): boolean;
  /** The resources count as the client's in this cycle, but are offered to no framework. */
  keeps(offer: Allocation): boolean;
}

/** Resources that the cycle offers to no client, and that count against the role's quota. They need not be free yet. */
export interface Hold {
  readonly role: RoleName;
  /** Null holds only quota. */
  readonly agentId: AgentId | null;
  readonly resources: Resources;
  /** What is not offered, if that differs from what counts against the quota. */
  readonly withheld?: Resources;
}

export interface Lending {
  /** The roles whose unused guarantee is not lent. */
  readonly wanted: ReadonlySet<RoleName>;
  mayBorrow(frameworkId: FrameworkId, role: RoleName): boolean;
}

/** An unweighted dominant share of `resource`: `numerator / denominator`, both in thousandths. */
export interface DominantShare {
  /** Null if nothing is allocated; the share is then 0/1. */
  readonly resource: string | null;
  readonly numerator: bigint;
  readonly denominator: bigint;
}

/** A role with all its frameworks, or one framework in one role. */
export type ShareOwner =
  { readonly role: RoleName } | { readonly frameworkId: FrameworkId; readonly role: RoleName };

export function createAllocatorState(): AllocatorState {
  return {
    agents: new Map(),
    frameworks: new Map(),
    roles: new Map(),
    clients: new Map(),
    nextClient: 1,
    quotas: new Map(),
    totals: new Map(),
    withFree: new Map(),
    offerableSums: new Map(),
    live: emptyCapabilityCounts(),
    expiries: { buckets: new Map(), heap: [] },
    lastGiven: null,
  };
}
