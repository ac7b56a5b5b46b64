// The bounds of simulated stacks.

/** How long the docker CLI may take to load a file, in real time. */
export const STACK_LOAD_MS_MAX = 60_000;
/** The delay before the simulated Swarm recovers from a failed request to its store. */
export const SWARM_RECOVERY_MS = 1_000;
