// Intervals of the pod network's repairs.

/** For the changes on a node's host that no notification reports, such as the loss of a route. */
export const HOST_REPAIR_INTERVAL_MS = 10_000;
/** The endpoints of the `kubernetes` Service are written this often, in case a client has changed or deleted them. */
export const API_ENDPOINTS_REPAIR_INTERVAL_MS = 15_000;
/** Users are warned of a node that has not enforced NetworkPolicies at two consecutive checks. */
export const ENFORCEMENT_CHECK_INTERVAL_MS = 3000;
