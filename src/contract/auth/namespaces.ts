// The parts of namespaces that frameworks and clients use.
export { type Membership, namespaceNameOf } from "../../access/namespaces.ts";
export { denyUnixUser, hasUnixUsers, unavailableWithUnixUsers, unixUserOf } from "../../access/unix-users.ts";
export type { WorkloadPolicy } from "../../access/workload-policy.ts";

/** A task refers to the secret `shop/token` of a namespace as `secret:shop/token`. */
export const NAMESPACE_SECRET_PREFIX = "secret:";
export { TIME_LIMIT_SECONDS_MAX } from "../../access/limits.ts";
export { highestLimit, type Limit, limitMessage, storeLimitMessage } from "../../access/maxima.ts";
export { defaultTimeLimit, formatTimeLimit } from "../../access/time-limits.ts";

/** A task refers to one version of a secret as `secret-version:NAME@VERSION`. */
export const PINNED_SECRET_PREFIX = "secret-version:";
