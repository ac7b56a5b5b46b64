// Limits and timeouts of the Engine API's listeners and certificates.

/** How long a new connection waits for a leader. Its requests then get a 503. */
export const DOCKER_LEADER_WAIT_MS_MAX = 10_000;
export const DOCKER_LEADER_POLL_MS = 100;
/** How often a standby that has passed connections on checks that their leader has not been replaced. */
export const DOCKER_REPLACED_CHECK_MS = 250;
/** For a standby's connection to the leader. */
export const DOCKER_HANDSHAKE_TIMEOUT_MS = 5_000;
/** A client certificate expires earlier if the cluster certificate that it stands for does. */
export const DOCKER_CERTIFICATE_DAYS = 365;
/** The line with which a standby identifies a client. It contains a credential, which fits in a request's head. */
export const FORWARDED_CLIENT_BYTES_MAX = 256 * 1024;
/** The kernel's limit, without the terminating zero. */
export const SOCKET_PATH_BYTES_MAX = 107;
export const DAY_MS = 86_400_000;
