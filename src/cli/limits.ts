// Timeouts and intervals of the commands.

/** From SIGTERM to the exit of a master, an agent or the services. Less than the 10 s that `docker stop` waits. */
export const SHUTDOWN_MS_MAX = 8_000;
/** The deadline during startup, when the process may be blocked on containerd, DNS or a master. */
export const SHUTDOWN_STARTING_MS_MAX = 2_000;
/** How long `tepui why` waits for the last change. The leader may first have to index a long log. */
export const LAST_CHANGE_WAIT_MS_MAX = 5_000;
/** The interval at which `tepui events --follow` asks for new events. */
export const EVENTS_POLL_MS = 1_000;
