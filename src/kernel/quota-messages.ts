// Fixed phrases about quotas. The CLI rewords those of Mesos' errors for display, and decides nothing by them.

export const INVALID_QUOTA_CONFIG = "Invalid QuotaConfig";
export const FORCE_HINT = "use 'force' flag to bypass this check";

/** Follows the amount of a limit. Empty unless the limit is a namespace's share. */
export function shareNote(percent: number | undefined): string {
  return percent === undefined ? "" : ` (the namespace's limit share, ${percent}% of the cluster)`;
}
