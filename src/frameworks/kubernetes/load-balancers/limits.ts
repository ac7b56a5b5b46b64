// Bounds of the load balancer controller.
import { DECLARATION_ITEMS_MAX } from "../../../kernel/declarations/entry.ts";

/** Of one cluster, which claims them in one store entry. */
export const LOAD_BALANCER_PORTS_MAX = DECLARATION_ITEMS_MAX;
/** No watch reports that another workload has taken or released a port. */
export const LOAD_BALANCERS_RESYNC_MS = 10_000;
/** Kubernetes deletes an event after an hour. */
export const WARNING_REPEAT_MS = 30 * 60_000;
