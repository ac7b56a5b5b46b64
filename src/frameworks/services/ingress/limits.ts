// Limits and timeouts of the ingress.

/** Interval between polls for the current targets. */
export const INGRESS_POLL_MS = 1_000;
/** Connect timeout, after which the next target is tried. */
export const INGRESS_CONNECT_MS_MAX = 3_000;
/** Maximum number of concurrent connections per port. Further connections are closed immediately. */
export const INGRESS_CONNECTIONS_MAX = 10_000;
/** How many times all targets are tried, one poll interval apart, before a client is disconnected. */
export const INGRESS_ROUNDS = 4;
/** Idle time before TCP keepalive probes start. */
export const INGRESS_KEEPALIVE_MS = 60_000;
/** Interval between connection attempts to a target that was ejected after a failed connection. */
export const INGRESS_PROBE_MS = 1_000;
/** How often an ingress task asks the masters for their CAs. Less than their interval for reloading certificates. */
export const INGRESS_CA_POLL_MS = 5_000;
