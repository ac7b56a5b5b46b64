// Limits and intervals of Docker's services.

/** Docker's own limit for the names of services. */
export const SERVICE_NAME_LENGTH = 63;
/** How often services are compared with their apps when the scheduler reports no event. */
export const SERVICE_SYNC_INTERVAL_MS = 1_000;
/** How often `docker service logs --follow` looks for new tasks. */
export const SERVICE_LOGS_POLL_MS = 500;
/** How long `docker node ls` shows an agent that is unreachable or was removed. */
export const DOWN_NODE_RETENTION_MS = 86_400_000;
/** How many replaced revisions of a service are recognized after a rollback of its app. */
export const SERVICE_REVISIONS_KEPT = 5;
/** The store keeps every task of a job until the job is updated or removed. */
export const JOB_COMPLETIONS_MAX = 1_000;
/** How often a stop or kill of a task's container checks whether it has exited, and how long a kill waits. */
export const TASK_EXIT_POLL_MS = 50;
export const TASK_KILL_WAIT_MS_MAX = 10_000;
