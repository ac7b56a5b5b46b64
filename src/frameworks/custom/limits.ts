// Limits and timeouts of the frameworks that users build on `tepui/framework`.

/** Task indexes of one workload. A decision must fit into one store change. */
export const MANAGED_TASKS_MAX = 500;
/** A workload's spec, and its state, as JSON. */
export const MANAGED_JSON_CHARACTERS_MAX = 64 * 1024;
export const MANAGED_PATH_CHARACTERS_MAX = 200;
/** In one namespace, and outside of all namespaces. */
export const NAMESPACE_WORKLOADS_MAX = 1_000;
/** A stored status message is truncated to this length. */
export const TASK_MESSAGE_CHARACTERS_MAX = 500;
/** Offers are collected for at least this long, and at most 1.5 times as long. Milliseconds. */
export const OFFER_ROUND_MS = 2_000;
/** The filter on offers that no workload could use. An agent is offered again earlier if more of it becomes free. */
export const OFFER_REFUSE_SECONDS = 60;
/** Before a kill is repeated, or a launch without a status update is reconciled. Milliseconds. */
export const TASK_RETRY_MS = 10_000;
/** How long a workload gets no offers after a launch was refused at a limit of its namespace. Milliseconds. */
export const NAMESPACE_LIMIT_RETRY_MS = 5_000;
