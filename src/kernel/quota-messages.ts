// Mesos' fixed phrases in quota errors. The CLI rewords them for display, and decides nothing by them.

export const INVALID_QUOTA_CONFIG = "Invalid QuotaConfig";
export const FORCE_HINT = "use 'force' flag to bypass this check";
