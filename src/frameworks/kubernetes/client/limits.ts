// Bounds of the Kubernetes API client.

/** For one request to an API server, other than a watch. */
export const REQUEST_TIMEOUT_MS = 15_000;
/** A server whose machine is down sends no reset, so the client must give up early to try the next one. */
export const CONNECT_TIMEOUT_MS = 3000;
export const CONNECTIONS_PER_SERVER_MAX = 64;
export const LIST_PAGE_SIZE = 500;
/** The server ends a watch after this long. A watch that is silent for longer has lost its connection. */
export const WATCH_TIMEOUT_SECONDS = 45;
export const WATCH_RETRY_MS_MIN = 100;
export const WATCH_RETRY_MS_MAX = 2000;
/** The backoff after a controller has failed to reconcile an object. */
export const RECONCILE_RETRY_MS_MIN = 250;
export const RECONCILE_RETRY_MS_MAX = 30_000;
/** The terms into which the node affinities of a pod and its volumes are multiplied out. */
export const NODE_TERMS_MAX = 32;
