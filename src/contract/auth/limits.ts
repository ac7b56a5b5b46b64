// How old the state behind a decision on access may be. The ages of a master's state and of a cache add up.

/** From a revocation to the last request that is accepted anywhere. */
export const ACCESS_AGE_MS_MAX = 10_000;
/** A master's share of that time. */
export const ACCESS_STATE_AGE_MS_MAX = 3_000;
/** The share of a cache of the masters' responses, counted from when the request was sent. */
export const ACCESS_CACHE_MS = ACCESS_AGE_MS_MAX - ACCESS_STATE_AGE_MS_MAX;
/** A master that has not responded to a question about access after this time may be down, so the next is asked too. */
export const ACCESS_HEDGE_MS = 1_000;
/** An agent's concurrent questions to the masters about new credentials, and those about known clients. */
export const ACCESS_LOOKUPS_MAX = 256;
/** Between two checks of an open stream. */
export const REVOCATION_CHECK_MS = 2_000;
/** A stream ends this long after its last successful check began. It outlasts a failover. */
export const STREAM_UNCONFIRMED_MS_MAX = 10_000;
/** The age of the state on which a master serves its status and metrics to others than admins. Alerts fire in that time. */
export const DIAGNOSIS_STATE_AGE_MS_MAX = 600_000;
