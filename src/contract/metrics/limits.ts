// The bounds of the metrics of workloads and tasks. They apply to each namespace, so that no team displaces another's series.

/** The services of one namespace that have series, and as many of its jobs and of its containers. */
export const METRICS_WORKLOADS_MAX = 5_000;
/** The tasks of one namespace on one agent that have series. */
export const METRICS_TASKS_MAX = 1_000;
/** The tasks that an agent measures at a time for one scrape. */
export const METRICS_TASKS_IN_FLIGHT_MAX = 50;
/** All clients of the agents' discovery share one request to the masters for this long. */
export const METRICS_AGENTS_CACHE_MS = 15_000;
