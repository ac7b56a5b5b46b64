// The parts of namespaces that frameworks and clients use.
export { type Membership, namespaceNameOf } from "../../access/namespaces.ts";
export { denyUnixUser, hasUnixUsers, unavailableWithUnixUsers, unixUserOf } from "../../access/unix-users.ts";
export type { WorkloadPolicy } from "../../access/workload-policy.ts";

/** A task refers to the secret `shop/token` of a namespace as `secret:shop/token`. */
export const NAMESPACE_SECRET_PREFIX = "secret:";
export { highestLimit, type Limit, limitMessage, storeLimitMessage } from "../../access/maxima.ts";
export { defaultTimeLimit } from "../../access/time-limits.ts";
