// The state before the first event.
import { createAllocatorState } from "../allocator/index.ts";
import { asMillis, asWallMillis } from "../kernel/ids.ts";
import { OLDEST_FORMAT_WRITTEN } from "./format.ts";
import type { ClusterState } from "./model.ts";
import { createNetworkState } from "./network/model.ts";
import { DEFAULT_POLICY } from "./policy.ts";
import { createPreemptionState } from "./scheduling/model.ts";
import { createStores } from "./stores.ts";

export function createClusterState(): ClusterState {
  return {
    clusterId: null,
    time: asMillis(0),
    wall: asWallMillis(0),
    format: OLDEST_FORMAT_WRITTEN,
    eventCount: 0,
    leader: null,
    minted: { frameworks: 0, agents: 0, offers: 0 },
    frameworks: new Map(),
    completedFrameworks: new Map(),
    agents: new Map(),
    goneAgents: new Map(),
    offers: new Map(),
    absentFrameworks: new Map(),
    absentAgents: new Map(),
    draining: new Map(),
    maintenance: { windows: [], machines: new Map(), inverse: new Map() },
    weights: new Map(),
    policy: DEFAULT_POLICY,
    allocator: createAllocatorState(),
    operations: new Map(),
    tokens: new Map(),
    certificates: new Map(),
    revokedCertificates: new Map(),
    stores: createStores(),
    network: createNetworkState(),
    namedVolumes: new Map(),
    images: new Map(),
    conditions: new Map(),
    namespaces: new Map(),
    confined: new Map(),
    deletedNamespaces: new Map(),
    held: new Map(),
    preemption: createPreemptionState(),
    orders: [],
    digests: [],
  };
}
