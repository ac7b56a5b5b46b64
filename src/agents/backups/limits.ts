// Bounds of an agent's backup jobs.

/** The time for restic to open or list a repository. It retries an unreachable server for much longer. */
export const RESTIC_QUERY_MS_MAX = 45_000;
/** The time for one backup, restore or prune. */
export const RESTIC_RUN_MS_MAX = 48 * 3_600_000;
/** How much of restic's output is read. A list of snapshots is the largest. */
export const RESTIC_OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
/** How much of restic's error output is kept, from its end. */
export const RESTIC_ERROR_BYTES_MAX = 16 * 1024;
/** The damaged files, and the failed requests, that are remembered from one run of restic. */
export const RESTIC_FINDINGS_MAX = 100_000;
/** How often a job starts while the repository is locked or the volume's tasks change, and the delay in between. */
export const BACKUP_ATTEMPTS_MAX = 8;
export const BACKUP_ATTEMPT_DELAY_MS = 2_000;
/** The time for the user's command before a backup. */
export const BACKUP_COMMAND_MS_MAX = 3_600_000;
/** The time for a cgroup to freeze, and for the directory of a restore to appear; and how often to look. */
export const BACKUP_SETTLE_MS_MAX = 20_000;
export const BACKUP_POLL_MS = 20;
/** A check that ends this soon after a pause may have failed because of it. */
export const BACKUP_CHECK_GRACE_MS = 2_000;
/** The results that an agent remembers for a new leader. */
export const BACKUP_RESULTS_MAX = 100;
/** The arguments of one kind in one restic command. */
export const RESTIC_ARGUMENTS_MAX = 500;
/** How far below an executor's cgroup the cgroup of one of its tasks may be. */
export const TASK_CGROUP_DEPTH_MAX = 6;
/** restic is stalled if it neither transfers nor computes this much within the time. */
export const RESTIC_STALL_MS = 120_000;
export const RESTIC_PROGRESS_BYTES_MIN = 256 * 1024;
export const RESTIC_PROGRESS_CPU_MS_MIN = 3_000;
/** The time for an interrupted restic to remove its lock. */
export const RESTIC_INTERRUPT_MS_MAX = 5_000;
/** restic replaces its lock every five minutes, and takes one of this age for abandoned. */
export const LOCK_EXPIRY_MS = 30 * 60_000;
/** Clocks may differ, so a lock that looks expired must also stay unchanged for longer than restic's refresh interval. */
export const LOCK_UNCHANGED_MS_MIN = 6 * 60_000;
/** A verification leaves this fraction of its disk free. */
export const VERIFICATION_RESERVE_FRACTION = 0.05;
export const VERIFICATION_RESERVE_BYTES_MAX = 2 * 1024 ** 3;
/** restic's cache of a repository is removed when it was not used for this long. */
export const RESTIC_CACHE_UNUSED_MS = 30 * 86_400_000;
/** How long a job waits for a Ceph volume to be mounted, or to respond. */
export const BACKUP_CEPH_WAIT_MS_MAX = 90_000;
