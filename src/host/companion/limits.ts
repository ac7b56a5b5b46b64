// Timeouts of companion processes.

/** How long a daemon waits for its companion to start or to accept it, and a new companion for its daemon. */
export const COMPANION_START_TIMEOUT_MS = 30_000;
/** The delay before a daemon replaces a companion that has died. */
export const COMPANION_RESTART_DELAY_MS = 200;
/** How often a companion without a daemon checks whether it is still needed. */
export const ORPHAN_CHECK_INTERVAL_MS = 100;
/** How long Docker's published ports stay open after the services process has stopped. */
export const PORT_PROXY_ORPHAN_MS_MAX = 300_000;
/** How long the DNS relay waits for the agent before it uses the agent's files. */
export const AGENT_LOOKUP_TIMEOUT_MS = 1_000;
/** How long the DNS relay uses what it has read from those files. */
export const SAVED_TABLE_CACHE_MS = 30_000;
/** How long a DNS relay that was replaced waits for a moment without queries in flight. */
export const RELAY_DRAIN_MS_MAX = 5_000;
