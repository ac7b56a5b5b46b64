// Timeouts of the gateway and of the clusters' life cycle. Milliseconds.

/** For a connection to one API server, before the gateway tries the next. */
export const GATEWAY_CONNECT_TIMEOUT_MS = 2_000;
/** Before a failed step of a deletion is repeated. */
export const CLUSTER_RETRY_MS = 1_000;
/** How long a bootstrap fails before the status shows the error. */
export const BOOTSTRAP_QUIET_MS = 60_000;
/** The users and tokens that hold valid kubeconfigs of one cluster. The masters are asked about each every few seconds. */
export const KUBECONFIG_HOLDERS_MAX = 500;
/** Between two comparisons of a cluster's summary with the published one. */
export const SUMMARY_CHECK_MS = 2_000;
/** The services processes that a cluster lists as its gateways. The one that was added first is dropped. */
export const GATEWAYS_MAX = 16;
/** Between two checks that this process is listed. */
export const GATEWAY_CHECK_MS = 1_000;
/** Before a process that was dropped from the list adds itself again. */
export const GATEWAY_RELIST_MS = 600_000;
