// Parts of quota errors that the master writes and the CLI matches, because the v1 operator API returns no error code.
// The CLI also talks to older masters: after a rewording, the old text must still match.

export const INVALID_QUOTA_CONFIG = "Invalid QuotaConfig";
export const FORCE_HINT = "use 'force' flag to bypass this check";
export const NO_QUOTA_SET = "has no quota set";
