// Limits and timeouts of the forwarder behind a kubeconfig. Times are in milliseconds.

/** A forwarder's port is chosen from this range, which is below the ephemeral ports and the NodePorts. */
export const FORWARDER_PORT_MIN = 20_000;
export const FORWARDER_PORT_MAX = 29_999;
export const FORWARDER_PORT_ATTEMPTS_MAX = 100;
export const FORWARDER_START_TIMEOUT_MS = 30_000;
export const FORWARDER_START_POLL_MS = 25;
/** A client runs the plugin again after this long, and so restarts a forwarder that has exited. */
export const CREDENTIAL_CACHE_MS = 60_000;
/** A forwarder exits after this long without a connection. It must exceed CREDENTIAL_CACHE_MS. */
export const FORWARDER_IDLE_MS = 600_000;
/** Between two reads of the forwarder's file. */
export const FORWARDER_CHECK_MS = 2_000;
/** After this long, a silent gateway has failed. The others are tried meanwhile. */
export const FORWARDER_RESPONSE_TIMEOUT_MS = 5_000;
/** How long a connection waits for any gateway to respond. Go's clients end a TLS handshake after 10 seconds. */
export const FORWARDER_RETRY_MS = 8_000;
