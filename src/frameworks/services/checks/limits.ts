// Limits and intervals of health and readiness checks.

/** Maximum number of concurrent probes. Further probes are queued. */
export const CHECKS_AT_ONCE_MAX = 1_000;
/**
 * Initial probe delay for a new instance. It doubles until the check passes, and is short because deployments wait for
 * the result.
 */
export const FIRST_CHECKS_MS_MIN = 100;
/** Results are batched for this long before they are reported to the core. */
export const RESULTS_MS = 50;
/** Instance changes are batched for this long before they are processed. */
export const CHANGES_MS = 50;
/** The connection is closed after this many bytes of a response. */
export const ANSWER_BYTES_MAX = 64 * 1024;
/** Maximum length of an HTTP status line. */
export const STATUS_LINE_CHARACTERS_MAX = 1_024;
/** How long DNS lookups of agent hostnames are cached. */
export const ADDRESS_MS_MAX = 10_000;
