// Limits for the agent's use of network file systems. Each name includes its unit.

/** A share counts as unresponsive when a probe has been running for this long. */
export const SHARE_RESPONSE_MS = 5_000;
/** The interval at which a share is checked again while a probe or a launch is in progress. */
export const SHARE_RECHECK_MS = 2_000;
/** Maximum number of concurrent probes of one share. */
export const SHARE_PROBES_MAX = 4;
/** How long the list of shares is cached. */
export const SHARE_LIST_AGE_MS_MAX = 250;
