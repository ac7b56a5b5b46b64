// Timeouts of the gateway and of the clusters' life cycle. Milliseconds.

/** From the end of a TLS connection's ClientHello to the end of its handshake. */
export const GATEWAY_HANDSHAKE_TIMEOUT_MS = 30_000;
/** For a connection to one API server, before the gateway tries the next. */
export const GATEWAY_CONNECT_TIMEOUT_MS = 2_000;
/** Before a failed step of a deletion is repeated. */
export const CLUSTER_RETRY_MS = 1_000;
/** How long a bootstrap fails before the status shows the error. */
export const BOOTSTRAP_QUIET_MS = 60_000;
/** The users and tokens that hold valid kubeconfigs of one cluster. The masters are asked about each every ten seconds. */
export const KUBECONFIG_HOLDERS_MAX = 500;
