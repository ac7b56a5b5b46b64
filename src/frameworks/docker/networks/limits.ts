// Limits of Docker's networks.

/** How long the masters' status of the cluster network is reused once an agent has joined. */
export const NETWORK_STATUS_CACHE_MS = 60_000;
/** The same before an agent has joined, which may happen at any moment. */
export const NO_NETWORK_CACHE_MS = 2_000;
/** How long a request to the masters is retried. */
export const NETWORK_REQUEST_TIMEOUT_MS = 20_000;
/** Interval between attempts to remove a named network that tasks still use. */
export const NETWORK_REMOVAL_RETRY_MS = 5_000;
/** How long the list of virtual addresses is reused, and how long while it lacks a service's address. */
export const VIRTUAL_ADDRESSES_CACHE_MS = 10_000;
export const NEW_ADDRESS_CACHE_MS = 1_000;
