// Thresholds of the warnings about credentials.

/** How long before its expiry a certificate or token causes a warning: 30 days. */
export const EXPIRY_WARNING_MS = 30 * 24 * 60 * 60 * 1_000;
/** The lifetime of a login token: 30 days. */
export const LOGIN_TTL_MS = 30 * 24 * 60 * 60 * 1_000;
