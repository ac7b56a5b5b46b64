// Limits of the setting of log forwarding.

/** Every agent gets the setting each time it registers. */
export const COLLECTOR_BYTES_MAX = 32_768;
/** How many agents send a test record. */
export const COLLECTOR_AGENTS_TRIED_MAX = 3;
/** An agent responds to each query within two seconds. */
export const COLLECTOR_QUERIES_MAX = 3;
