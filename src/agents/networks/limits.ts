// Limits and timeouts for container networking. Units are in the names.

/** Timeout after which a CNI plugin or other network command is killed. */
export const PLUGIN_MS_MAX = 60_000;
/** A plugin that writes more output than this is killed. */
export const PLUGIN_OUTPUT_BYTES_MAX = 1024 * 1024;
/** The same for a list of iptables rules, which includes those of other programs. */
export const RULES_OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
/** The same for a list of routes or neighbors, which has entries for every agent of the cluster. */
export const ROUTES_OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
/** Maximum number of concurrent network setups and teardowns; the rest are queued. */
export const NETWORK_CHANGES_IN_FLIGHT_MAX = 4;
/** Interval for checking the firewall rules, in addition to the checks that notifications cause. */
export const FIREWALL_CHECK_MS = 10_000;
/** Grace period for plugins left running by a crashed agent, after which they are killed. */
export const ORPHANED_PLUGINS_MS_MAX = 10_000;
/** Interval for polling whether those plugins have exited. */
export const ORPHANED_PLUGINS_POLL_MS = 50;
