// Bounds of a master's scheduled backups.

/** The time between backups: one hour. */
export const BACKUP_INTERVAL_SECONDS_DEFAULT = 3_600;
/** How many backups a master retains: three days at the default interval. */
export const BACKUP_COUNT_DEFAULT = 72;
/** Backups are stale after two intervals and this time, which covers a restart and an election. */
export const BACKUP_STALE_GRACE_MS = 60_000;
/** How often a master checks whether a backup is due. */
export const BACKUP_CHECK_MS = 500;
/** The delay after a failed backup. It doubles with each failure, up to the maximum. */
export const BACKUP_RETRY_MS_MIN = 5_000;
export const BACKUP_RETRY_MS_MAX = 600_000;
/** A backup leaves this fraction of its disk free, within the following bounds. */
export const BACKUP_RESERVE_FRACTION = 0.05;
export const BACKUP_RESERVE_BYTES_MIN = 256 * 1024 ** 2;
export const BACKUP_RESERVE_BYTES_MAX = 2 * 1024 ** 3;
