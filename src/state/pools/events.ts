// The events that create, change and remove a pool.

import { clearFiltersOfAgent } from "../../allocator/index.ts";
import { type EventKinds, preserveNothing } from "../event-kinds/event-kind.ts";
import type { ClusterState } from "../model.ts";
import { agentsWithOtherRules } from "./queries.ts";
import type { Pool } from "./types.ts";

const COMMON = { since: 16, preserve: preserveNothing };

export const POOL_EVENTS = {
  PoolConfigured: {
    ...COMMON,
    evolve: (state, { settings }) => {
      for (const { id } of agentsWithOtherRules(state, settings)) clearFiltersOfAgent(state.allocator, id);
      putPool(state, { pastMachineMs: 0, ...state.pools?.get(settings.name), settings });
    },
    preserve: (cow, { settings }) => {
      for (const { id } of agentsWithOtherRules(cow.state, settings)) cow.allocator.filtersOnAgent(id);
    },
    text: ({ settings: { name, min, max } }) => `${name}, with ${min} to ${max} machines`,
    subjects: ({ settings }) => [settings.name],
  },
  PoolRemoved: {
    ...COMMON,
    evolve: (state, { name }) => {
      const pools = new Map([...(state.pools ?? [])].filter(([each]) => each !== name));
      if (pools.size === 0) delete state.pools;
      else state.pools = pools;
      // They would be valid for a later pool with this name.
      for (const { id, claims } of state.tokens.values()) if (claims?.pool === name) state.tokens.delete(id);
    },
    preserve: (cow) => cow.tokens(),
    text: ({ name }) => name,
    subjects: ({ name }) => [name],
  },
} satisfies Partial<EventKinds>;

/** Replaces the map, which a snapshot in progress may still be reading. */
export function putPool(state: ClusterState, pool: Pool): void {
  state.pools = new Map(state.pools).set(pool.settings.name, pool);
}
