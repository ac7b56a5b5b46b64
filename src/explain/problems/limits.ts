// The thresholds of the problem list.

/** Further problems of one kind are only counted. */
export const PROBLEMS_PER_KIND_MAX = 5;
/** A deployment that takes longer is reported as stuck. Kubernetes' progress deadline has the same default. */
export const DEPLOYMENT_STUCK_MS = 10 * 60 * 1_000;
/** A certificate or token that expires within this time is a critical problem. */
export const EXPIRY_CRITICAL_MS = 2 * 24 * 60 * 60 * 1_000;
/** A built-in framework that stays disconnected for this long is down. A failover of a master or of the services is quicker. */
export const FRAMEWORK_DOWN_MS = 20_000;
/** The loss of most agents is a problem after this long, because every failover disconnects them briefly. */
export const AGENTS_LOST_LISTED_MS = 30_000;
/** How long after its start a failed drain is a problem. */
export const FAILED_DRAIN_SHOWN_MS = 24 * 3_600_000;
