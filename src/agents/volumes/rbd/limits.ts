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
/** The interval at which a holder checks that it is not fenced, and measures its volume. */
export const RBD_CHECK_MS = 15_000;
/** A check starts a Python program, so an agent with many volumes checks each less often. */
export const RBD_CHECK_MS_PER_VOLUME = 5_000;
/** The file system's own structures take the rest of the image. */
export const RBD_FULL_FRACTION = 0.85;
/** The orphaned images that one search describes. Each takes two processes. */
export const RBD_ORPHANS_DESCRIBED_MAX = 10;
