// Shutdown deadlines of the commands that run a server.

/** From SIGTERM to the exit of a master, an agent or the services. Less than the 10 s that `docker stop` waits. */
export const SHUTDOWN_MS_MAX = 8_000;
/** The deadline during startup, when the process may be blocked on containerd, DNS or a master. */
export const SHUTDOWN_STARTING_MS_MAX = 2_000;
