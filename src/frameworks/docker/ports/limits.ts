// Limits and timeouts of published ports.

/** Published ports of one namespace. Each is an open socket on every host of the API. */
export const NAMESPACE_PUBLISHED_PORTS_MAX = 2_000;
/** The range from which Docker chooses host ports. */
export const DYNAMIC_PORT_MIN = 32_768;
export const DYNAMIC_PORT_MAX = 60_999;
/** Ports that are tried before a request for any free port fails. */
export const DYNAMIC_PORT_ATTEMPTS_MAX = 200;
/** Interval between attempts to listen on a port that is in use on this host. */
export const LISTEN_RETRY_MS = 1_000;
/** How long a backend is tried last after a failed connection. */
export const FAILED_BACKEND_MS = 5_000;
/** How long a connection waits for a port's first backend, as while its container starts. */
export const NO_BACKEND_WAIT_MS = 4_000;
/** How long a connection through an agent waits for the agent to restart, and the interval between its attempts. */
export const AGENT_RESTART_WAIT_MS = 30_000;
export const AGENT_RESTART_RETRY_MS = 250;
/** UDP clients of one port. A further client replaces the one that has been idle longest. */
export const UDP_FLOWS_MAX = 1_000;
/** How long a UDP client may be idle before responses no longer reach it. */
export const UDP_FLOW_IDLE_MS = 90_000;
/** How long the host's routing table is cached. */
export const ROUTES_CACHE_MS = 1_000;
