// Limits for the agent's use of Ceph volumes. Each name includes its unit.

/** How long a holder has to write its cached data and to detach, before it is fenced. */
export const RBD_RELEASE_MS_MAX = 30_000;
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
