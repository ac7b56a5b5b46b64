// A copy of the state for a forecast. It has its own copy of what launches, allocation and the queue change, and shares
// the rest, including the records of the tasks that already run.
import type { AllocatorState } from "../../allocator/index.ts";
import { copyClient, copyFrameworkEntry, copyRole } from "../../state/checkpoint/copy.ts";
import { removeOffers } from "../../state/evolve/offers.ts";
import type { ClusterState } from "../../state/model.ts";

/** The copy has no offers and no filters. It has no accounting either, because any event would advance the real ledger. */
export function scratchCopy({ ledger: _, ...state }: ClusterState): ClusterState {
  const { statements, active, launchBackoffs, holds } = state.preemption;
  const copy: ClusterState = {
    ...state,
    policy: { ...state.policy, optimisticAfterMs: null },
    minted: { ...state.minted },
    offers: new Map(state.offers),
    allocator: copyAllocator(state.allocator),
    frameworks: mapValues(state.frameworks, (framework) => ({
      ...framework,
      tasks: new Map(framework.tasks),
      offers: new Map(framework.offers),
    })),
    agents: mapValues(state.agents, (agent) => ({
      ...agent,
      tasks: mapValues(agent.tasks, (ids) => new Map(ids)),
      offers: new Map(agent.offers),
    })),
    preemption: {
      statements: new Map(statements),
      active: new Map(active),
      launchBackoffs: new Map(launchBackoffs),
      holds: new Map(holds),
      restartHolds: new Map(state.preemption.restartHolds),
      crashLoops: new Map(state.preemption.crashLoops),
    },
  };
  removeOffers(copy, copy.offers.keys());
  return copy;
}

function copyAllocator(allocator: AllocatorState): AllocatorState {
  return {
    ...allocator,
    agents: mapValues(allocator.agents, (agent) => ({
      ...agent,
      allocations: new Map(agent.allocations),
      filters: new Map(),
      blocked: 0,
    })),
    frameworks: mapValues(allocator.frameworks, copyFrameworkEntry),
    roles: mapValues(allocator.roles, copyRole),
    clients: mapValues(allocator.clients, (client) => ({ ...copyClient(client), filtered: new Map() })),
    quotas: new Map(allocator.quotas),
    withFree: new Map(allocator.withFree),
    offerableSums: new Map(allocator.offerableSums),
    live: { ...allocator.live },
    expiries: { buckets: new Map(), heap: [] },
  };
}

function mapValues<Key, Value>(map: ReadonlyMap<Key, Value>, copy: (value: Value) => Value): Map<Key, Value> {
  return new Map([...map].map(([key, value]) => [key, copy(value)]));
}
