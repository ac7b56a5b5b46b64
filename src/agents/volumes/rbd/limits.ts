// Limits for the agent's use of Ceph volumes. Each name includes its unit.

/** The delay before a search for the snapshots that a crash has left, and before its repetition after a failure. */
export const RBD_SWEEP_DELAY_MS = 10_000;
/** How long a holder has to release its volume or to send a heartbeat, before it is fenced. */
export const RBD_RELEASE_MS_MAX = 30_000;
/** The interval of the heartbeats that a holder sends while it writes its cached data. */
export const RBD_HEARTBEAT_MS = 5_000;
/** How long those heartbeats can delay the fence. */
export const RBD_FLUSH_MS_MAX = 15 * 60_000;
/** The delay after a failed step, which doubles with each failure. */
export const RBD_RETRY_MS_MIN = 500;
export const RBD_RETRY_MS_MAX = 10_000;
/** A new leader does not know the claims that the former one did not commit. */
export const RBD_CLAIM_REPEAT_MS = 1_000;
/** The interval at which a holder writes to its volume, measures it, and checks that it is not fenced. */
export const RBD_CHECK_MS = 15_000;
/** The check for a fence starts a Python program, so an agent with many volumes makes it less often. */
export const RBD_CHECK_MS_PER_VOLUME = 5_000;
/** The file system's own structures take the rest of the image. */
export const RBD_FULL_FRACTION = 0.85;
/** The orphaned images that one search describes. Each takes two processes. */
export const RBD_ORPHANS_DESCRIBED_MAX = 10;
/** The tasks of a volume that has left the agent lose their grace period once it has been stalled for this long. */
export const RBD_STALLED_GRACE_MS = 30_000;
/** After this further time, they count as killed even if they are still blocked in the kernel. */
export const RBD_BLOCKED_EXIT_MS = 3_000;
/** The interval at which a file system that needs a manual repair is checked again while a task waits for it. */
export const RBD_DAMAGE_RETRY_MS = 60 * 60_000;
