// Limits and timeouts of the HTTP ingress and its certificates.
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** How often a proxy asks for its routes, and how long the services reuse one response for all proxies. */
export const PROXY_SYNC_MS = 500;
/** A running proxy counts as stale if its routes are older. Traefik's default poll interval is 5 s. */
export const PROXY_STALE_MS = 15_000;
/** Further client addresses of `/v2/discovery/traefik` are not tracked. */
export const PROXY_ADDRESSES_MAX = 10_000;
/** The timeout of a supervisor's request to its Traefik. */
export const TRAEFIK_REQUEST_MS_MAX = 3_000;
/**
 * The longest delay of new connections while a Traefik starts. On a busy machine a start takes over five seconds, and a
 * visitor who connects too early gets a certificate error. A Traefik that exits ends the delay.
 */
export const GATE_SECONDS_MAX = 20;
/** How often a starting Traefik is asked whether it has its routes. */
export const GATE_POLL_MS = 50;
/** A stopping Traefik still reads the requests of its new connections for this long. The gate is closed for twice as long. */
export const TRAEFIK_ACCEPT_GRACE_MS = 400;
/** How many of Traefik's disabled routers a proxy reports. */
export const ROUTER_ERRORS_MAX = 1_000;
export const PROXY_METRICS_MS = 5_000;
/** The series of Traefik's metrics that a proxy reports. */
export const PROXY_SERIES_MAX = 50_000;

/** Two failed probes and one interval must take well under three seconds. */
export const MACHINE_PROBE_INTERVAL_MS = 400;
export const MACHINE_PROBE_TIMEOUT_MS = 600;
/** With more machines than this allows, the interval grows. */
export const MACHINE_PROBES_PER_SECOND_MAX = 250;
/** A request from before the loss may try the lost machine again, so a proxy aborts its connections once for each attempt. */
export const MACHINE_ABORTS = 12;
export const MACHINE_ABORT_INTERVAL_MS = 50;

/** How often the services compare the certificates and the recorded status with the routes. */
export const RECONCILE_MS = 1_000;
export const RECONCILE_WRITES_MAX = 100;
export const PROBLEMS_PER_SERVICE_MAX = 20;
export const PROBLEM_CHARACTERS_MAX = 600;

/** A certificate that is valid for less is renewed at half its lifetime. */
export const SHORT_LIFETIME_MS = 10 * DAY_MS;
/** A certificate with a short lifetime has a problem in its last third, and a critical one in its last tenth. */
export const EXPIRY_WARNING_MS = 21 * DAY_MS;
export const EXPIRY_CRITICAL_MS = 7 * DAY_MS;
export const CERTIFICATE_CHARACTERS_MAX = 64 * 1024;
/** How long the CLI waits until new hosts are served. */
export const HOSTS_WAIT_MS_MAX = 3 * MINUTE_MS;
