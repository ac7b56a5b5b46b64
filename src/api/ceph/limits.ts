// Limits of the leader's work with Ceph.

/** What each namespace may have in a newly configured pool. */
export const CEPH_NAMESPACE_MB_DEFAULT = 100 * 1024;
/** The monitors in the configuration of Ceph. */
export const CEPH_MONITORS_MAX = 16;
/** The agents that try a new configuration of Ceph, or search for orphaned images. One of them must succeed. */
export const CEPH_AGENTS_TRIED_MAX = 3;
/** The agents that one request checks. */
export const CEPH_AGENTS_CHECKED_MAX = 100;
/** A check asks no longer than this, so that it ends within its client's timeout. */
export const CEPH_CHECK_MS_MAX = 8_000;
/** The check of a new configuration waits for the agent's own timeout, whose message names the cause. */
export const CEPH_TRIAL_MS_MAX = 25_000;
/** How long one agent may take to delete an image before the leader tries another. */
export const CEPH_DELETION_MS_MAX = 120_000;
/** The pause between queries about work that goes on. */
export const CEPH_POLL_MS = 200;
/** The time that the holder of a removed volume has to unmount it, and the pause after a failed deletion. */
export const CEPH_DELETION_DELAY_MS = 2_000;
/** The interval at which one agent, in turn, checks the pool. */
export const CEPH_WATCH_MS = 60_000;
/** The pause between checks while an agent or a volume has no response from Ceph. */
export const CEPH_RECHECK_MS = 10_000;
/** A stalled volume moves once another agent has reached its image for this long. */
export const CEPH_FAILOVER_MS = 40_000;
/** The same after an outage for all, because the kernel's client reconnects later than a new one. */
export const CEPH_FAILOVER_AFTER_OUTAGE_MS = 180_000;
/** The stalled volumes for which the leader seeks another agent at a time. */
export const CEPH_FAILOVERS_MAX = 32;
