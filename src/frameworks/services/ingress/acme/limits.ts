// Limits and timeouts of ACME. Let's Encrypt's limits are from https://letsencrypt.org/docs/rate-limits/.
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** How long the ACME server may take to respond to one request. */
export const ACME_REQUEST_MS_MAX = 20_000;
/** How often a request is sent if its errors are temporary. Without Retry-After, the first delay doubles each time. */
export const ACME_ATTEMPTS_MAX = 6;
export const ACME_RETRY_MS_MIN = 1_000;
export const ACME_RETRY_MS_MAX = 16_000;
export const ACME_POLL_MS_MIN = 250;
export const ACME_POLL_MS_MAX = 5_000;
/** An order or another operation starts no request after this time. Let's Encrypt asks for 60 s after an internal error. */
export const ACME_OPERATION_MS_MAX = 2 * MINUTE_MS;
export const RETRY_AFTER_MS_MAX = 7 * DAY_MS;
/** The reason of a paused account has a link of several hundred characters. */
export const ACME_REASON_CHARACTERS_MAX = 2_000;
/** Of each kind: orders, requests for renewal information, probes, revocations. */
export const ACME_TASKS_AT_ONCE_MAX = 4;
/** The delay after a failed registration or revocation. */
export const ACME_TASK_RETRY_MS = 5 * MINUTE_MS;
/** How often a valid account is registered again. */
export const ACCOUNT_CHECK_MS = DAY_MS;

/** An account may place 300 orders in 3 hours, not counting renewals. */
export const ORDER_WINDOW_MS = 3 * HOUR_MS;
export const ORDERS_PER_WINDOW_MAX = 280;
/** One namespace leaves room for the others. */
export const NAMESPACE_ORDERS_PER_WINDOW_MAX = 100;
/** A host may fail 5 validations an hour. */
export const FAILURE_WINDOW_MS = HOUR_MS;
export const FAILURES_PER_WINDOW_MAX = 5;

/** Let's Encrypt issues 50 new certificates a week for one registered domain. */
export const DOMAIN_WINDOW_MS = 7 * DAY_MS;
export const DOMAIN_CERTIFICATES_DEFAULT = 50;
/** The percentage of a domain's limit that no new host gets. It is for renewals, and for the domain's other ACME clients. */
export const DOMAIN_RESERVE_PERCENT = 10;
/** A namespace that has had this percentage of the limit in a week leaves DOMAIN_SHARED_PERCENT to the others. */
export const DOMAIN_SHARE_PERCENT = 10;
export const DOMAIN_SHARED_PERCENT = 20;

/** How often the server is asked for a certificate's renewal information. The default applies without Retry-After. */
export const RENEWAL_INFO_MS_MIN = MINUTE_MS;
export const RENEWAL_INFO_MS_DEFAULT = 6 * HOUR_MS;
export const RENEWAL_INFO_MS_MAX = 12 * HOUR_MS;
export const RENEWAL_INFO_RETRY_MS = HOUR_MS;
/** The least time between an order and a renewal that the server asks for, so that a faulty server causes no loop. */
export const RENEWAL_INTERVAL_MS_MIN = HOUR_MS;

/** How often a host whose validation has failed is probed. */
export const HOST_PROBE_INTERVAL_MS = 30_000;
export const HOST_PROBE_TIMEOUT_MS = 3_000;
export const HOST_PROBE_ADDRESSES_MAX = 8;
/** After so many consecutive failures, a probe starts no order. Let's Encrypt pauses a host after 1,152. */
export const HOST_PROBE_FAILURES_MAX = 500;

/** The certificate of a host without a route is retained until it expires, so that a new service needs no order. */
export const UNUSED_CERTIFICATES_MAX = 1_000;
/** So are its failures, for this long. */
export const UNUSED_FAILURES_MS = DAY_MS;
