// The limits on which the leader and the agents agree when an agent watches only a part of the network's table.

/** In a smaller cluster, a write to every agent costs little, so each agent gets every change at once. */
export const WATCHING_AGENTS_MIN = 100;
/** How long the leader withholds a change from an agent that does not watch it. */
export const UNWATCHED_DELAY_MS = 15_000;
/**
 * How long an agent keeps a freed address after its own table has lost the member. A member that ends within the delay may
 * reach only the other agents, so this covers two delays.
 */
export const ADDRESS_QUARANTINE_MS = 2 * UNWATCHED_DELAY_MS + 10_000;
/** An agent that uses more virtual addresses and networks gets every change at once. */
export const WATCHED_TOPICS_MAX = 1_024;
