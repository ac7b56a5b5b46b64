// Limits and timeouts of the ingress.

/** Interval between polls for the current targets, and between the heartbeats of their stream. */
export const INGRESS_POLL_MS = 1_000;
/** How often the services look for changes to send in that stream. */
export const INGRESS_FEED_MS = 250;
/** Any further ingress polls. */
export const INGRESS_STREAMS_MAX = 10_000;
/** How long an ingress polls after its stream was refused. */
export const INGRESS_STREAM_RETRY_MS = 60_000;
/** How many times all targets are tried, one poll interval apart, before a client is disconnected. */
export const INGRESS_ROUNDS = 4;
/** Interval between connection attempts to a target that was ejected after a failed connection. */
export const INGRESS_PROBE_MS = 1_000;
/** How often an ingress task asks the masters for their CAs. Less than their interval for reloading certificates. */
export const INGRESS_CA_POLL_MS = 5_000;
/** A connection to a task that has ended is closed once it has been idle for this long. */
export const ENDED_TASK_IDLE_MS = 2_000;
/** An ingress task that has no routes after this long exits, so that it is listed as failing. */
export const INGRESS_START_MS_MAX = 30_000;
/** How long one health check waits for the first routes. */
export const INGRESS_CHECK_WAIT_SECONDS = 10;
/** How long a stopping ingress waits for its connections to end. */
export const INGRESS_STOP_SECONDS = 10;
/** How long a new ingress serves before it reports that it is ready, so that its predecessor's requests can end. */
export const INGRESS_HANDOVER_MS = 3_000;
/** How often an ingress asks the masters while the services are silent. Every agent may run one. Milliseconds. */
export const INGRESS_DISCOVERY_MS = 2_000;
