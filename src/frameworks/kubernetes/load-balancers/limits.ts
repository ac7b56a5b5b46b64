// Bounds of the load balancer controller.

/** No watch reports that another workload has taken or released a port. */
export const LOAD_BALANCERS_RESYNC_MS = 10_000;
/** Kubernetes deletes an event after an hour. */
export const WARNING_REPEAT_MS = 30 * 60_000;
