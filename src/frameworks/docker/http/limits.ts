// Limits of the Engine API's HTTP server.

/** Archives, images and build contexts are streamed and have limits of their own. */
export const DOCKER_JSON_BYTES_MAX = 1024 * 1024;
/** How long a request waits at a namespace's limit `requests` or `streams`. Docker's clients do not retry a 429. */
export const DOCKER_THROTTLE_WAIT_MS_MAX = 30_000;
