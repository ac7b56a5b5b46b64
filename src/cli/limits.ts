// Bounds of the commands that run a server in the foreground.

/** From SIGTERM to the exit of a master, an agent or the services: less than the 10 s that `docker stop` waits. Milliseconds. */
export const SHUTDOWN_MS_MAX = 8_000;
/** The same while the process is still starting, when it may be waiting for containerd, DNS or a master. Milliseconds. */
export const SHUTDOWN_STARTING_MS_MAX = 2_000;
