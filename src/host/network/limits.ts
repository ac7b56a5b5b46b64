// Limits of the leader's network feed.

/** How long changes are batched. Milliseconds. */
export const NETWORK_BATCH_MS = 20;
/** How often to check whether this master leads a cluster that uses the network. Milliseconds. */
export const NETWORK_POLL_MS = 250;
/** Steps between yields to the event loop: a few milliseconds of work. */
export const NETWORK_STEPS_PER_TURN_MAX = 200;
/** A snapshot pauses while the agent's connection has more unsent bytes. */
export const SNAPSHOT_UNSENT_BYTES_MAX = 1024 * 1024;
/** Tasks that receive the connections to one virtual address. It keeps a row within a frame. */
export const BACKENDS_PER_ADDRESS_MAX = 10_000;
/** This many backends count as one change toward the limit of a frame. */
export const BACKENDS_PER_CHANGE = 100;
