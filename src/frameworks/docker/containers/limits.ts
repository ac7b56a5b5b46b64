// Defaults and limits of containers' definitions.

/** The request of a container that asks for no CPUs, at Docker's default weight. */
export const CONTAINER_CPUS_DEFAULT = 0.02;
/** The request of a container that asks for no memory. It is not a limit. */
export const CONTAINER_MEMORY_MB_DEFAULT = 32;
/** Docker's default time between the stop signal and SIGKILL. */
export const STOP_SECONDS_DEFAULT = 10;
/** Stands for a negative StopTimeout, which waits forever. */
export const STOP_SECONDS_FOREVER = 20 * 86_400;
